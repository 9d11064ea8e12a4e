package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import nokv.api.CorruptException;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.raftstore.net.MessageCodec;
import nokv.raftstore.proto.Preload;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.Message;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a large value holds up no other write while it travels, and reaches every store whole. Method: a simulated
 * cluster whose network delays or drops the parts, or whose stores forget them.
 */
@Tag("slow")
class PreloadTest {
  private static final byte[] KEY = {'v'};
  private static final byte[] OTHER = {'z'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3);
  private final byte[] value = new byte[3_200_000];
  private final List<RaftMessage> shortAppends = new ArrayList<>();
  private int wholeAppends;
  private int lastOffset;

  private CompletableFuture<Long> write(int lostFromOffset) {
    new SplittableRandom(1).nextBytes(value);
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof RaftMessage append) shortAppends.add(append);
      if (said instanceof Message.Append append
          && append.entries().stream().anyMatch(entry -> entry.bytes() > value.length)) {
        wholeAppends++;
      }
      if (!(said instanceof Request request) || !request.hasPreload()) return false;
      lastOffset = request.getPreload().getOffset();
      return lastOffset >= lostFromOffset;
    };
    return script.client.writeAsync(new WriteBatch().put(KEY, value)).toCompletableFuture();
  }

  private void assertOnAllStores(CompletableFuture<Long> written) {
    script.get(written);
    script.pass(Duration.ofSeconds(3));
    for (var store : script.cluster.stores) assertArrayEquals(value, store.engine.get(0, KEY, Timestamp.MAX));
  }

  @Test
  void aSmallWriteCommitsWhileTheValueTravels() {
    var large = write(Integer.MAX_VALUE);
    script.runUntil("a part", () -> lastOffset > 0);
    script.get(script.client.writeAsync(new WriteBatch().put(OTHER, OTHER)));
    assertEquals(List.of(), shortAppends);
    assertOnAllStores(large);
    assertEquals(0, wholeAppends);
    assertTrue(shortAppends.stream().anyMatch(append -> append.getSerializedSize() < 200));
    // As an earlier release would read them.
    shortAppends.forEach(each -> assertThrows(CorruptException.class, () -> MessageCodec.decode(each.getMessage())));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1_000_000})
  void theAppendCarriesThePartsThatWereLost(int offset) {
    assertOnAllStores(write(offset));
    assertEquals(offset == 0 ? 2 : 0, wholeAppends);
  }

  @Test
  void followersThatHaveLostThePartsGetTheWholeEntry() {
    var large = write(2_000_000);
    script.pass(Duration.ofMillis(200));
    for (long store = 2; store <= 3; store++) {
      script.store(store).crash();
      script.store(store).start();
    }
    assertOnAllStores(large);
    assertTrue(wholeAppends >= 2);
  }

  @Test
  void partsBeyondTheMemoryOrTheirEntryOrItsLifetimeAreRefused() {
    assertFalse(isKept(Integer.MAX_VALUE, 0));
    assertFalse(isKept(-1, 0));
    assertFalse(isKept(4, 2));
    assertTrue(isKept(4, 0) && isKept(4, 2));
    assertFalse(isKept(4, 3) || isKept(4, -1));
    script.pass(Duration.ofSeconds(13));
    assertFalse(isKept(4, 2));
  }

  private boolean isKept(int totalBytes, int offset) {
    var part = Preload.newBuilder().setId(1).setTotalBytes(totalBytes).setOffset(offset)
        .setData(ByteString.copyFromUtf8("ab"));
    return !script.cluster.ask(script.store(2), Request.newBuilder().setPreload(part).build()).hasRegionError();
  }
}
