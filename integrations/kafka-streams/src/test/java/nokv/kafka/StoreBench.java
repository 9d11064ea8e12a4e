package nokv.kafka;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import nokv.testkit.Program;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Prints the figures of {@code docs/guide/kafka-streams.md}: {@link StoreLoad} on NoKV and RocksDB in alternating
 * processes, and the medians. Runs only if it is named: {@code -Dtest=StoreBench}, with {@code -Drounds=N}. Linux only.
 */
class StoreBench {
  private static final List<String> ENGINES = List.of("nokv", "rocksdb");

  @Test
  void compareWithRocksDb(@TempDir Path directory) throws IOException, InterruptedException {
    var results = new LinkedHashMap<String, Map<String, List<Double>>>();
    int rounds = Integer.getInteger("rounds", 3);
    for (int round = 0; round < rounds; round++) {
      // Memory does not depend on what else the machine does.
      for (String part : round == 0 ? List.of("speed", "memory") : List.of("speed")) {
        for (String engine : round % 2 == 0 ? ENGINES : ENGINES.reversed()) {
          var command = new ArrayList<>(List.of(Program.jdkTool("java"), "-Xms512m", "-Xmx512m", "-XX:+UseG1GC",
              "-XX:+AlwaysPreTouch", "-XX:-UseDynamicNumberOfCompilerThreads", "--enable-native-access=ALL-UNNAMED",
              "-cp", System.getProperty("java.class.path"),
              StoreLoad.class.getName(), engine, part, directory.toString()));
          for (String line : Program.run(new ProcessBuilder(command)).successfulOutput().lines().toList()) {
            String[] row = line.split("=");
            results.computeIfAbsent(row[0], name -> new LinkedHashMap<>())
                .computeIfAbsent(engine, name -> new ArrayList<>()).add(Double.valueOf(row[1]));
          }
        }
      }
    }
    System.out.println("| median of " + rounds + " | NoKV | RocksDB | ratio |\n|---|---|---|---|");
    results.forEach((row, byEngine) -> {
      double ours = median(byEngine.get("nokv"));
      double theirs = median(byEngine.get("rocksdb"));
      System.out.printf(Locale.ROOT, "| %s | %,.0f | %,.0f | %.2f |%n", row, ours, theirs, ours / theirs);
    });
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().toList().get(values.size() / 2);
  }
}
