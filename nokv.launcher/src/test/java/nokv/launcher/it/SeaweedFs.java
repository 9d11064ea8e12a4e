package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.Program;

/** The server for S3 that {@code NOKV_SEAWEEDFS} names, on 127.0.0.1 and without telemetry. It has one bucket. */
final class SeaweedFs implements AutoCloseable {
  static final String BUCKET = "s3://backups";
  static final String ACCESS_KEY = "test";
  static final String SECRET_KEY = "test-secret";

  final int port = FreePorts.free();
  private final int filerPort = FreePorts.free();
  private final Path directory;
  private final List<String> command = new ArrayList<>();
  private Process process;

  /** Skips the test if the server is not installed. */
  SeaweedFs(Path directory) throws IOException, InterruptedException {
    String program = System.getenv("NOKV_SEAWEEDFS");
    if (program == null) assertNotEquals("required", System.getenv("NOKV_CLIENTS"), "NOKV_SEAWEEDFS is not set");
    assumeTrue(program != null, "NOKV_SEAWEEDFS is not set");
    this.directory = Files.createDirectories(directory);
    Path users = Files.writeString(directory.resolve("users.json"), """
        {"identities": [{"name": "test", "credentials": [{"accessKey": "%s", "secretKey": "%s"}],
                         "actions": ["Read", "Write", "List"]}]}
        """.formatted(ACCESS_KEY, SECRET_KEY));
    command.addAll(List.of(program, "server", "-dir=" + directory, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
        "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-s3",
        "-s3.config=" + users, "-s3.port=" + port, "-filer.port=" + filerPort));
    for (String flag : List.of("master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port.grpc",
        "s3.port.grpc")) {
      command.add("-" + flag + "=" + FreePorts.free());
    }
    // Each release has more services beside S3, on fixed ports.
    Program.Result help = Program.run(program, "server", "-h");
    Pattern.compile("-s3\\.port\\.(?!grpc|https)\\w+").matcher(help.out() + help.errors()).results()
        .map(flag -> flag.group() + "=0").distinct().forEach(command::add);
    start();
    try {
      request("POST", filerPort, "/buckets/backups/");
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /** Starts the server, and waits until it answers. */
  void start() throws IOException {
    process = new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("log").toFile())).start();
    Await.until("SeaweedFS answers", () -> {
      if (!process.isAlive()) throw new AssertionError(Files.readString(directory.resolve("log")));
      try {
        request("GET", port, "/status");
        return true;
      } catch (IOException e) {
        return false;
      }
    });
  }

  /** Returns the number of tables below a prefix of the bucket. */
  long tables(String prefix) {
    try {
      return Pattern.compile("\"FullPath\":\"[^\"]*\\.sst\"")
          .matcher(request("GET", filerPort, "/buckets/backups/" + prefix + "/?limit=100000")).results().count();
    } catch (IOException e) {
      return 0; // There is none yet.
    }
  }

  private static String request(String method, int port, String path) throws IOException {
    var connection = (HttpURLConnection) URI.create("http://127.0.0.1:" + port + path).toURL()
        .openConnection(Proxy.NO_PROXY);
    connection.setRequestMethod(method);
    connection.setRequestProperty("Accept", "application/json");
    try (var body = connection.getInputStream()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  void kill() {
    process.destroyForcibly().onExit().join();
  }

  @Override
  public void close() {
    kill();
  }
}
