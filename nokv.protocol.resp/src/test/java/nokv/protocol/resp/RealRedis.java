package nokv.protocol.resp;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;

/** A process of Redis or Valkey on a loopback port. A test is skipped if the program is missing. */
public record RealRedis(Process process, int port, Path log) implements AutoCloseable {
  private static final String LINK = "redis-server";

  /** The releases that {@code .ci/tools.sh} installs. */
  public enum Release {
    REDIS_8_8, VALKEY,
    /** Debian's. Its package redis-tools has the server under another name. */
    REDIS_7_0
  }

  /** Starts a server, with its files in a new directory below {@code parent}. */
  public static RealRedis start(Release release, Path parent, String... options) throws IOException {
    Path directory = Files.createTempDirectory(parent, "redis");
    int port = FreePorts.free();
    var command = new ArrayList<>(List.of(program(release, directory), "--port", "" + port, "--bind", "127.0.0.1",
        "--save", "", "--dir", directory.toString(), "--repl-diskless-sync-delay", "0", "--enable-debug-command",
        "yes", "--crash-memcheck-enabled", "no"));
    command.addAll(List.of(options));
    Path log = directory.resolve("log");
    var server = new RealRedis(
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start(), port, log);
    try {
      Await.until("the server starts", () -> server.hasLogged("Ready to accept"));
      assumeTrue(release != Release.REDIS_7_0 || server.hasLogged("version=7.0."), "needs redis-tools 7.0");
      Files.deleteIfExists(directory.resolve(LINK)); // JUnit warns of a link that leaves its directory
      return server;
    } catch (IOException | RuntimeException | Error e) {
      server.close();
      throw e;
    }
  }

  private static String program(Release release, Path directory) throws IOException {
    String variable = release == Release.VALKEY ? "NOKV_VALKEY_SERVER" : "NOKV_REDIS_SERVER";
    if (release != Release.REDIS_7_0) {
      assumeTrue(!System.getenv().getOrDefault(variable, "").isEmpty(), "needs a server in " + variable);
      return System.getenv(variable);
    }
    Path tool = Path.of("/usr/bin/redis-check-rdb");
    assumeTrue(Files.isExecutable(tool), "needs redis-tools 7.0");
    return Files.createSymbolicLink(directory.resolve(LINK), tool).toString();
  }

  public RawClient client() throws IOException {
    return new RawClient(new InetSocketAddress("127.0.0.1", port));
  }

  public boolean hasLogged(String text) throws IOException {
    return Files.readString(log, StandardCharsets.ISO_8859_1).contains(text);
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
