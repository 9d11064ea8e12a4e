package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: members and fields beyond the store's limit for keys behave like others, also at a replica and in copies. */
@Tag("extended")
final class LongMembersTest {
  private static final String JOB = "j".repeat(100_000);

  /** Each @ in the command and in the reply stands for the long text. */
  private static String call(RawClient client, String command) throws IOException {
    client.command(Stream.of(command.split(" ")).map(word -> word.replace("@", JOB).getBytes(StandardCharsets.UTF_8))
        .toList());
    return client.reply().replace(JOB, "@").lines().filter(line -> !line.startsWith("$") && !line.startsWith("*"))
        .collect(Collectors.joining(" "));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theyAreStoredFoundCopiedAndReplicated(boolean gateway) throws IOException {
    try (var server = TestServer.inMemory(gateway);
        var client = server.client();
        var follower = TestServer.inMemory();
        var replica = follower.client()) {
      call(client, "SADD early @");
      replica.call("REPLICAOF 127.0.0.1 " + client.socket().getPort());
      Await.until("the replica follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
      for (String step : List.of("ZADD z 2 @a 1 @b 3 c|:3", "ZINCRBY z 5 @b|6", "ZRANGE z 0 -1|@a c @b",
          "ZRANK z @b|:2",
          "ZMSCORE z @a @b|2 6", "ZPOPMIN z|@a 2", "COPY z other-name|:1", "ZREM other-name @b @c|:1",
          "SADD s @a @b c @a|:3", "SMOVE s t @b|:1", "SMEMBERS t|@b", "SMISMEMBER s @a @b|:1 :0", "SPOP t|@b",
          "SSCAN s 0|0 c @a", "HSET h f 1 @a 2|:2", "HINCRBY h @a 5|:7", "HVALS h|1 7", "HSTRLEN h @a|:1",
          "HPEXPIREAT h 9999999999999 FIELDS 1 @a|:1", "RENAME h g|+OK", "HPEXPIRETIME g FIELDS 1 @a|:9999999999999",
          "HGETALL g|f 1 @a 7", "HDEL g @a|:1", "DEL early z other-name s g|:5")) {
        String command = step.substring(0, step.indexOf('|'));
        assertEquals(step, command + "|" + call(client, command));
        Await.result(command + " is replicated", () -> replica.call("DEBUG DIGEST"),
            client.call("DEBUG DIGEST")::equals);
      }
      assertFalse(server.store().entries(ColumnFamily.REDIS, KeyRange.ALL).iterator().hasNext());
    }
  }

  /** The members fit into a record's key beside the short name, but not beside the long one. */
  @Test
  void ranksMatchTheOrderAmongMembersWithOnePrefixAlsoAfterARename() throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      for (int i = 0; i < 200; i++) call(client, "ZADD z 0 " + "m".repeat(65_400) + i);
      String key = "k".repeat(200);
      assertEquals("+OK", call(client, "RENAME z " + key));
      for (int rank = 190; rank >= 0; rank -= 19) {
        String member = call(client, "ZRANGE " + key + " " + rank + " " + rank);
        assertEquals(":" + rank, call(client, "ZRANK " + key + " " + member));
        assertEquals(":1", call(client, "ZREM " + key + " " + member));
      }
    }
  }

  /** With 300 short members before and after them, counts and offsets use the rank tree. */
  @ParameterizedTest
  @ValueSource(ints = {0, 300})
  void rangesByMemberAreExactAmongMembersWithOnePrefix(int others) throws IOException {
    var similar = new ArrayList<String>();
    for (int length : new int[] {4087, 4088, 4092, 5000, 65_515, 66_000}) {
      for (String last : List.of("a", "b", "z")) similar.add("m".repeat(length) + last);
    }
    var model = new TreeSet<>(similar);
    for (int i = 0; i < others; i++) model.addAll(List.of("a" + i, "z" + i));
    try (var server = TestServer.inMemory(); var client = server.client()) {
      call(client, "ZADD z 0 " + String.join(" 0 ", model));
      Collections.shuffle(similar, new Random(1));
      for (String member : similar) {
        int below = model.headSet(member).size();
        assertEquals(":" + below, call(client, "ZLEXCOUNT z - (" + member));
        assertEquals(member, call(client, "ZRANGEBYLEX z - + LIMIT " + below + " 1"));
        assertEquals(member, call(client, "ZREVRANGEBYLEX z + - LIMIT " + (model.size() - 1 - below) + " 1"));
        assertEquals(model.tailSet(member, false).stream().limit(2).collect(Collectors.joining(" ")),
            call(client, "ZRANGEBYLEX z (" + member + " + LIMIT 0 2"));
        assertEquals(":1", call(client, "ZREMRANGEBYLEX z [" + member + " [" + member));
        model.remove(member);
      }
      assertEquals(String.join(" ", model), call(client, "ZRANGE z 0 -1"));
    }
  }

  /** A member may fit into its record by name, and not into that by score. */
  @ParameterizedTest
  @ValueSource(strings = {"ZADD k 1 a 2 $", "GEOADD k 1 1 a 2 2 $", "SADD k a $", "HSET k a 1 $ 2"})
  void aCommandWithAMemberNearTheLimitOfAKeyIsWhole(String command) throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      for (int length = KvStore.MAX_KEY_BYTES - 30; length < KvStore.MAX_KEY_BYTES; length += 3) {
        client.call("DEL k");
        assertEquals(":2", call(client, command.replace("a", "b").replace("$", "c")));

        String reply = call(client, command.replace("$", "m".repeat(length)));

        assertEquals(":2", reply, "length " + length);
        assertEquals(":0", call(client, command.replace("$", "m".repeat(length))), "length " + length);
      }
    }
  }
}
