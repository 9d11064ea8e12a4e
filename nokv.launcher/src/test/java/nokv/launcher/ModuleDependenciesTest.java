package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Compares the table of {@code architecture.md} with the descriptor of every module of the build. */
final class ModuleDependenciesTest {
  private static final Path TOP = Path.of("..");

  private static List<String> all(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(match -> match.group(1)).toList();
  }

  @Test
  void modulesRequireExactlyWhatTheArchitectureSays() throws IOException {
    var documented = new TreeSet<String>();
    String page = Files.readString(TOP.resolve("docs/internals/architecture.md"));
    for (String row : all("(?s)is required by \\|\n(.*?)\n\n", page).getFirst().split("\n")) {
      String[] cells = row.split("\\|");
      for (String used : all("`(.*?)`", cells[1])) {
        for (String user : all("`(.*?)`", cells[2])) documented.add(user + " requires " + used);
      }
    }
    var declared = new TreeSet<String>();
    for (String folder : all("<module>(.*?)</module>", Files.readString(TOP.resolve("pom.xml")))) {
      Path file = TOP.resolve(folder).resolve("src/main/java/module-info.java");
      if (!Files.exists(file)) continue;
      String source = Files.readString(file);
      String user = all("module (\\S+) \\{", source).getFirst();
      for (String used : all("requires (?:\\w+ )*(nokv\\S*);", source)) {
        boolean isCommon = used.equals("nokv.spi") || used.equals("nokv.runtime");
        if (!user.equals("nokv.launcher") && !isCommon) declared.add(user + " requires " + used);
      }
    }
    assertEquals(documented, declared);
  }
}
