package nokv.raftstore.net;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Preload;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.Message;
import nokv.spi.Environment;

/*
 * How a large entry travels without holding up its log
 *
 * Every later write of a region waits until an entry has reached a majority. So the leader sends the data of a large
 * entry ahead, in parts, and proposes it only when a majority has them in memory (`PreloadedEntries`). Other writes
 * commit meanwhile. The append then leaves out what its receiver has.
 *
 * Safety does not depend on this class. The checksum of such an append covers all data, so a receiver restores the
 * whole message or drops it; raft then repeats it, with all data. A store that refuses the parts, because it lacks
 * memory, gets all data at once.
 */
/** Sends the data of large entries to followers before they are proposed. Thread-safe. */
public final class EntryPreloader {
  /** Smaller entries arrive within milliseconds. */
  private static final int MIN_ENTRY_BYTES = 2 << 20;
  /** Below half of the smallest heap region, from where on the garbage collector places an array apart. */
  private static final int PART_BYTES = 500_000;
  /** Each part takes a round trip, so the rest reaches a distant store sooner in the append. */
  private static final Duration MAX_DELAY = Duration.ofSeconds(2);
  private static final Duration PART_TIMEOUT = Duration.ofSeconds(10);

  /** The way of one entry to one store. Must not refer to the data, which are a weak key. */
  private static final class Transfer {
    final Peer to;
    final long id;
    volatile int confirmedBytes;
    /** True once a part has failed, or an append has left. */
    volatile boolean ended;

    Transfer(Peer to, long id) {
      this.to = to;
      this.id = id;
    }
  }

  private final Environment environment;
  private final Network network;
  private final long storeId;
  /** By the identity of an entry's data. */
  private final Map<byte[], List<Transfer>> transfers = Collections.synchronizedMap(new WeakHashMap<>());

  public EntryPreloader(Environment environment, Network network, long storeId) {
    this.environment = environment;
    this.network = network;
    this.storeId = storeId;
  }

  /** Sends the data of an entry to the other voters of a region. Completes when it should be proposed; never fails. */
  public CompletionStage<?> preload(Region region, byte[] data) {
    List<Transfer> all = region.getPeersList().stream()
        .filter(peer -> data.length >= MIN_ENTRY_BYTES && peer.getStoreId() != storeId && !peer.getLearner())
        .map(peer -> new Transfer(peer, environment.random().getAsLong() | 1)).toList();
    if (all.isEmpty()) return CompletableFuture.completedFuture(true);
    transfers.put(data, all);
    var ready = new CompletableFuture<Boolean>();
    environment.timer().completeAfter(MAX_DELAY).whenComplete((late, closed) -> ready.complete(true));
    for (Transfer transfer : all) {
      sendPart(transfer, data, () -> {
        if (isReady(all, data.length)) ready.complete(true);
      });
    }
    return ready;
  }

  /** Returns true if this store and those that have all data are a majority, or no transfer goes on. */
  private static boolean isReady(List<Transfer> all, int bytes) {
    return 2 * all.stream().filter(each -> each.confirmedBytes == bytes).count() >= all.size()
        || all.stream().allMatch(each -> each.ended || each.confirmedBytes == bytes);
  }

  private void sendPart(Transfer transfer, byte[] data, Runnable onEnd) {
    int offset = transfer.confirmedBytes;
    int length = Math.min(PART_BYTES, data.length - offset);
    if (length == 0 || transfer.ended) {
      onEnd.run();
      return;
    }
    var part = Preload.newBuilder().setId(transfer.id).setTotalBytes(data.length).setOffset(offset)
        .setData(UnsafeByteOperations.unsafeWrap(data, offset, length));
    network.callAlone(transfer.to.getStoreId(), Request.newBuilder().setPreload(part).build(), PART_TIMEOUT)
        .whenComplete((response, failure) -> {
          if (failure != null || response.hasRegionError()) transfer.ended = true;
          else transfer.confirmedBytes = offset + length;
          sendPart(transfer, data, onEnd);
        });
  }

  /** Puts a message into its envelope. The first append of a preloaded entry lacks what its receiver has. */
  public RaftMessage.Builder encode(Message message, RaftMessage.Builder envelope) {
    ByteString whole = MessageCodec.encode(message);
    if (whole.size() > MIN_ENTRY_BYTES && message instanceof Message.Append append && append.entries().size() == 1) {
      for (Transfer transfer : transfers.getOrDefault(append.entries().getFirst().data(), List.of())) {
        if (transfer.to.getPeerId() != append.to() || transfer.ended) continue;
        transfer.ended = true;
        int bytes = transfer.confirmedBytes;
        // Over so slow a link, the rest would arrive after the receiver has dropped the parts.
        if (bytes < whole.size() / 4) break;
        return envelope.setPreloadId(transfer.id).setMessage(MessageCodec.withoutData(whole, bytes));
      }
    }
    return envelope.setMessage(whole);
  }
}
