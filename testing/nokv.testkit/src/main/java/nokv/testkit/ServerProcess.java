package nokv.testkit;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A process of {@code nokv-launcher}, as a user starts it. It listens on free ports, which are read from its "ready"
 * line. The distribution is the one that the system property {@code nokv.distribution} names, or {@code target/nokv}.
 * The system property {@code nokv.jvm_options} is its {@code JAVA_OPTS}, unless a test gives that variable.
 */
public final class ServerProcess implements AutoCloseable {
  public static final Path DISTRIBUTION = Path.of(System.getProperty("nokv.distribution", "target/nokv"))
      .toAbsolutePath();
  private static final String JVM_OPTIONS = System.getProperty("nokv.jvm_options", "");
  private static final int TIMEOUT_SECONDS = 60;
  private static final Pattern PORT = Pattern.compile("(\\w+) on (?:http://)?127\\.0\\.0\\.1:(\\d+)");

  private final Process process;
  private final Path errors;
  private final String readyLine;
  /** Output since the "ready" line; the monitor of threads that wait for a line. */
  private final List<String> lines = new ArrayList<>();

  private ServerProcess(Process process, Path errors, String readyLine) {
    this.process = process;
    this.errors = errors;
    this.readyLine = readyLine;
  }

  /** Starts {@code serve} on a directory, with further arguments, and waits until it is ready. */
  public static ServerProcess start(Path directory, String... more) throws IOException {
    return start(DISTRIBUTION, Map.of(), directory, more);
  }

  /** Starts {@code serve} of a distribution with further environment variables and arguments. */
  public static ServerProcess start(Path distribution, Map<String, String> environment, Path directory, String... more)
      throws IOException {
    var arguments = new ArrayList<>(List.of("serve", "--workdir", directory.toString(),
        "-Dresp.listen_addr=127.0.0.1:0", "-Dmetrics.listen_addr=127.0.0.1:0"));
    arguments.addAll(List.of(more));
    return launch(distribution, environment, arguments);
  }

  /** Starts a process with these arguments and waits until it is ready. */
  public static ServerProcess launch(Path distribution, Map<String, String> environment, List<String> arguments)
      throws IOException {
    Path errors = Files.createTempFile("nokv-it", ".err");
    errors.toFile().deleteOnExit();
    Process process = process(distribution, environment, arguments).redirectError(errors.toFile()).start();
    var log = new StringBuilder();
    var reader = process.inputReader(StandardCharsets.UTF_8);
    for (String line; (line = reader.readLine()) != null;) {
      log.append(line).append('\n');
      if (!line.startsWith("nokv: ready")) continue;
      var server = new ServerProcess(process, errors, line);
      // A virtual thread would occupy a carrier while it waits for the pipe.
      Thread.ofPlatform().daemon().start(() -> server.listen(reader));
      return server;
    }
    throw new AssertionError("the server ended before it was ready\n" + log + Files.readString(errors));
  }

  private void listen(BufferedReader reader) {
    try {
      for (String line; (line = reader.readLine()) != null;) {
        synchronized (lines) {
          lines.add(line);
          lines.notifyAll();
        }
      }
    } catch (IOException e) {
      // the process has ended
    }
  }

  /** Waits for a line that begins with this text, after the last one waited for, and returns it. */
  public String await(String beginning) throws InterruptedException {
    long limit = System.currentTimeMillis() + TIMEOUT_SECONDS * 1000L;
    synchronized (lines) {
      while (lines.stream().noneMatch(line -> line.startsWith(beginning))) {
        long left = limit - System.currentTimeMillis();
        if (left <= 0) throw new AssertionError("nothing begins with " + beginning + " in " + lines);
        lines.wait(left);
      }
      while (true) {
        String line = lines.removeFirst();
        if (line.startsWith(beginning)) return line;
      }
    }
  }

  /** Runs a command until it exits. */
  public static Program.Result run(String... arguments) throws IOException, InterruptedException {
    return run(DISTRIBUTION, List.of(arguments));
  }

  /** Runs a command of a distribution until it exits. */
  public static Program.Result run(Path distribution, List<String> arguments)
      throws IOException, InterruptedException {
    return Program.run(process(distribution, Map.of(), arguments));
  }

