package nokv.launcher.released;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.FieldRefEntry;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.invoke.MethodType;
import java.lang.reflect.Executable;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: programs written for a release give the same results with this build. Method: runs the unchanged source of one
 * program for each release, which checks its results, and compares what the programs call with the release's
 * signatures.
 */
@Tag("extended")
final class ReleasedProgramsTest {
  /** Groups: the class, the member's name, its parameters. Constants end with their value and do not match. */
  private static final Pattern MEMBER = Pattern.compile("(nokv\\.api\\.\\S+): [^(=]*[ .](\\w[\\w$]*)(\\(.*\\))?");
  private static final Set<String> OF_OBJECT = Set.of("equals", "hashCode", "toString");

  static List<String> releases() throws IOException {
    return ReleasedSignaturesTest.releases();
  }

  private static Class<?> program(String release) throws ClassNotFoundException {
    return Class.forName(ReleasedProgramsTest.class.getPackageName() + ".Program"
        + Character.toUpperCase(release.charAt(0)) + release.substring(1));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void theProgramOfAReleaseGetsItsResults(String release, @TempDir Path directory) throws Exception {
    program(release).getMethod("main", String[].class).invoke(null, (Object) new String[] {directory.toString()});
  }

  /** A program leaves out what those of earlier releases use, so only programs that fit a release count for it. */
  @ParameterizedTest
  @MethodSource("releases")
  void theProgramsUseTheWholeApiOfARelease(String release) throws Exception {
    Set<String> released = members(release, true);
    assertTrue(released.containsAll(usedBy(program(release))), "the program uses the API of a later release");
    var unused = new TreeSet<>(members(release, false));
    for (String other : releases()) {
      Set<String> used = usedBy(program(other));
      if (released.containsAll(used)) unused.removeAll(used);
    }
    assertEquals(Set.of(), unused);
  }

  private static Set<String> members(String release, boolean withPreviews) throws IOException {
    return ReleasedSignaturesTest.recorded(release, withPreviews).stream().map(MEMBER::matcher)
        .filter(line -> line.matches() && !OF_OBJECT.contains(line.group(2)))
        .map(line -> line.group(1) + " " + line.group(2) + Objects.toString(line.group(3), ""))
        .collect(Collectors.toSet());
  }

  /** Returns the members of the API that a class refers to, in the form of {@link #members}. */
  private static Set<String> usedBy(Class<?> program) throws IOException, ReflectiveOperationException {
    var used = new TreeSet<String>();
    try (InputStream file = program.getResourceAsStream(program.getSimpleName() + ".class")) {
      for (PoolEntry entry : ClassFile.of().parse(file.readAllBytes()).constantPool()) {
        if (!(entry instanceof MemberRefEntry member) || !member.owner().asInternalName().startsWith("nokv/api/"))
          continue;
        Class<?> owner = Class.forName(member.owner().asInternalName().replace('/', '.'));
        String name = member.name().stringValue();
        if (member instanceof FieldRefEntry) {
          used.add(owner.getName() + " " + name);
          continue;
        }
        Class<?>[] parameters = MethodType
            .fromMethodDescriptorString(member.type().stringValue(), owner.getClassLoader())
            .parameterArray();
        Executable called = name.equals("<init>")
            ? owner.getConstructor(parameters)
            : owner.getMethod(name, parameters);
        String declaring = called.getDeclaringClass().getName();
        if (!declaring.startsWith("nokv.api.") || OF_OBJECT.contains(name)) continue;
        String signature = called.toGenericString();
        used.add(
            declaring + " " + called.getName().replace("nokv.api.", "") + signature.substring(signature.indexOf('(')));
      }
    }
    return used;
  }
}
