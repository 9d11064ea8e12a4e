package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The packages of the product depend on each other in one direction. */
final class PackageDependenciesTest {
  private static final Path TOP = Path.of("..").toAbsolutePath().normalize();
  private static final Pattern MODULE = Pattern.compile("<module>(.*?)</module>");
  private static final Pattern PACKAGE = Pattern.compile("(?m)^package ([\\w.]+);");
  private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?(nokv(?:\\.[a-z]\\w*)+)\\.[A-Z]");
  /** The groups of packages of the Redis front, each using only those before it. */
  private static final List<String> REDIS_FRONT = Stream.of("wire", "settings", "commands", "server", "replication")
      .map("nokv.protocol.resp."::concat).toList();
  /** Their cycles cannot be removed: {@code NoKV.open} in the API assembles plugins, which implement the API. */
  private static final Set<String> RELEASED = Set.of("nokv.api", "nokv.spi", "nokv.spi.txn");

  /** The packages that each package imports. */
  private final Map<String, Set<String>> imports = new TreeMap<>();

  PackageDependenciesTest() throws IOException {
    Matcher modules = MODULE.matcher(Files.readString(TOP.resolve("pom.xml")));
    while (modules.find()) {
      Path sources = TOP.resolve(modules.group(1)).resolve("src/main/java");
      // The benchmarks join packages of the engine, to reach its internals.
      if (Files.isDirectory(sources) && !modules.group(1).equals("bench")) readImports(sources);
    }
  }

  private void readImports(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
        String source = Files.readString(file);
        var declared = PACKAGE.matcher(source);
        if (!declared.find()) continue;
        Set<String> imported = imports.computeIfAbsent(declared.group(1), none -> new TreeSet<>());
        IMPORT.matcher(source).results().map(each -> each.group(1)).forEach(imported::add);
        imported.remove(declared.group(1));
      }
    }
  }

  private boolean uses(String user, String used, Set<String> visited) {
    for (String each : imports.getOrDefault(user, Set.of())) {
      if (RELEASED.contains(each)) continue;
      if (each.equals(used) || visited.add(each) && uses(each, used, visited)) return true;
    }
    return false;
  }

  @Test
  void packagesThatAreNotReleasedHaveNoCycles() {
    assertTrue(imports.keySet().containsAll(Set.of("nokv.engine.lsm", "nokv.spring", "nokv.testkit")));
    var inCycles = new TreeSet<>(imports.keySet());
    inCycles.removeIf(each -> !uses(each, each, new HashSet<>()));
    assertEquals(Set.of(), inCycles);
  }

  @Test
  void groupsOfTheRedisFrontUseOnlyThoseBeforeThem() {
    var wrong = new TreeSet<String>();
    imports.forEach((user, all) -> {
      for (String used : all) if (group(used) > group(user) && group(user) >= 0) wrong.add(user + " uses " + used);
    });
    assertEquals(Set.of(), wrong);
  }

  /** Returns the index of the group that has this package; -1 = none. */
  private static int group(String name) {
    for (int i = 0; i < REDIS_FRONT.size(); i++) if ((name + ".").startsWith(REDIS_FRONT.get(i) + ".")) return i;
    return -1;
  }
}