  /** Prepares a command of a distribution that neither exits nor prints a "ready" line. */
  public static ProcessBuilder process(Path distribution, Map<String, String> environment, List<String> arguments) {
    var command = new ArrayList<>(List.of(distribution.resolve("bin/nokv-launcher").toString()));
    command.addAll(arguments);
    var builder = new ProcessBuilder(command);
    builder.environment().keySet()
        .removeIf(name -> name.startsWith("NOKV_") || name.equals("JAVA_OPTS") || name.equals("JAVA_TOOL_OPTIONS"));
    // A server of 0.6.0, also one that a drill starts, would create an AOT cache in the background.
    builder.environment().put("NOKV_TRAINING", "none");
    builder.environment().put("JAVA_OPTS", JVM_OPTIONS);
    builder.environment().putAll(environment);
    return builder;
  }

  /** Returns a port by its name in the "ready" line, such as {@code resp} or {@code admin}. */
  public int port(String name) {
    return port(name, readyLine);
  }

  private static int port(String name, String readyLine) {
    Matcher matcher = PORT.matcher(readyLine);
    while (matcher.find()) if (matcher.group(1).equals(name)) return Integer.parseInt(matcher.group(2));
    throw new AssertionError(name + " does not listen: " + readyLine);
  }

  /** Returns a page of the admin endpoint. */
  public String get(String page) throws IOException {
    return http("GET", "admin", page, null).body;
  }

  /** Returns the response of {@code /metrics} from the process that printed this "ready" line. */
  public static String metrics(String readyLine) throws IOException {
    try (var stream = URI.create("http://127.0.0.1:" + port("admin", readyLine) + "/metrics").toURL().openStream()) {
      return new String(stream.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Response of an HTTP request. */
  public record Reply(int status, String body) {}

  /**
   * Sends an HTTP request.
   *
   * @param server name of the port in the "ready" line, such as {@code admin}
   */
  public Reply http(String method, String server, String page, byte @Nullable [] body) throws IOException {
    var connection = (HttpURLConnection) URI.create("http://127.0.0.1:" + port(server) + page).toURL().openConnection();
    connection.setRequestMethod(method);
    connection.setReadTimeout(TIMEOUT_SECONDS * 1000);
    if (body != null) {
      connection.setDoOutput(true);
      connection.getOutputStream().write(body);
    }
    int status = connection.getResponseCode();
    try (var stream = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
      return new Reply(status, stream == null ? "" : new String(stream.readAllBytes(), StandardCharsets.UTF_8));
    }
  }

  /** Sends SIGKILL. */
  public void kill() {
    process.destroyForcibly();
    exitCode();
  }

  /** Sends a signal by name, such as {@code STOP}. */
  public void signal(String name) throws IOException, InterruptedException {
    Program.run("kill", "-" + name, String.valueOf(process.pid())).successfulOutput();
  }

  /** Runs a full garbage collection. */
  public void collectGarbage() throws IOException, InterruptedException {
    Program.run(Program.jdkTool("jcmd"), String.valueOf(process.pid()), "GC.run").successfulOutput();
  }

  /** Returns the resident memory of the process, as reported by the kernel. */
  public long residentBytes() throws IOException {
    String status = Files.readString(Path.of("/proc", String.valueOf(process.pid()), "status"));
    Matcher matcher = Pattern.compile("VmRSS:\\s+(\\d+) kB").matcher(status);
    if (!matcher.find()) throw new AssertionError(status);
    return Long.parseLong(matcher.group(1)) << 10;
  }

  /** Sends SIGTERM and returns the exit code. */
  public int terminate() {
    process.destroy();
    return exitCode();
  }

  /** Waits for the process to exit and returns its exit code. */
  public int exitCode() {
    try {
      if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new AssertionError("the server did not end");
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
    return process.exitValue();
  }

  /** Returns the direct or indirect child process that was started with this argument. */
  public ProcessHandle child(String argument) {
    return process.descendants().filter(each -> arguments(each).contains(argument)).findFirst()
        .orElseThrow(() -> new AssertionError("no child was started with " + argument));
  }

  private static List<String> arguments(ProcessHandle handle) {
    try {
      return List.of(Files.readString(Path.of("/proc", String.valueOf(handle.pid()), "cmdline"),
          StandardCharsets.ISO_8859_1).split("\0"));
    } catch (IOException e) {
      return List.of();
    }
  }

  /** Returns true if the process has not ended. */
  public boolean running() {
    return process.isAlive();
  }

  /** Returns the log since the "ready" line or the last awaited one, followed by the {@link #errors}. Preview. */
  public String log() {
    synchronized (lines) {
      return String.join("\n", lines) + "\n" + errors();
    }
  }

  /** Returns all that the process has written to standard error. */
  public String errors() {
    try {
      return Files.readString(errors);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    if (process.isAlive()) kill();
  }
}
