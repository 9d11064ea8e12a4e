package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.testkit.RawClient;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the replies and errors of every command with those of a real Redis 7.0.15, byte for byte. The files consist
 * of {@code command}, {@code ----}, reply. A chapter begins with {@code ==== name}, on a new connection and an empty
 * database. {@code raw:} sends bytes unchanged; an empty reply means that the connection was closed.
 *
 * <p>To record the replies again, start a Redis, run the test with {@code -Dtest.argLine=-Dnokv.redis=PORT}, and review
 * the diff. A line {@code # differs} keeps the reply below it. {@code since-7.2.txt} is not recorded. A Redis
 * 8.8 records {@code redis-8.8.txt}, and no other file.
 */
final class ConversationTest {
  private static final Path FOLDER = Path.of("src/test/resources/nokv/protocol/resp");
  private static final String NOT_RECORDED = "# Commands and options that Redis 7.0 does not have";
  private static final String NEWEST = "redis-8.8.txt";
  /** After this time, TTL replies one second less. A chapter that a busy machine has delayed so is repeated. */
  private static final Duration TTL_ROUNDING = Duration.ofMillis(500);
  private static final int MAX_ATTEMPTS = 3;
  private static TestServer served;

  @BeforeAll
  static void start() {
    served = TestServer.inMemory();
  }

  @AfterAll
  static void stop() {
    served.close();
  }

  static Stream<String> files() throws IOException {
    try (var files = Files.list(FOLDER)) {
      return files.map(file -> file.getFileName().toString()).filter(name -> name.endsWith(".txt")).sorted().toList()
          .stream();
    }
  }

  @ParameterizedTest
  @MethodSource("files")
  void repliesAreThoseOfRedis(String file) throws IOException {
    String redis = System.getProperty("nokv.redis");
    String recorded = Files.readString(FOLDER.resolve(file), StandardCharsets.UTF_8);
    if (redis != null && !recorded.startsWith(NOT_RECORDED) && isNewest(address(redis)) == file.equals(NEWEST)) {
      recorded = talk(recorded, address(redis), true);
      Files.writeString(FOLDER.resolve(file), recorded, StandardCharsets.UTF_8);
    }
    String said = talk(recorded, served.address(), false);
    Files.writeString(Files.createDirectories(Path.of("target/conversations")).resolve(file), said,
        StandardCharsets.UTF_8);
    assertEquals(recorded, said, "compare target/conversations/" + file);
  }

  @ParameterizedTest
  @Seeds({1})
  void repliesAreTheSameIfReadsMissTheMemory(long seed) throws IOException {
    try (var missing = RandomMisses.serve(seed)) {
      for (String file : files().toList()) {
        String recorded = Files.readString(FOLDER.resolve(file), StandardCharsets.UTF_8);
        assertIterableEquals(recorded.lines().toList(), talk(recorded, missing.address(), false).lines().toList(),
            file + ", seed " + seed);
      }
    }
  }

  /** @param shared true to run as one of several gateways */
  @Tag("extended")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void repliesAreTheSameOnAReplicatorWithoutOptionalCapabilities(boolean shared) throws IOException {
    try (KvStore store = new StoreWithoutCapabilities(NoKV.options().vfs("mem").open());
        var plain = shared ? TestServer.gatewayOn(store) : TestServer.on(store, false);
        var full = TestServer.inMemory(shared)) {
      for (String file : files().toList()) {
        String recorded = Files.readString(FOLDER.resolve(file), StandardCharsets.UTF_8);
        assertIterableEquals(talk(recorded, full.address(), false).lines().toList(),
            talk(recorded, plain.address(), false).lines().toList(), file);
      }
    }
  }

  private static SocketAddress address(String port) {
    return new InetSocketAddress("127.0.0.1", Integer.parseInt(port));
  }

  private static boolean isNewest(SocketAddress redis) throws IOException {
    try (var client = new RawClient(redis)) {
      return client.call("INFO server").contains("redis_version:8.8.");
    }
  }

  /** Returns the file with every reply replaced by that of this server. */
  private static String talk(String file, SocketAddress server, boolean keepDifferences) throws IOException {
    var out = new StringBuilder();
    for (String chapter : file.split("(?m)^(?=====)", -1)) {
      for (int attempt = 1;; attempt++) {
        long beganNanos = System.nanoTime();
        String said = talkChapter(chapter, server, keepDifferences);
        boolean hasAged = System.nanoTime() - beganNanos >= TTL_ROUNDING.toNanos() && differsOnlyInTtl(chapter, said);
        if (hasAged && attempt < MAX_ATTEMPTS) continue;
        out.append(said);
        break;
      }
    }
    return out.toString();
  }

  private static boolean differsOnlyInTtl(String recorded, String said) {
    String ttlReply = "(?im)^(H?TTL .*\\n----\\n).*$";
    return !recorded.equals(said) && recorded.replaceAll(ttlReply, "$1").equals(said.replaceAll(ttlReply, "$1"));
  }

  private static String talkChapter(String chapter, SocketAddress server, boolean keepDifferences) throws IOException {
    if (!chapter.startsWith("====")) {
      assertEquals("", chapter.replaceAll("(?m)^#.*$", "").strip(), "only comments may precede the first chapter");
      return chapter;
    }
    var out = new ArrayList<String>();
    List<String> lines = chapter.lines().toList();
    try (var client = new RawClient(server)) {
      client.call("FLUSHALL");
      boolean keep = false;
      for (int i = 0; i < lines.size(); i++) {
        String line = lines.get(i);
        out.add(line);
        if (line.startsWith("#")) {
          keep = keepDifferences && line.startsWith("# differs");
        } else if (i > 0 && !line.isEmpty()) {
          String reply = line.startsWith("raw:") ? raw(client, line.substring(4)) : client.call(line);
          out.add("----");
          int next = i + 1;
          if (next < lines.size() && lines.get(next).equals("----")) next += 2;
          out.add(keep ? lines.get(next - 1) : show(reply));
          keep = false;
          i = next - 1;
        }
      }
    }
    return String.join("\n", out) + "\n";
  }

  private static String raw(RawClient client, String escaped) throws IOException {
    client.send(escaped.replace("\\r", "\r").replace("\\n", "\n").replace("\\0", "\0"));
    return client.reply();
  }

  private static String show(String reply) {
    var shown = new StringBuilder();
    for (int i = 0; i < reply.length(); i++) {
      char c = reply.charAt(i);
      switch (c) {
        case '\r' -> shown.append("\\r");
        case '\n' -> shown.append("\\n");
        case '\\' -> shown.append("\\\\");
        default -> {
          if (c < ' ' || c > '~') shown.append(String.format("\\x%02x", (int) c));
          else shown.append(c);
        }
      }
    }
    return shown.toString().replace("$5\\r\\n" + CommandTable.REDIS_VERSION, "$6\\r\\n7.0.15")
        .replaceAll("(\\$2\\\\r\\\\nid\\\\r\\\\n:)\\d+", "$1N");
  }
}
