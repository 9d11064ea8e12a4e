package nokv.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Servers started for a measurement. Each has its own log file and is killed at the end. */
final class ServerProcesses implements AutoCloseable {
  /** USER_HZ, the unit of the times in {@code /proc/PID/stat}: 100 on every Linux. */
  static final double TICKS_PER_SECOND = 100;
  private static final int USER_TIME = 11;
  private static final int RESIDENT_PAGES = 21;
  private static final double PAGE_BYTES = 4096;
  private static final int TIMEOUT_SECONDS = 120;
  private static final int MAX_COMPACTION_SECONDS = 600;
  private static final double IDLE_CPU_SHARE = 0.1;
  private static final Pattern COMPILER = Pattern.compile("^\\d+ \\(C[12] Compiler");

  private final Path directory;
  private final Map<String, Process> processes = new LinkedHashMap<>();
  private final Map<String, ProcessBuilder> commands = new HashMap<>();

  /** A figure of the server with a name. */
  @FunctionalInterface
  interface Gauge {
    long read(String name) throws IOException;
  }

  /**
   * Creates an empty set.
   *
   * @param directory directory for the log files
   */
  ServerProcesses(Path directory) {
    this.directory = directory;
  }

  /** Adds an option for a server's JVM. Those of the user's {@code JAVA_OPTS} and {@code NOKV_OPTS} override it. */
  static ProcessBuilder withJvmOption(ProcessBuilder command, String option) {
    command.environment().merge("JAVA_OPTS", option, (given, added) -> added + " " + given);
    return command;
  }

  void start(String name, ProcessBuilder command) throws IOException {
    Files.createDirectories(directory);
    // A baseline of 0.6.0 could otherwise make its AOT cache during the measurement.
    command.environment().put("NOKV_TRAINING", "none");
    // The JVM would end idle compiler threads, whose time could then no longer be told from the server's.
    commands.put(name, withJvmOption(command, "-XX:-UseDynamicNumberOfCompilerThreads"));
    processes.put(name, command.redirectErrorStream(true).redirectOutput(log(name).toFile()).start());
  }

  /** Starts a server that was stopped or killed, with its earlier command. */
  void startAgain(String name) throws IOException {
    start(name, Objects.requireNonNull(commands.get(name)));
  }

  List<String> names() {
    return List.copyOf(processes.keySet());
  }

  /** Ends a server by SIGTERM. */
  void stop(String name) {
    Process process = Objects.requireNonNull(processes.remove(name));
    process.destroy();
    process.onExit().join();
  }

  /** Returns a counter of a NoKV process, by its name for Prometheus. */
  long counter(String name, String counter) throws IOException {
    return (long) Double.parseDouble(find("(?m)^" + counter + "(?:\\{.*})? (.*)", page(name, "/metrics")));
  }

