package nokv.raftstore.txn.client;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.raftstore.proto.BatchGet;
import nokv.raftstore.proto.BatchGetResult;
import nokv.raftstore.proto.Request;
import nokv.spi.FailStop;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Reads the newest state of independent keys with one request for each region. A key that this request does not answer,
 * because of a lock, its size, a disk read or a failure, is read alone within the same deadline, and so gets its own
 * error. For a single use.
 */
final class CombinedGets {
  /** A store reads the keys of a request one after the other. */
  private static final int MAX_KEYS = 64;
  private static final int MAX_ANSWER_BYTES = 256 << 10;

  private record Read(byte[] key, CompletableFuture<byte @Nullable []> value) {}

  private final ClusterReader reader;
  private final Operation operation;
  private final int family;

  CombinedGets(ClusterReader reader, Operation operation, int family) {
    this.reader = reader;
    this.operation = operation;
    this.family = family;
  }

  /** @param keys of at most {@link KvStore#MAX_KEY_BYTES} */
  List<CompletionStage<byte @Nullable []>> read(List<byte[]> keys) {
    var values = new ArrayList<CompletionStage<byte @Nullable []>>(keys.size());
    var byRegion = new HashMap<Long, List<Read>>();
    for (byte[] key : keys) {
      var read = new Read(key, new CompletableFuture<>());
      values.add(read.value);
      long region = operation.router.cachedRegionId(key);
      List<Read> group = byRegion.computeIfAbsent(region, _ -> new ArrayList<>());
      group.add(read);
      if (group.size() == MAX_KEYS || region == 0) send(byRegion.remove(region));
    }
    byRegion.values().forEach(this::send);
    return values;
  }

  private void send(List<Read> reads) {
    if (reads.size() == 1) {
      readAlone(reads.getFirst());
      return;
    }
    operation.beforeEnding().router.sendEach(reads, Read::key, (region, group) -> {
      var batch = BatchGet.newBuilder().setFamily(family).setMaxBytes(MAX_ANSWER_BYTES);
      for (Read read : group) batch.addKeys(ProtoConversions.bytes(read.key));
      return Request.newBuilder().setBatchGet(batch);
    }).whenComplete(FailStop.failing(error -> reads.forEach(read -> read.value.completeExceptionally(error)),
        (answers, failure) -> {
          if (failure != null) reads.forEach(this::readAlone);
          else answers.forEach(answer -> complete(answer.items(), answer.response().getBatchGet()));
        }));
  }

  private void complete(List<Read> reads, BatchGetResult result) {
    var found = HashMap.<ByteString, ByteString>newHashMap(result.getEntriesCount());
    for (var entry : result.getEntriesList()) found.put(entry.getKey(), entry.getValue());
    int answered = result.hasError() ? 0 : reads.size() - result.getUnread();
    for (Read read : reads.subList(0, answered)) {
      ByteString value = found.get(ProtoConversions.bytes(read.key));
      read.value.complete(value == null ? null : value.toByteArray());
    }
    reads.subList(answered, reads.size()).forEach(this::readAlone);
  }

  private void readAlone(Read read) {
    reader.get(family, read.key, 0, operation.fork()).whenComplete((entry, failure) -> {
      if (failure != null) read.value.completeExceptionally(Stages.cause(failure));
      else read.value.complete(entry instanceof Entry found ? found.value() : null);
    });
  }
}
