package nokv.protocol.resp.replication.replica;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import nokv.api.BusyException;
import nokv.api.ConflictException;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.TransactionTooLargeException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies changes from another server in their order. The changes between two calls of {@link #commit} take effect
 * together, while no command of a client runs. Used by one thread, which waits for the commits.
 */
final class ChangeApplier {
  private static final Logger LOG = LoggerFactory.getLogger(ChangeApplier.class);
  /** The caller should commit from this size on. */
  static final long FULL_BYTES = 2 << 20;
  private static final int FULL_CHANGES = 4096;
  private static final int PREFETCHED_CHANGES = 256;
  private static final int MAX_CONFLICTS = 100;
  private static final Duration PAUSE = Duration.ofMillis(10);

  private final ReplicationContext context;
  private final KvStore store;
  private final Keyspace keys;
  private final boolean drops;
  private final Consumer<Keyspace> last;
  private final List<Change> changes = new ArrayList<>();
  private long bytes;
  private boolean dividing;
  /** The number of changes that the last transaction has executed without a failure. */
  private int executed;

  /** @param reads the encoded key whose record it reads first; null = none, or unknown */
  private record Change(byte @Nullable [] reads, Consumer<Keyspace> action) {}

  /**
   * Creates an applier.
   *
   * @param drops true to write nothing: all changes are dropped
   * @param last the last change of every commit
   */
  ChangeApplier(ReplicationContext context, boolean drops, Consumer<Keyspace> last) {
    this.context = context;
    this.store = context.store();
    this.keys = context.server().writingKeyspaces().get();
    this.drops = drops;
    this.last = last;
  }

  /** Commits one change while no command of a client runs. */
  static void commit(ReplicationContext context, Consumer<Keyspace> change) {
    var applier = new ChangeApplier(context, false, keys -> {});
    applier.add(0, change);
    applier.commit();
  }

  /**
   * Adds a change. It may run several times, because a commit that conflicts with another one is repeated.
   *
   * @param size approximate bytes that it holds and writes
   */
  void add(long size, Consumer<Keyspace> change) {
    add(size, null, change);
  }

  /**
   * Like the other method, for a change that reads the metadata record of a key. Those of several changes are read
   * together, because each read of a cluster takes a round trip.
   *
   * @param reads the encoded key; null = none
   */
  void add(long size, byte @Nullable [] reads, Consumer<Keyspace> change) {
    if (drops) return;
    changes.add(new Change(reads, change));
    bytes += size;
  }

  boolean isFull() {
    return bytes >= FULL_BYTES || changes.size() >= FULL_CHANGES;
  }

  /**
   * Commits the changes. After a failure all are dropped, and none has taken effect unless they exceed a transaction.
   *
   * @throws nokv.api.NoKVException if the store fails; a change may throw any exception
   */
  void commit() {
    if (changes.isEmpty()) return;
    try {
      runBetweenCommands(this::commitInParts);
    } finally {
      discard();
    }
  }

  /** Commits as many changes together as fit, and one that does not fit by itself in steps. */
  private void commitInParts() {
    try {
      for (int from = 0, to = changes.size(); from < changes.size();) {
        dividing = to < changes.size();
        try {
          commit(changes.subList(from, to), false);
        } catch (TransactionTooLargeException e) {
          if (from == 0 && to > 1 && !dividing) {
            LOG.warn("{} changes exceed max_transaction_size and take effect in parts: clients can see some of them "
                + "without the others", changes.size());
          }
          int fitting = executed < to - from ? executed : executed / 2;
          to = from + Math.max(1, fitting);
          if (fitting > 0) continue;
          dividing = to < changes.size();
          commit(changes.subList(from, to), true);
        }
        from = to;
        to = changes.size();
      }
    } finally {
      dividing = false;
    }
  }

  /** Adds the last change to a part of one command. */
  private void completePart(Transaction part) {
    boolean before = dividing;
    dividing = true;
    try {
      Keyspace plain = context.keyspaces().get();
      plain.useTransaction(part);
      last.accept(plain);
    } finally {
      dividing = before;
    }
  }

  /** Returns true for the last change of a commit after which a part of the changes may still be missing. */
  boolean isDividing() {
    return dividing;
  }

  /** Drops the changes since the last commit. */
  void discard() {
    changes.clear();
    bytes = 0;
  }

  /** See {@link Keyspace#showExpired}. */
  void showExpired() {
    keys.showExpired();
  }

  private void commit(List<Change> together, boolean inSteps) {
    for (int conflicts = 0; !tryCommit(together, inSteps, conflicts);) conflicts++;
  }

  private boolean tryCommit(List<Change> together, boolean inSteps, int conflicts) {
    Transaction transaction = inSteps
        ? new DividedTransaction(keys, this::completePart)
        : store.begin(context.sharedStore() ? TransactionOptions.SERIALIZABLE : TransactionOptions.READ_WRITE);
    boolean committing = false;
    try {
      keys.useTransaction(transaction);
      keys.heap.begin(HeapGuard.share(8));
      if (inSteps) keys.changes.recordWrites(null); // too many for the memory: replicas get a new copy instead
      for (executed = 0; executed < together.size(); executed++) {
        if (executed % PREFETCHED_CHANGES == 0) prefetch(together, executed);
        together.get(executed).action.accept(keys);
      }
      last.accept(keys);
      keys.changes.complete(keys);
      committing = true;
      keys.commit();
    } catch (ConflictException | BusyException e) {
      if (conflicts >= MAX_CONFLICTS || transaction instanceof DividedTransaction steps && steps.isDivided()) throw e;
      pause();
      return false;
    } finally {
      keys.useStore();
      if (!committing) transaction.rollback();
      if (inSteps) keys.changes.outcomeUnknown();
    }
    return true;
  }

  private void prefetch(List<Change> together, int from) {
    var encoded = new ArrayList<byte[]>();
    for (Change each : together.subList(from, Math.min(from + PREFETCHED_CHANGES, together.size()))) {
      if (each.reads != null) encoded.add(each.reads);
    }
    if (encoded.size() > 1) keys.prefetch(encoded);
  }

  /**
   * Commits the changes so far, then those of {@code change} in a write batch: for the deletion of whole databases,
   * which a transaction would execute key by key.
   */
  void commitAlone(Consumer<Keyspace> change) {
    if (drops) return;
    commit();
    runBetweenCommands(() -> write(change.andThen(last)));
  }

  private void write(Consumer<Keyspace> change) {
    var batch = new WriteBatch();
    keys.useBatch(batch);
    try {
      change.accept(keys);
      keys.changes.complete(keys);
    } finally {
      keys.useStore();
    }
    store.write(batch);
    keys.changes.committed();
  }

  private void runBetweenCommands(Runnable task) {
    var done = new CompletableFuture<Boolean>();
    context.server().writes().runBetweenCommands(List.of(), () -> {
      try {
        task.run();
        done.complete(true);
      } catch (RuntimeException | Error e) {
        done.completeExceptionally(e);
      }
    });
    var _ = Stages.await(done);
  }

  private void pause() {
    Stages.await(context.environment().timer().completeAfter(PAUSE));
  }
}
