package nokv.raftstore.store.snapshot;

import com.google.protobuf.InvalidProtocolBufferException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.DiskFullException;
import nokv.api.KeyRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.SnapshotEntries;
import nokv.raftstore.proto.SnapshotEntry;
import nokv.raftstore.proto.SnapshotHeader;
import nokv.raftstore.proto.TermStart;
import nokv.raftstore.store.region.RegionState;
import nokv.raftstore.store.region.RegionTransitions;
import nokv.raftstore.store.region.TermStarts;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.StagedVersions;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;

/*
 * How a snapshot is installed
 *
 * The received chunks are staged while the peer continues unchanged, so a broken stream or a full disk does no harm.
 * When all chunks are durable, the raft node decides if it needs the snapshot.
 *
 * An engine that supports StagedVersions has written the chunks to its own files. It flushes, and replaces the region's
 * keys and state in one atomic change. A crash before that change loses only the transfer.
 *
 * For other engines the chunks are staged in a file, and installation has these steps:
 * - flush the engine, so that the effects of all earlier entries are durable in tables
 * - write the region's state as APPLYING
 * - erase the old contents of the key range
 * - ingest the chunks into the engine, bypassing its log and memtables
 * - write the region's state as NORMAL with the snapshot's applied index, and delete the file
 *
 * After a crash, installation restarts from the beginning if the state is APPLYING. It needs neither memory contents
 * nor the sender, and no reader ever sees a mixture of old and new data.
 *
 * In both ways, the flush protects against replay. The effects of entries are not in the engine's log; after a crash,
 * unflushed entries are applied again. Entries of the region from which this one was once split off would then restore
 * this region's initial state and keys.
 */

/** Installs staged snapshots and erases removed regions. Calls for one region must not overlap. */
public record SnapshotInstaller(Environment environment, StorageEngine engine, String directory) {
  private static final int LOCAL = ColumnFamily.LOCAL.id();
  private static final int LAST_FAMILY = 255;
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  /**
   * The regions whose keys a snapshot contains.
   *
   * @param erasable those whose keys beyond the snapshot belong to no other peer here
   */
  public record Displaced(List<RegionState> tombstones, List<Region> erasable) {}

  /** Returns the file in which a region's snapshot is staged. */
  private SnapshotFile file(long region) {
    return new SnapshotFile(engine.vfs(), directory, region);
  }

  /**
   * Begins to stage a snapshot. Fails with {@link DiskFullException} if it does not fit: staging a part would take the
   * space from the log of all regions of the store.
   */
  public CompletionStage<StagedSnapshot> stage(SnapshotHeader header) {
    return Stages.on(environment.syncs(), () -> engine.vfs().freeBytes(directory)).thenComposeAsync(free -> {
      if (free < header.getBytes()) {
        throw new DiskFullException("a snapshot of " + header.getBytes() + " bytes does not fit on the disk of "
            + directory + ", which has " + free + " bytes left");
      }
      CompletionStage<StagedVersions> begun = engine.stage(header.getBytes());
      if (begun != null) return begun.thenApply(StagedSnapshot.InEngine::new);
      SnapshotFile file = file(header.getRegion().getId());
      file.create();
      return CompletableFuture.completedFuture(new StagedSnapshot.InFile(file, environment.syncs()));
    }, environment.syncs());
  }

  /** Completes an installation from a file after a crash. */
  public CompletionStage<RegionState> resume(RegionState applying) {
    return installFile(file(applying.region().getId()), applying, RegionState.range(applying.region()), _ -> {});
  }

  /**
   * Installs the staged snapshot and completes with the region's durable state.
   *
   * @param before the region on this store so far; if the snapshot's region is smaller because of a split, no other
   *     peer here contains the rest
   */
  public CompletionStage<RegionState> install(StagedSnapshot staged, RegionState snapshot, List<TermStart> termStarts,
      Region before,
      Displaced displaced) {
    Region covered = snapshot.region();
    for (Region old : Stream.concat(Stream.of(before), displaced.erasable.stream()).toList()) {
      if (RegionTransitions.isInside(old, covered.getEndKey())) {
        covered = covered.toBuilder().setEndKey(old.getEndKey()).build();
      }
    }
    KeyRange held = RegionState.range(covered);
    Consumer<EngineBatch> addOthers = batch -> {
      displaced.tombstones.forEach(tombstone -> tombstone.addTo(batch));
      termStarts.forEach(start -> TermStarts.addTo(batch, snapshot.region().getId(), start));
    };
    return switch (staged) {
      case StagedSnapshot.InEngine inEngine ->
        installVersions(inEngine.versions(), snapshot, held, addOthers);
      case StagedSnapshot.InFile inFile -> installFile(inFile.file(), snapshot, held, addOthers);
    };
  }

