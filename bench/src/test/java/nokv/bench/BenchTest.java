package nokv.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/**
 * Goal: the JSON file has all documented metrics. Method: the command line, with real engines in separate processes.
 */
@Timeout(120)
final class BenchTest {
  private static final List<String> METRICS = List.of("opsPerSecond", "p50Micros", "p99Micros", "p999Micros",
      "cpuMicrosPerOp", "writtenPerUserByte",
      "diskPerLiveByte", "peakRssBytes", "reopenMillis");

  @TempDir
  Path directory;

  @Test
  void reopenComparesOpeningsAndEveryMetricIsThereForEachEngine() throws IOException {
    Path file = directory.resolve("figures.json");
    String engines = "nokv,rocksdb,lmdb";
    assertEquals(
        0, new CommandLine(new Bench())
            .execute("--engines", engines, "--rows", "reopen", "--rounds", "1", "--scale", "0.01", "--directory",
                directory.toString(), "--json", file.toString()));
    String json = Files.readString(file);
    for (String engine : engines.split(",")) {
      for (String metric : METRICS)
        assertTrue(Pattern.compile('"' + engine + "\": \\{[^}]*\"" + metric + "\": [0-9n]").matcher(json).find(), engine
            + ", " + metric + ": " + json);
    }
    assertEquals(
        number(json, "\"rocksdb\": \\{[^}]*\"reopenMillis\": ") / number(json, "\"nokv\": \\{[^}]*\"reopenMillis\": "),
        number(json, "\"reopen\": \\{\"rocksdb\": "), 0.001, json);
  }

  @Test
  @Tag("long")
  void aColdRoundDoesNotMeetTheWritesOfThePreviousProcess() throws IOException {
    Path file = directory.resolve("figures.json");
    assertEquals(0, new CommandLine(new Bench()).execute("--cold", "--engines", "nokv", "--rows", "ycsbA", "--rounds",
        "2", "--scale", "0.01", "--directory", directory.toString(), "--json", file.toString()));
    assertTrue(number(Files.readString(file), "\"opsPerSecond\": ") > 0);
  }

  @Test
  @Tag("long")
  void oltpMeasuresNoKvAndRocksDbAndFindsTheirDataConsistent() throws IOException {
    Path file = directory.resolve("figures.json");
    assertEquals(0, new CommandLine(new Bench()).execute("oltp", "--forms", "embedded", "--threads", "8", "--seconds",
        "0.2", "--rounds", "1", "--warm-up", "0", "--directory", directory.toString(), "--json", file.toString()));
    for (String engine : "nokv,rocksdb".split(",")) {
      assertTrue(number(Files.readString(file), '"' + engine + "\": \\{[^}]*\"attempts\": ") >= 1, engine);
    }
  }

  @Test
  void aBatchIsOneLatencyAndAThousandEntries() throws Exception {
    try (var engine = Engines.open("nokv", directory, false)) {
      var result = RowWorker.run(new RowOperations(Row.FILLBATCH, engine, 4500), 0, 4500, 1);
      assertEquals(4500, result.operations());
      assertEquals(4500 * 116, result.userBytes());
      assertEquals(5, result.latency().getTotalCount());
    }
  }

  private static double number(String json, String before) {
    var found = Pattern.compile(before + "([0-9.]+)").matcher(json);
    assertTrue(found.find(), json);
    return Double.parseDouble(found.group(1));
  }
}
