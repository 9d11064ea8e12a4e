package nokv.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Handle of a process that measures one row on one engine, on request: see {@link RowWorker}. */
final class RowProcess implements AutoCloseable {
  private final String name;
  private final Process process;
  private final Writer requests;
  private final BufferedReader responses;

  /**
   * Starts the process.
   *
   * @param pinned true = pin the process to one processor
   * @param cold true = measure without a warm-up
   */
  RowProcess(String engine, Row row, double scale, boolean pinned, boolean cold) throws IOException {
    name = row.label + ", " + engine;
    process = start(pinned, cold ? "cold" : "run", engine, row.label, Double.toString(scale));
    requests = process.outputWriter();
    responses = process.inputReader();
  }

  /** Fills a store in a separate process, for {@link Row.InitialData#KEYS}. */
  static void load(String engine, Row row, double scale, Path directory) throws IOException, InterruptedException {
    int code = start(false, "load", engine, row.label, directory.toString(), Double.toString(scale)).waitFor();
    if (code != 0) throw new IllegalStateException(engine + ": loading for " + row.label + " ended with code " + code);
  }

  /**
   * Measures the row on a store.
   *
   * @throws IllegalStateException if the process has ended; its standard error has the reason
   */
  Map<String, Double> measure(Path store) throws IOException, InterruptedException {
    // Write back dirty pages of other processes first.
    new ProcessBuilder("sync").start().waitFor();
    requests.write(store + "\n");
    requests.flush();
    var figures = new TreeMap<String, Double>();
    for (String line; (line = responses.readLine()) != null && !line.equals(RowWorker.DONE);) {
      String[] words = line.split(" ");
      if (words[0].equals("figure")) figures.put(words[1], Double.valueOf(words[2]));
    }
    if (!process.isAlive() || figures.isEmpty())
      throw new IllegalStateException(name + ": ended with code " + process.waitFor());
    return figures;
  }

  @Override
  public void close() {
    process.destroyForcibly();
    process.onExit().join();
  }

  private static Process start(boolean pinned, String... arguments) throws IOException {
    var command = new ArrayList<String>();
    if (pinned && Files.exists(Path.of("/usr/bin/taskset"))) command.addAll(List.of("taskset", "-c", "0"));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(
        List.of("-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:+UseTransparentHugePages",
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow", "--add-opens=java.base/java.nio=ALL-UNNAMED",
            "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
            "-Djava.util.logging.config.class=nokv.bench.QuietLog", "-cp", System.getProperty("java.class.path"),
            RowWorker.class.getName()));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }
}
