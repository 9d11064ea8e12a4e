package nokv.launcher.released;

import java.io.IOException;
import java.lang.module.ModuleFinder;
import java.lang.module.ModuleReference;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The lines of {@code signatures.txt}: a type, or a type and one of its public members. */
final class Signatures {
  private static final Pattern MANUAL = Pattern.compile("README\\.md|(docs/(guide|reference)|examples)/.*\\.(md|java)");
  private static final Pattern JAVA_IN_PAGE = Pattern.compile("(?s)```java.*?```|(?<!`)`[^`\n]+`");
  private static final Pattern NO_CODE = Pattern.compile("(?s)/\\*.*?\\*/|//[^\n]*|\"[^\"\n]*\"");
  private static final Pattern WORD = Pattern.compile("\\w+");

  private Signatures() {}

  /** Applications call the interfaces of {@code nokv.api}; a plugin may implement any other. */
  static boolean isForPlugins(Class<?> type) {
    return type.isInterface() && !type.getPackageName().equals("nokv.api");
  }

  static Stream<Member> members(Class<?> type) {
    return Stream.<Member[]>of(type.getConstructors(), type.getMethods(), type.getFields()).flatMap(Stream::of)
        .filter(member -> member.getDeclaringClass().getName().startsWith("nokv.") && !member.isSynthetic());
  }

  static String line(Class<?> type, Member member) {
    String parameters = member instanceof Executable called
        ? Stream.of(called.getParameterTypes()).map(Class::getSimpleName).collect(Collectors.joining(", ", "(", ")"))
        : "";
    return type.getName() + (Modifier.isStatic(member.getModifiers()) ? " static " : " ")
        + (member instanceof Constructor ? "new" : result(member).getSimpleName() + " " + member.getName())
        + parameters;
  }

  private static Class<?> result(Member member) {
    return switch (member) {
      case Method method -> method.getReturnType();
      case Field field -> field.getType();
      default -> member.getDeclaringClass();
    };
  }

  /**
   * Returns the exported types that the manual or an example names, their members that it names too, and all that a
   * plugin must implement. The result of such a member counts as named, because {@code var} and chained calls hide it.
   */
  static Set<String> usedByManual(Path distribution) throws Exception {
    Set<String> words = words(distribution.resolve("../../..").normalize());
    List<Class<?>> exported = exported(distribution.resolve("lib"));
    var named = new HashSet<>(exported);
    named.removeIf(type -> !words.contains(type.getSimpleName())
        || !words.contains(type.getNestHost().getSimpleName()));
    var lines = new TreeSet<String>();
    for (var pending = new ArrayDeque<>(named); pending.poll() instanceof Class<?> type;) {
      if (!lines.add(type.getName())) continue;
      for (Member member : members(type).toList()) {
        boolean isCalled = (member instanceof Constructor
            ? words.contains("new " + type.getSimpleName())
            : words.contains(member.getName()))
            && (member.getDeclaringClass() == type || !named.contains(member.getDeclaringClass()))
            && (!(member instanceof Executable called)
                || Stream.of(called.getParameterTypes()).filter(exported::contains).allMatch(named::contains));
        if (!isCalled && !(isForPlugins(type) && Modifier.isAbstract(member.getModifiers()))) continue;
        lines.add(line(type, member));
        if (isCalled && exported.contains(result(member))) pending.add(result(member));
      }
    }
    return lines;
  }

  /** Returns the words of all code, each also with the word before it. */
  private static Set<String> words(Path tree) throws IOException {
    var words = new HashSet<String>();
    try (Stream<Path> files = Files.walk(tree)) {
      for (Path file : files.filter(each -> MANUAL.matcher(tree.relativize(each).toString()).matches()).toList()) {
        // These pages name classes for the readers of the sources, and the API of earlier releases.
        if (file.toString().matches(".*/(formats/|upgrade).*")) continue;
        String text = Files.readString(file);
        String code = file.toString().endsWith(".java")
            ? text
            : JAVA_IN_PAGE.matcher(text).results().map(MatchResult::group).collect(Collectors.joining("\n"));
        String before = "";
        for (MatchResult word : WORD.matcher(NO_CODE.matcher(code).replaceAll(" ")).results().toList()) {
          words.addAll(List.of(word.group(), before + " " + word.group()));
          before = word.group();
        }
      }
    }
    return words;
  }

  /** A release is recorded at its commit, so this build has its classes. */
  private static List<Class<?>> exported(Path lib) throws IOException, ClassNotFoundException {
    var types = new ArrayList<Class<?>>();
    for (ModuleReference module : ModuleFinder.of(lib).findAll()) {
      List<String> packages = module.descriptor().exports().stream().filter(export -> !export.isQualified())
          .map(export -> export.source()).toList();
      try (var reader = module.open()) {
        for (String file : reader.list().filter(each -> each.matches("nokv/.*\\.class")).toList()) {
          String name = file.replace(".class", "").replace('/', '.');
          if (packages.contains(name.substring(0, name.lastIndexOf('.')))) types.add(Class.forName(name));
        }
      }
    }
    types.removeIf(type -> !Modifier.isPublic(type.getModifiers()));
    return types;
  }
}
