package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks the keyspace events of every command that writes or reads keys: names, number and order are those of Redis
 * 7.0.15, which has recorded the file. Each command is followed by {@code ----} and its events, with the database
 * before the key. A chapter begins with {@code ==== name}, without keys.
 *
 * <p>To record again, run a Redis and the test with {@code -Dtest.argLine=-Dnokv.redis=PORT}, and look at the diff. A
 * line {@code # differs} keeps the events below it.
 */
@Tag("extended")
final class KeyspaceEventsTest {
  private static final Path FILE = Path.of("src/test/resources/nokv/protocol/resp/events/commands.txt");

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void eventsAreThoseOfRedis(boolean shared) throws IOException {
    String redis = System.getProperty("nokv.redis");
    if (redis != null) {
      Files.writeString(FILE, record(new InetSocketAddress("127.0.0.1", Integer.parseInt(redis)), true));
    }
    try (var served = TestServer.inMemory(shared)) {
      String published = record(served.address(), false);
      Path copy = Files.createDirectories(Path.of("target/conversations")).resolve("events.txt");
      Files.writeString(copy, published);
      assertEquals(Files.readString(FILE), published, "compare " + copy);
    }
  }

  /** Returns the file with the events that this server publishes. */
  private static String record(SocketAddress server, boolean keepsDifferences) throws IOException {
    var out = new ArrayList<String>();
    List<String> lines = Files.readAllLines(FILE, StandardCharsets.UTF_8);
    try (var listener = new RawClient(server); var client = new RawClient(server); var marker = new RawClient(server)) {
      client.call("CONFIG SET notify-keyspace-events EAnm");
      listener.call("PSUBSCRIBE __keyevent@*__:* end");
      listener.reply();
      boolean keeps = false;
      for (int i = 0; i < lines.size(); i++) {
        String line = lines.get(i);
        out.add(line);
        if (line.startsWith("====")) {
          client.call("SELECT 0");
          client.call("FLUSHALL");
        } else if (line.startsWith("#")) {
          keeps = keepsDifferences && line.startsWith("# differs");
        } else if (!line.isEmpty()) {
          client.call(line);
          String events = events(listener, marker);
          out.add("----");
          boolean recorded = i + 1 < lines.size() && lines.get(i + 1).equals("----");
          if (recorded) i += 2;
          out.add(keeps && recorded ? lines.get(i) : events);
          keeps = false;
        }
      }
      client.call("CONFIG SET notify-keyspace-events ''");
    }
    return String.join("\n", out) + "\n";
  }

  /** Takes the events until a message that this method publishes after them. */
  private static String events(RawClient listener, RawClient marker) throws IOException {
    marker.call("PUBLISH end x");
    var events = new ArrayList<String>();
    while (true) {
      String[] message = listener.reply().split("\r\n");
      String channel = message[6];
      if (channel.equals("end")) return events.isEmpty() ? "none" : String.join(", ", events);
      int database = channel.indexOf('@') + 1;
      events.add(channel.substring(channel.indexOf(':') + 1) + " "
          + channel.substring(database, channel.indexOf("__", database)) + ":" + message[8]);
    }
  }
}
