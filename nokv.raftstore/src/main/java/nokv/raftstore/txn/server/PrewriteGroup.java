package nokv.raftstore.txn.server;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.proto.PrewriteResult;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.region.RegionException;
import nokv.raftstore.txn.server.Evaluator.Cost;
import nokv.spi.EngineBatch;
import org.jspecify.annotations.Nullable;

/*
 * How the changes of a hot key share a round of raft
 *
 * A command that gets its latches takes along the blind writes, additions and conditional writes that wait only for it
 * (`Latches.takeFollowers`). The group is evaluated in order, each prewrite on top of those before it, and its writes
 * become one proposal. No response leaves before that is applied, because each may depend on the writes before it.
 *
 * Every commit keeps a version of its own. A leader may choose only one version above the timestamps that it has seen:
 * a later timestamp of the oracle must not be below a commit. So a group asks the oracle for one timestamp for each
 * prewrite, after it has published its keys, and commits just above each. A single prewrite asks only if it has to
 * overwrite a version that is above all timestamps that this store has seen.
 */
/** Evaluates the prewrites that hold their latches together. For a single use. */
final class PrewriteGroup {
  private static final int MAX_INLINE_KEYS = 8;

  private final MvccReader reader;
  private final Evaluator evaluator;
  private final LockFreeRegions lockFree;
  private final Region region;
  private final List<PrewriteCommand> commands;
  private final List<RegionOrderedKey> latched = new ArrayList<>();
  private int prewrites;
  private long lowestStart = Long.MAX_VALUE;
  private MemoryLockTable.@Nullable MemoryLock published;
  /** True if the last evaluation has met a version that only a new timestamp can pass. */
  private boolean needsTimestamp;

  /** @param commands at least one, in their order */
  PrewriteGroup(MvccReader reader, Evaluator evaluator, LockFreeRegions lockFree, Region region,
      List<PrewriteCommand> commands) {
    this.reader = reader;
    this.evaluator = evaluator;
    this.lockFree = lockFree;
    this.region = region;
    this.commands = commands;
    for (PrewriteCommand command : commands) {
      latched.addAll(command.latched);
      for (PrewriteCommand.Part part : command.parts) {
        prewrites++;
        lowestStart = Math.min(lowestStart, part.prewrite().getStartVersion());
        reader.maxReadTimestamp().raise(part.prewrite().getStartVersion());
      }
    }
  }

  /** Sets the results of the commands, and completes with their writes. Call {@link #unpublish} after any outcome. */
  CompletionStage<List<EngineBatch.Entry>> evaluate() {
    MaxReadTimestamp timestamps = reader.maxReadTimestamp();
    PrewriteCommand first = commands.getFirst();
    if (first.leaderChoosesVersion()) {
      published = reader.memoryLocks().publish(writtenKeys(), first.deleted, timestamps.greatest() + 1);
    }
    if (prewrites > 1) return newVersions().thenCompose(this::evaluateAt);
    return evaluateAt(null).thenCompose(writes -> !needsTimestamp
        ? CompletableFuture.completedFuture(writes)
        : timestamps.next().thenAccept(timestamps::raise).thenCompose(_ -> evaluateAt(null)));
  }

  private List<RegionOrderedKey> writtenKeys() {
    if (prewrites == 1) return commands.getFirst().written;
    var keys = new LinkedHashSet<RegionOrderedKey>();
    for (PrewriteCommand command : commands) keys.addAll(command.written);
    return List.copyOf(keys);
  }

  /** Lets the readers of the keys go on. Call it when the writes are applied or abandoned. */
  void unpublish() {
    if (published != null) reader.memoryLocks().remove(published);
  }

  /** Completes with ascending versions above every read that has not found the published keys. */
  private CompletionStage<long[]> newVersions() {
    MaxReadTimestamp timestamps = reader.maxReadTimestamp();
    long floor = timestamps.greatest();
    return timestamps.next(prewrites).thenApply(fresh -> {
      timestamps.raise(fresh[fresh.length - 1]);
      var versions = new long[fresh.length];
      for (int i = 0; i < fresh.length; i++) versions[i] = Math.max(fresh[i], i == 0 ? floor : versions[i - 1]) + 1;
      return versions;
    });
  }

  /** @param versions one for each prewrite; null = the only one chooses its own */
  private CompletionStage<List<EngineBatch.Entry>> evaluateAt(long @Nullable [] versions) {
    PrewriteCommand first = commands.getFirst();
    boolean brief = latched.size() <= MAX_INLINE_KEYS && !first.validatesRanges();
    Cost cost = !first.deleted.isEmpty() || first.isLarge() ? Cost.LONG : brief ? Cost.BRIEF : Cost.BOUNDED;
    boolean unlocked = lockFree.hasNoLockOrOutcome(region.getId(), lowestStart, latched.size());
    MvccRecords records = reader.records();
    Runnable prefetch = () -> {
      if (!unlocked) records.prefetchLocks(latched);
    };
    Predicate<List<RegionOrderedKey>> haveNoLocks = keys -> unlocked
        || records.areManyWithoutLockRecords(keys, RegionOrderedKey::key);
    return evaluator.run(cost, prefetch, () -> run(versions, haveNoLocks));
  }

  /** Safe to repeat. */
  private List<EngineBatch.Entry> run(long @Nullable [] versions, Predicate<List<RegionOrderedKey>> haveNoLocks) {
    var known = new GroupVersions(reader.records());
    var writes = new ArrayList<EngineBatch.Entry>();
    int index = 0;
    for (PrewriteCommand command : commands) {
      var results = new ArrayList<PrewriteResult>(command.parts.size());
      command.results = results;
      try {
        for (PrewriteCommand.Part part : command.parts) {
          var action = new PrewriteAction(reader, known, part, command.context.getAgain(), region, published,
              versions == null ? 0 : versions[index++]);
          results.add(action.run(haveNoLocks.test(part.keys())));
          needsTimestamp = action.needsTimestamp();
          writes.addAll(action.writes());
          if (versions != null) action.writes().forEach(known::add);
          if (results.getLast().getCommitVersion() == 0) break;
        }
      } catch (RegionException e) {
        command.refusal = e;
      }
    }
    return writes;
  }
}
