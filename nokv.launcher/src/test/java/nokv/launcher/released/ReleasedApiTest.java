package nokv.launcher.released;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: programs and plugins that follow the manual and the examples of the last release keep compiling and running.
 * Method: looks up the types and members that those use, and runs a program of that release.
 */
final class ReleasedApiTest {
  private static final Path SIGNATURES = Path.of("src/test/resources/released/signatures.txt");

  @Test
  void whatTheManualAndTheExamplesUseStillExists() throws Exception {
    var missing = new TreeSet<>(Files.readAllLines(SIGNATURES));
    for (Class<?> type : listedTypes()) {
      missing.remove(type.getName());
      Signatures.members(type).map(member -> Signatures.line(type, member)).forEach(missing::remove);
    }
    assertEquals("", String.join("\n", missing), "restore these; if users gain, delete their lines from " + SIGNATURES
        + " and add a step to docs/guide/upgrade.md");
  }

  @Test
  void pluginsNeedNoNewMethods() throws Exception {
    var added = new TreeSet<String>();
    for (Class<?> type : listedTypes()) {
      if (!Signatures.isForPlugins(type)) continue;
      Signatures.members(type).filter(member -> Modifier.isAbstract(member.getModifiers()))
          .forEach(member -> added.add(Signatures.line(type, member)));
    }
    Files.readAllLines(SIGNATURES).forEach(added::remove);
    assertEquals("", String.join("\n", added), "plugins do not implement these methods; make them default");
  }

  @Test
  void aProgramOfTheLastReleaseGetsItsResults(@TempDir Path directory) {
    Program73bfd20.main(new String[] {directory.toString()});
  }

  /** The distribution must be in the tree that it was built from. */
  @Test
  @EnabledIfSystemProperty(named = "nokv.record", matches = ".+")
  void recordsTheSignaturesOfARelease() throws Exception {
    Files.write(SIGNATURES, Signatures.usedByManual(Path.of(System.getProperty("nokv.release"))));
  }

  private static List<Class<?>> listedTypes() throws IOException, ClassNotFoundException {
    var types = new ArrayList<Class<?>>();
    for (String line : Files.readAllLines(SIGNATURES)) if (!line.contains(" ")) types.add(Class.forName(line));
    return types;
  }
}
