package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import nokv.api.NoKV;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pending entries that change their consumer, and entries that are sent twice. */
@Tag("extended")
final class StreamClaimTest {
  private static final Pattern ID = Pattern.compile("\\d+-\\d+");

  /** Returns the entry IDs in a reply. */
  private static List<String> ids(String reply) {
    var ids = new ArrayList<String>();
    var matcher = ID.matcher(reply);
    while (matcher.find()) ids.add(matcher.group());
    return ids;
  }

  @Test
  void aReadClaimsWhatIsIdleForLongEnoughBeforeNewEntries() throws IOException {
    try (var time = new ManualTime(); var served = time.serve(); var client = served.client()) {
      for (int i = 1; i <= 5; i++) client.call("XADD s " + i + "-0 n " + i);
      client.call("XGROUP CREATE s g 0");
      client.call("XREADGROUP GROUP g ada COUNT 2 STREAMS s >");
      time.pass(Duration.ofSeconds(10));
      client.call("XREADGROUP GROUP g bob COUNT 1 STREAMS s >");
      client.call("XCLAIM s g bob 0 1-0 JUSTID");
      String read = client.call("XREADGROUP GROUP g eve CLAIM 5000 COUNT 2 STREAMS s >");
      assertEquals(List.of("2-0", "4-0"), ids(read), read);
      assertTrue(read.endsWith(":0\r\n:0\r\n"), read);
      assertEquals(List.of("5-0"), ids(client.call("XREADGROUP GROUP g eve CLAIM 5000 STREAMS s >")));
      time.pass(Duration.ofSeconds(6));
      assertEquals(List.of("1-0", "2-0"), ids(client.call("XREADGROUP GROUP g ada CLAIM 5000 COUNT 2 STREAMS s >"))
          .stream().sorted().toList());
    }
  }

  /** Method: without writes to the stream, only the passing time can end the wait. */
  @Test
  void aBlockedReadGetsAnEntryAsSoonAsItIsIdleForLongEnough() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("XADD s 1-0 a 1");
      client.call("XGROUP CREATE s g 0");
      client.call("XREADGROUP GROUP g ada STREAMS s >");
      assertEquals("*-1\r\n", client.call("XREADGROUP GROUP g bob CLAIM 60000 BLOCK 1 STREAMS s >"));
      assertEquals(List.of("1-0"), ids(client.call("XREADGROUP GROUP g bob CLAIM 50 BLOCK 60000 STREAMS s >")));
    }
  }

  /** Method: give entries back in every mode, also to a blocked reader, and look at the counter of deliveries. */
  @Test
  void aReleasedEntryCanBeClaimedAtOnce() throws Exception {
    try (var served = TestServer.inMemory(); var client = served.client(); var reader = served.client()) {
      for (int i = 1; i <= 3; i++) client.call("XADD s " + i + "-0 n " + i);
      client.call("XGROUP CREATE s g 0");
      client.call("XREADGROUP GROUP g ada STREAMS s >");
      reader.send("XREADGROUP GROUP g bob CLAIM 3600000 BLOCK 0 STREAMS s >\r\n");
      Await.until("the reader is blocked", () -> client.call("INFO clients").contains("blocked_clients:1"));
      assertEquals(":1\r\n", client.call("XNACK s g FAIL IDS 2 2-0 9-0"));
      assertEquals(List.of("2-0"), ids(reader.reply()));
      assertEquals(":1\r\n", client.call("XNACK s g SILENT IDS 1 1-0"));
      assertEquals(":1\r\n", client.call("XNACK s g FATAL IDS 1 3-0"));
      assertEquals(
          "*2\r\n*4\r\n$3\r\n1-0\r\n$0\r\n\r\n:-1\r\n:0\r\n*4\r\n$3\r\n3-0\r\n$0\r\n\r\n:-1\r\n:" + Long.MAX_VALUE
              + "\r\n",
          client.call("XPENDING s g - + 10 \"\""));
      assertTrue(client.call("XINFO CONSUMERS s g").startsWith("*2\r\n"), "only named consumers are listed");
      client.call("XCLAIM s g eve 3600000 1-0 3-0");
      String pending = client.call("XPENDING s g - + 10 eve");
      assertTrue(pending.contains(":1\r\n*4") && pending.endsWith(":" + Long.MAX_VALUE + "\r\n"), pending);
    }
  }

  /**
   * Goal: an entry that a producer sends again is not added again, also after a restart, as long as it is among the
   * producer's last ones. Method: compare with a list, while producers send old and new entries in random order.
   */
  @Test
  void anEntryThatIsSentTwiceIsAddedOnce(@TempDir Path folder) throws IOException {
    var random = new Random(11);
    var known = List.of(new ArrayList<String>(), new ArrayList<String>());
    var ids = new java.util.HashMap<String, String>();
    int added = 0;
    for (int start = 0; start < 3; start++) {
      try (var served = TestServer.on(NoKV.open(folder));
          var client = served
              .client()) {
        if (start == 0) {
          client.call("XADD s 1-0 a 1");
          assertEquals("+OK\r\n", client.call("XCFGSET s IDMP-MAXSIZE 5 IDMP-DURATION 3600"));
        }
        for (int i = 0; i < 200; i++) {
          int producer = random.nextInt(2);
          String sent = producer + " " + random.nextInt(12);
          String id = client.call("XADD s IDMP " + sent + " * a 1");
          List<String> last = known.get(producer);
          if (last.contains(sent)) {
            assertEquals(ids.get(sent), id);
            continue;
          }
          added++;
          ids.put(sent, id);
          last.add(sent);
          if (last.size() > 5) last.removeFirst();
        }
        assertEquals(":" + (added + 1) + "\r\n", client.call("XLEN s"));
        assertTrue(client.call("XINFO STREAM s").contains("iids-tracked\r\n:10\r\n"));
      }
    }
  }

  @Test
  void aProducerIsForgottenInTime() throws IOException {
    try (var time = new ManualTime(); var served = time.serve(); var client = served.client()) {
      String id = client.call("XADD s IDMPAUTO p * a 1 b 2");
      time.pass(Duration.ofSeconds(99));
      assertEquals(id, client.call("XADD s IDMPAUTO p * b 2 a 1"));
      assertTrue(client.call("XINFO STREAM s").contains("pids-tracked\r\n:1\r\n"));
      time.pass(Duration.ofSeconds(2));
      assertTrue(client.call("XINFO STREAM s").contains("pids-tracked\r\n:0\r\n"));
      assertTrue(!id.equals(client.call("XADD s IDMPAUTO p * a 1 b 2")));
    }
  }
}
