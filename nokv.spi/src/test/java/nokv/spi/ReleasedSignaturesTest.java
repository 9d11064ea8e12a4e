package nokv.spi;

import static java.util.stream.Collectors.joining;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.KvStore;
import org.junit.jupiter.api.Test;

/**
 * Goal: programs and plugins compiled against a release keep compiling and running. Method: compares the exported
 * packages with the public and protected signatures of each release, one text file each in
 * {@code src/test/resources/released}.
 *
 * <p>To record the signatures of a further release, run this class with {@code -Dnokv.record=RELEASE}. That leaves out
 * the types and members whose Javadoc has the word "Preview": they may still change.
 */
final class ReleasedSignaturesTest {
  private static final Path RELEASED = Path.of("src/test/resources/released");
  private static final List<String> EXPORTED = List.of("nokv.api", "nokv.spi", "nokv.spi.feed", "nokv.spi.metrics",
      "nokv.spi.standby", "nokv.spi.txn");
  private static final String ABSTRACT = ": abstract ";

  @Test
  void everyReleasedSignatureStillExists() throws Exception {
    Set<String> current = signatures(true);
    current.addAll(inheritedSignatures());
    String release = System.getProperty("nokv.record");
    if (release != null) Files.write(RELEASED.resolve(release + ".txt"), signatures(false));
    for (Path file : releases()) {
      String missing = Files.readAllLines(file).stream()
          // An abstract method may get a default implementation.
          .filter(line -> !current.contains(line) && !current.contains(line.replace(ABSTRACT, ": default ")))
          // A record may replace a generated method, which is final.
          .filter(line -> !current.contains(line.replace(": final ", ": ")))
          .collect(joining("\n"));
      assertEquals(
          "", missing, "missing or changed since " + file + "; restore them, beside the new ones if necessary");
    }
  }

  @Test
  void releasedTypesHaveNoNewAbstractMethods() throws Exception {
    for (Path file : releases()) {
      var released = Set.copyOf(Files.readAllLines(file));
      var added = new TreeSet<String>();
      for (Class<?> type : exportedTypes()) {
        if (!released.contains(signature(type))) continue;
        // Inherited methods count: a plugin must implement those of a new supertype too.
        for (Method method : type.getMethods()) {
          boolean exported = EXPORTED.contains(method.getDeclaringClass().getPackageName());
          if (exported && Modifier.isAbstract(method.getModifiers()) && !released.contains(signature(method))) {
            added.add(signature(method));
          }
        }
      }
      assertEquals(Set.of(), added, "plugins of " + file + " do not implement these methods; make them default");
    }
  }

  @Test
  void previewsAreNotRecorded() throws Exception {
    String recorded = String.join("\n", signatures(false));
    String all = String.join("\n", signatures(true));
    for (String preview : List.of("nokv.spi.UnfinishedMark is ", "nokv.spi.UnfinishedMark$Operation is ",
        " withPlugins(nokv.spi.PluginRegistry)", " all(java.lang.Class<P>)")) {
      assertTrue(all.contains(preview) && !recorded.contains(preview), preview);
    }
    assertTrue(recorded.contains("nokv.spi.PluginRegistry: java.util.List<nokv.spi.Provider> all()"));
  }

  /** Returns true if the Javadoc of a declaration in the file of a type marks it as a preview. */
  private static boolean isPreview(Class<?> type, Predicate<String> declaration) throws IOException {
    String source = Files
        .readString(Path.of("src/main/java", type.getNestHost().getName().replace('.', '/') + ".java"));
    for (int at = source.indexOf("Preview"); at >= 0; at = source.indexOf("Preview", at + 1)) {
      int end = source.indexOf("*/", at);
      if (end < 0 || source.lastIndexOf("/**", at) < source.lastIndexOf("*/", at)) continue;
      if (declaration.test(source.substring(end + 2).split("[{;=]", 2)[0])) return true;
    }
    return false;
  }

  private static boolean isPreview(Class<?> type) throws IOException {
    var declared = Pattern.compile("\\b(class|interface|enum|record) " + type.getSimpleName() + "\\b");
    return isPreview(type, declared.asPredicate())
        || type.getEnclosingClass() != null && isPreview(type.getEnclosingClass());
  }

  /** The number of parameters distinguishes overloads. */
  private static boolean isPreview(Member member) throws IOException {
    Class<?> owner = member.getDeclaringClass();
    if (!(member instanceof Executable method)) {
      return isPreview(owner, text -> text.strip().endsWith(" " + member.getName()));
    }
    String name = method instanceof Method ? method.getName() : owner.getSimpleName();
    return isPreview(owner, text -> {
      int start = text.indexOf(" " + name + "(");
      if (start < 0) return false;
      String parameters = text.substring(text.indexOf('(', start) + 1, text.lastIndexOf(')'));
      while (parameters.contains("<")) parameters = parameters.replaceAll("<[^<>]*>", "");
      return method.getParameterCount() == (parameters.isBlank() ? 0 : parameters.split(",").length);
    });
  }