  private CompletionStage<RegionState> installVersions(StagedVersions versions, RegionState snapshot, KeyRange held,
      Consumer<EngineBatch> addOthers) {
    var ranges = new HashMap<Integer, KeyRange>();
    for (int family = 0; family <= LAST_FAMILY; family++) {
      if (family != LOCAL) ranges.put(family, RegionState.rangeInFamily(held, family));
    }
    var states = addState(new EngineBatch(), snapshot);
    addOthers.accept(states);
    List<EngineBatch.Entry> records = states.entries().stream()
        .sorted(Comparator.comparing(EngineBatch.Entry::key, Arrays::compareUnsigned)).toList();
    return retryWhileFull(() -> versions.install(ranges, records)).whenComplete((installed, error) -> {
      if (error != null) versions.discard();
    }).thenApply(installed -> snapshot);
  }

  private CompletionStage<RegionState> installFile(SnapshotFile file, RegionState snapshot, KeyRange held,
      Consumer<EngineBatch> addOthers) {
    RegionState applying = snapshot.with(RegionState.Status.APPLYING);
    RegionState normal = snapshot.with(RegionState.Status.NORMAL);
    return flush().thenCompose(flushed -> write(() -> {
      var batch = addState(new EngineBatch(), applying);
      addOthers.accept(batch);
      return batch;
    })).thenCompose(begun -> erase(held)).thenCompose(erased -> retryWhileFull(() -> engine.ingest(versions(file))))
        .thenCompose(taken -> save(normal)).thenRunAsync(file::delete, environment.io()).thenApply(done -> normal);
  }

  private static EngineBatch addState(EngineBatch batch, RegionState state) {
    state.addTo(batch);
    return batch;
  }

  /** Flushes the region's state with the effects of all its entries. Takes no space in the log of a full disk. */
  public CompletionStage<Void> flushWith(RegionState state) {
    return retryWhileFull(() -> engine.apply(addState(new EngineBatch(), state))).thenCompose(applied -> flush());
  }

  /** Writes the region's state durably. */
  public CompletionStage<Void> save(RegionState state) {
    return write(() -> addState(new EngineBatch(), state));
  }

  /** Erases all versions in a range of user keys. */
  public CompletionStage<Void> erase(KeyRange range) {
    return CompletableFuture.supplyAsync(() -> IntStream.rangeClosed(0, LAST_FAMILY)
        .filter(family -> family != LOCAL && hasVersions(family, RegionState.rangeInFamily(range, family))).boxed()
        .toList(),
        environment.io()).thenCompose(families -> erase(range, families.iterator()));
  }

  private boolean hasVersions(int family, KeyRange range) {
    try (var versions = engine.versions(family, range, null)) {
      return versions.next();
    }
  }

  private CompletionStage<Void> erase(KeyRange range, Iterator<Integer> families) {
    if (!families.hasNext()) return CompletableFuture.completedFuture(null);
    int family = families.next();
    return retryWhileFull(() -> engine.erase(family, RegionState.rangeInFamily(range, family)))
        .thenCompose(erased -> erase(range, families));
  }

  /** Returns the staged versions in the order received, which is the engine's key order. */
  private static Iterator<EngineBatch.Entry> versions(SnapshotFile file) {
    return new Iterator<>() {
      private long position;
      private Iterator<SnapshotEntry> chunk = Collections.emptyIterator();

      @Override
      public boolean hasNext() {
        while (!chunk.hasNext()) {
          SnapshotFile.Chunk next = file.read(position);
          if (next == null) return false;
          position = next.end();
          chunk = decode(next).getEntriesList().iterator();
        }
        return true;
      }

      @Override
      public EngineBatch.Entry next() {
        if (!hasNext()) throw new NoSuchElementException();
        return StagedSnapshot.decode(chunk.next());
      }
    };
  }

  private static SnapshotEntries decode(SnapshotFile.Chunk chunk) {
    try {
      return SnapshotEntries.parseFrom(chunk.bytes());
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("the chunk before offset " + chunk.end() + " of a snapshot is corrupt", e);
    }
  }

  private CompletionStage<Void> write(Supplier<EngineBatch> batch) {
    return retryWhileFull(() -> engine.writeAsync(batch.get()));
  }

  private CompletionStage<Void> flush() {
    return retryWhileFull(engine::flush);
  }

  private CompletionStage<Void> retryWhileFull(Supplier<CompletionStage<?>> work) {
    var done = new CompletableFuture<Void>();
    attempt(work, done);
    return done;
  }

  private void attempt(Supplier<CompletionStage<?>> work, CompletableFuture<Void> done) {
    work.get().whenComplete((result, error) -> {
      Throwable cause = error == null ? null : Stages.cause(error);
      if (cause == null) {
        done.complete(null);
      } else if (cause instanceof BusyException || cause instanceof DiskFullException) {
        environment.timer().schedule(RETRY_DELAY, () -> environment.io().execute(() -> attempt(work, done)));
      } else {
        done.completeExceptionally(cause);
      }
    });
  }
}
