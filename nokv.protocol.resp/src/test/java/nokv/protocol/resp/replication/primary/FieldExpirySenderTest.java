package nokv.protocol.resp.replication.primary;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.protocol.resp.TestServer;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("extended")
final class FieldExpirySenderTest {
  /** More than one part, because their names are long. */
  private static final int FIELDS = 600;
  private static final String NAME = " " + "f".repeat(500);
  private static final long EXPIRY_MILLIS = 4_102_444_800_000L;

  /**
   * Method: another server has the keys without expiry, as after the RDB file, and executes the stream until both have
   * the same digest.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aNewReplicaGetsTheExpiryOfAllFields(boolean cluster) throws IOException {
    String fields = IntStream.range(0, FIELDS).mapToObj(i -> NAME + i).collect(Collectors.joining());
    String times = "HPEXPIRETIME large FIELDS 3" + NAME + 0 + NAME + 1 + NAME + (FIELDS - 1);
    try (var primary = TestServer.inMemory(cluster);
        var copy = TestServer.inMemory();
        var client = primary.client();
        var executor = copy.client();
        var replica = new TestReplica(primary)) {
      for (RawClient each : List.of(client, executor)) {
        each.call("HSET small a 1 b 2");
        each.call("HSET large" + fields.replaceAll("\\d+", "$0 1"));
      }
      client.call("HPEXPIREAT small " + EXPIRY_MILLIS + " FIELDS 1 b");
      client.call("HPEXPIREAT large " + EXPIRY_MILLIS + " FIELDS " + FIELDS + fields);
      replica.synchronize();
      replica.acknowledge();
      client.call("HPERSIST large FIELDS 1" + NAME + 1);
      String digest = client.call("DEBUG DIGEST");
      for (boolean equal = false; !equal;) {
        List<byte[]> command = replica.command();
        String name = TestReplica.text(command.subList(0, 1));
        if (name.equals("REPLCONF")) {
          replica.acknowledge();
        } else {
          executor.command(command);
          executor.reply();
        }
        boolean inTransaction = name.equals("MULTI") || name.equals("EVAL");
        equal = !inTransaction && executor.call("DEBUG DIGEST").equals(digest);
      }
      assertEquals(client.call(times), executor.call(times));
    }
  }
}
