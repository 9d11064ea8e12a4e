package nokv.protocol.resp.server.execution;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Preparation;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.ReplyWriter;

/** The blocked requests that one transaction parks or serves, see {@link BlockedClients}. Not thread-safe. */
final class BatchWaiters {
  /**
   * When the served requests have written this much, those on streams wait for the next transaction: each group may
   * write megabytes, and together they must not exceed the limit of a transaction.
   */
  private static final long MAX_SERVED_BYTES = 1 << 20;

  private final BlockedClients blocked;
  private final CommandRunner runner;
  private final Call call;
  private final Keyspace keys;
  private final Set<BlockedClients.Waiter> parked = new LinkedHashSet<>();
  private final Set<BlockedClients.Waiter> served = new LinkedHashSet<>();
  /** For each awaited key, the number of changed keys when its waiters were last executed: they have seen those. */
  private final Map<ByteString, Integer> seenChanges = new HashMap<>();
  /** Number of changed keys whose waiters were executed again. */
  private int servedChanges;
  /** Bytes that the served waiters have written. */
  private long servedBytes;

  BatchWaiters(BlockedClients blocked, CommandRunner runner, Call call) {
    this.blocked = blocked;
    this.runner = runner;
    this.call = call;
    this.keys = call.keys;
  }

  /** Forgets the last transaction. */
  void clear() {
    parked.clear();
    served.clear();
    seenChanges.clear();
    servedChanges = 0;
    servedBytes = 0;
  }

  /** The batch owns these keys, so no request begins to wait for one of them meanwhile. */
  boolean hasAwaitedKey(PipelineSlice slice) {
    var encoded = new ArrayList<ByteString>();
    for (Request request : slice.requests()) {
      request.forEachKey((key, database) -> encoded.add(new ByteString(RedisKey.metadata(key, database))));
    }
    return encoded.stream().anyMatch(blocked::isAwaited);
  }

  /** Blocks the request that was just executed. Later writes of the batch may serve it. */
  void park(PipelineSlice slice, int index, Call.Wait wish) {
    keys.changes.recordKeys(true);
    servedChanges = keys.changes.changedKeys().size();
    long seenVersion = keys.view.isTransaction() ? keys.view.startVersion() : 0;
    BlockedClients.Waiter waiter = blocked.park(slice, index, call.request(), wish);
    waiter.seenVersion = seenVersion;
    slice.waiter = waiter;
    parked.add(waiter);
  }

  /** Counts a request as executed that this transaction has both parked and served. */
  void unparkIfServed(PipelineSlice slice) {
    if (slice.waiter == null || !served.contains(slice.waiter)) return;
    slice.waiter = null;
    slice.to++;
  }

  /** Executes the requests blocked on the written keys, and those that are unblocked by them in turn. */
  void serve() {
    List<ChangeSet.Change> changes = keys.changes.changedKeys();
    while (servedChanges < changes.size()) {
      ChangeSet.Change change = changes.get(servedChanges++);
      var key = new ByteString(RedisKey.metadata(change.key(), change.database()));
      if (seenChanges.getOrDefault(key, 0) < servedChanges) serve(key);
    }
  }

  /** Executes the waiters of a key in order of arrival, in each queue up to the first that finds nothing. */
  void serve(ByteString key) {
    List<BlockedClients.Waiter> first = blocked.firstWaitersOf(key);
    if (first.isEmpty()) return;
    seenChanges.put(key, keys.changes.changedKeys().size());
    var next = new PriorityQueue<>(WaitQueue.BY_ARRIVAL);
    next.addAll(first);
    while (!next.isEmpty()) {
      BlockedClients.Waiter waiter = next.remove();
      if (!offer(waiter, key)) continue;
      BlockedClients.Waiter behind = waiter.queueOf(key).after(waiter);
      if (behind != null) next.add(behind);
    }
  }

  /** Serves a waiter if possible. Returns true if the key may have something for the next one in its queue. */
  private boolean offer(BlockedClients.Waiter waiter, ByteString key) {
    if (servedBytes > MAX_SERVED_BYTES && waiter.readsStreams()) {
      keys.changes.afterCommit(() -> blocked.retryOnce(key));
      return false;
    }
    if (served.contains(waiter) || !parked.contains(waiter) && !waiter.claim()) return true;
    // Added before the execution: if that fails, the waiter must be released with the others.
    served.add(waiter);
    if (retryBlocked(waiter, key)) {
      waiter.served = true;
      return true;
    }
    served.remove(waiter);
    if (!parked.contains(waiter)) blocked.release(waiter);
    return false;
  }

  private boolean retryBlocked(BlockedClients.Waiter waiter, ByteString written) {
    ReplyWriter reply = waiter.pipeline.reply;
    waiter.mark = reply.mark();
    long before = keys.writtenBytes();
    call.setPrepared(waiter.prepared(written));
    boolean answered = runner.retryBlocked(call, waiter.request, waiter.pipeline, written);
    Call.Wait wish = call.takeWait();
    if (wish != null && wish.retryMillis() > 0) {
      keys.changes.afterCommit(() -> waiter.queueOf(written).scheduleRetry(wish.retryMillis()));
    }
    if (wish != null && wish.preparation() instanceof Preparation next) {
      keys.changes.afterCommit(() -> blocked.prepare(waiter, written, next));
    }
    if (answered) servedBytes += keys.writtenBytes() - before;
    else reply.rewind(waiter.mark);
    return answered;
  }

  /** Spares the waiters that have seen the writes of the transaction another execution after its commit. */
  void reportServedKeys() {
    seenChanges.keySet().forEach(keys.changes::addServedKey);
    for (BlockedClients.Waiter waiter : parked) waiter.keys.forEach(keys.changes::addServedKey);
  }

  void onCommitted() {
    blocked.resumeServed(served);
  }

  /** Looks again at the keys of the parked requests, which other transactions may have written beside this one. */
  void lookAgain() {
    if (blocked.isEmpty()) return;
    for (BlockedClients.Waiter waiter : parked) waiter.keys.forEach(blocked::retryOnce);
  }

  void rollBack() {
    blocked.rollBack(served, parked);
    clear();
  }

  /**
   * Ends the waits that the transaction may have served: their items may be gone, so they must not go on waiting.
   *
   * @return true if there were any
   */
  boolean failServed(NoKVException failure) {
    served.removeAll(parked);
    boolean any = !served.isEmpty();
    blocked.failServed(served, failure);
    served.clear();
    return any;
  }
}