  /** The public API can be read without the SPI. */
  @Test
  void onlyTheEntryPointOfTheApiUsesTheSpi() throws IOException {
    for (Path file : classFiles("nokv.api")) {
      if (file.getFileName().toString().startsWith("NoKV.") || file.getFileName().toString().startsWith("NoKV$"))
        continue;
      String constants = Files.readString(file, StandardCharsets.ISO_8859_1);
      assertFalse(constants.contains("nokv/spi/"), file + " uses the SPI; move that part behind NoKV");
    }
  }

  private static List<Path> releases() throws IOException {
    try (Stream<Path> files = Files.list(RELEASED)) {
      return files.sorted().toList();
    }
  }

  private static List<Path> classFiles(String exportedPackage) throws IOException {
    Path classes = Path
        .of(java.net.URI.create(KvStore.class.getProtectionDomain().getCodeSource().getLocation().toString()));
    Path directory = classes.resolve(exportedPackage.replace('.', '/'));
    // The release that is being recorded may not have the package yet.
    if (!Files.exists(directory)) return List.of();
    try (Stream<Path> files = Files.list(directory)) {
      return files.filter(file -> file.toString().endsWith(".class")).sorted().toList();
    }
  }

  private static List<Class<?>> exportedTypes() throws IOException, ClassNotFoundException {
    var types = new ArrayList<Class<?>>();
    for (String exportedPackage : EXPORTED) {
      for (Path file : classFiles(exportedPackage)) {
        String name = file.getFileName().toString().replace(".class", "");
        if (name.equals("package-info")) continue;
        Class<?> type = Class.forName(exportedPackage + "." + name, false, KvStore.class.getClassLoader());
        if (isAccessible(type)) types.add(type);
      }
    }
    return types;
  }

  private static boolean isAccessible(Class<?> type) {
    for (Class<?> each = type; each != null; each = each.getEnclosingClass()) {
      if (!isAccessible(each.getModifiers()) || each.isAnonymousClass()) return false;
    }
    return true;
  }

  private static boolean isAccessible(int modifiers) {
    return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
  }

  private static Set<String> signatures(boolean withPreviews) throws Exception {
    var signatures = new TreeSet<String>();
    for (Class<?> type : exportedTypes()) {
      if (!withPreviews && isPreview(type)) continue;
      signatures.add(signature(type));
      Stream.concat(Stream.ofNullable(type.getGenericSuperclass()), Stream.of(type.getGenericInterfaces()))
          .map(Type::getTypeName).filter(name -> !name.startsWith("java.lang.Object"))
          .forEach(name -> signatures.add(type.getName() + " extends " + name));
      for (Field field : type.getDeclaredFields()) {
        if (!isAccessible(field.getModifiers()) || !withPreviews && isPreview(field)) continue;
        signatures.add(signature(field) + constant(field));
      }
      for (Executable member : Stream.<Executable[]>of(type.getDeclaredConstructors(), type.getDeclaredMethods())
          .flatMap(Stream::of).toList()) {
        if (!isAccessible(member.getModifiers()) || member.isSynthetic()) continue;
        if (withPreviews || !isPreview(member)) signatures.add(signature(member));
      }
    }
    return signatures;
  }

  /** A method or an interface that has moved up into a superclass still links. */
  private static Set<String> inheritedSignatures() throws Exception {
    var signatures = new TreeSet<String>();
    for (Class<?> type : exportedTypes()) {
      for (Class<?> parent = type.getSuperclass(); parent != null; parent = parent.getSuperclass()) {
        for (Type each : parent.getGenericInterfaces())
          signatures.add(type.getName() + " extends " + each.getTypeName());
        for (Method method : parent.getDeclaredMethods()) {
          if (!isAccessible(method.getModifiers()) || method.isSynthetic()) continue;
          signatures.add(type.getName() + signature(method).substring(parent.getName().length()));
        }
      }
    }
    return signatures;
  }

  private static String signature(Class<?> type) {
    String kind = type.isInterface() ? "interface" : type.isEnum() ? "enum" : type.isRecord() ? "record" : "class";
    return type.getName() + " is " + (Modifier.isFinal(type.getModifiers()) ? "final " : "") + kind;
  }

  private static String signature(Member member) {
    String text = member instanceof Field field
        ? field.toGenericString()
        : ((Executable) member).toGenericString();
    String owner = member.getDeclaringClass().getName();
    return owner + ": " + text.replaceFirst("^public ", "").replaceFirst("\\bsynchronized ", "")
        .replace(" " + owner + ".", " ");
  }

  /** Compilers copy constants into the programs that use them, so their values are part of the signature. */
  private static String constant(Field field) throws IllegalAccessException {
    boolean isConstant = Modifier.isStatic(field.getModifiers()) && Modifier.isFinal(field.getModifiers())
        && (field.getType().isPrimitive() || field.getType() == String.class);
    return isConstant ? " = " + field.get(null) : "";
  }
}