  /** Returns true if a NoKV process serves, and has no warning. */
  boolean isHealthy(String name) {
    try {
      return !page(name, "/health").contains("\"warning\"");
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns the answer of a route of a NoKV process. */
  String page(String name, String path) throws IOException {
    var route = URI.create(find("admin on (http://[\\d.:]+)", Files.readString(log(name))) + path);
    try (var page = route.toURL().openStream()) {
      return new String(page.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  double largest(Gauge gauge) throws IOException {
    long largest = 0;
    for (String name : processes.keySet()) largest = Math.max(largest, gauge.read(name));
    return (double) largest;
  }

  /** Returns the bytes that a server has written to the block layer, including dirty pages. */
  long writtenBytes(String name) throws IOException {
    return ProcessMetrics.field(procFile(name, "io"), "write_bytes:");
  }

  /** Returns a server's resident memory without mapped files. */
  long anonymousBytes(String name) throws IOException {
    return ProcessMetrics.field(procFile(name, "status"), "RssAnon:") << 10;
  }

  private Path procFile(String name, String file) {
    return Path.of("/proc", Long.toString(Objects.requireNonNull(processes.get(name)).pid()), file);
  }

  /** Returns the number of regions of a cluster of three stores, each of which has all. */
  long regions() throws IOException {
    return counter("store-1", "nokv_region_count");
  }

  private static String find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().findFirst()
        .orElseThrow(() -> new IllegalStateException("a server has not shown " + regex)).group(1);
  }

  /** Ends a server by SIGKILL. */
  void kill(String name) {
    Objects.requireNonNull(processes.remove(name)).destroyForcibly().onExit().join();
  }

  /** Returns the size of the objects that remain in a server's heap after a full collection. */
  long liveHeapBytes(String name) throws IOException {
    String pid = Long.toString(Objects.requireNonNull(processes.get(name)).pid());
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    try (var lines = new ProcessBuilder(jcmd, pid, "GC.class_histogram").start().inputReader()) {
      String total = lines.lines().filter(line -> line.startsWith("Total")).findFirst()
          .orElseThrow(() -> new IllegalStateException("jcmd has not shown the heap of " + name));
      return Long.parseLong(total.substring(total.lastIndexOf(' ') + 1));
    }
  }

  private Path log(String name) {
    return directory.resolve(name + ".log");
  }

  /**
   * Waits for a server's log to contain {@code word}.
   *
   * @throws IllegalStateException if this takes too long or any server has ended; the message has the server's log
   */
  void await(String name, String word) throws IOException, InterruptedException {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
    while (!Files.readString(log(name)).contains(word)) {
      checkRunning();
      if (System.nanoTime() > end)
        throw new IllegalStateException(name + " did not start: " + Files.readString(log(name)));
      TimeUnit.MILLISECONDS.sleep(20);
    }
  }

  /** Throws {@link IllegalStateException} with the log of a server that has exited. */
  void checkRunning() throws IOException {
    for (var server : processes.entrySet()) {
      if (server.getValue().isAlive()) continue;
      throw new IllegalStateException(server.getKey() + " has exited: " + Files.readString(log(server.getKey())));
    }
  }

  /** Waits until the servers are nearly idle after a load, for at most ten minutes. */
  void awaitCompactions() throws InterruptedException {
    for (int second = 0; second < MAX_COMPACTION_SECONDS; second++) {
      double before = cpuSeconds();
      TimeUnit.SECONDS.sleep(1);
      if (cpuSeconds() - before <= IDLE_CPU_SHARE) return;
    }
  }

  /** Returns the CPU time of all servers. */
  double cpuSeconds() {
    return sumStatFields(USER_TIME, USER_TIME + 1) / TICKS_PER_SECOND;
  }

  /** Returns the part of {@link #cpuSeconds} that the JIT compilers have taken. */
  double compilerSeconds() {
    return processes.values().stream().mapToDouble(this::compilerSeconds).sum();
  }

  private double compilerSeconds(Process process) {
    double ticks = 0;
    try (Stream<Path> threads = Files.list(Path.of("/proc", Long.toString(process.pid()), "task"))) {
      for (Path thread : threads.toList()) {
        try {
          String stat = Files.readString(thread.resolve("stat"));
          if (COMPILER.matcher(stat).find()) ticks += sumStatFields(stat, USER_TIME, USER_TIME + 1);
        } catch (IOException e) {
          // the thread has ended
        }
      }
    } catch (IOException e) {
      throw new IllegalStateException("a server has ended; see its log in " + directory, e);
    }
    return ticks / TICKS_PER_SECOND;
  }

  /** Returns the CPU time of each server without that of its JIT compilers, and theirs as {@code compilers}. */
  Map<String, Double> cpuSecondsByName() {
    var seconds = new LinkedHashMap<String, Double>();
    processes.forEach((name, process) -> seconds.put(name,
        process.info().totalCpuDuration().orElseThrow().toNanos() / 1e9 - compilerSeconds(process)));
    seconds.put("compilers", compilerSeconds());
    return seconds;
  }

  double residentBytes() {
    return sumStatFields(RESIDENT_PAGES, RESIDENT_PAGES) * PAGE_BYTES;
  }

  private double sumStatFields(int first, int last) {
    double sum = 0;
    for (Process process : processes.values()) {
      try {
        sum += sumStatFields(Files.readString(Path.of("/proc", Long.toString(process.pid()), "stat")), first, last);
      } catch (IOException e) {
        throw new IllegalStateException("a server has ended; see its log in " + directory, e);
      }
    }
    return sum;
  }

  /** Sums fields of a {@code stat} file, counted from the one after the command name, which may contain spaces. */
  static double sumStatFields(String stat, int first, int last) {
    String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
    double sum = 0;
    for (int i = first; i <= last; i++) sum += Double.parseDouble(fields[i]);
    return sum;
  }

  @Override
  public void close() {
    processes.values().forEach(Process::destroyForcibly);
    for (Process process : processes.values()) process.onExit().join();
  }
}
