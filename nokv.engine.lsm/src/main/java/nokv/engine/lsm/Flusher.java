package nokv.engine.lsm;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import nokv.engine.lsm.compaction.CompactionRunner;
import nokv.engine.lsm.compaction.FlushRateEstimator;
import nokv.engine.lsm.compaction.ObsoleteVersionFilter;
import nokv.engine.lsm.compaction.RetentionWatermarks;
import nokv.engine.lsm.compaction.SubcompactionBoundaries;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.ManifestChange;
import nokv.engine.lsm.pacing.DiskPacer;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.MergingIterator;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.spi.Environment;
import nokv.spi.HistogramTimer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/**
 * Writes sealed memtables to tables at level 0. A flush has four steps: <em>prepare</em> takes all sealed memtables;
 * <em>build</em> writes the tables, moves large inline values to the value store, and syncs both; <em>install</em>
 * makes one manifest edit and one new super version; <em>release</em> frees memtables and log segments. Until the edit
 * is durable, a crash recovers everything from the log; after it, from the tables. One flush runs at a time.
 */
final class Flusher {
  private final Environment environment;
  private final EngineOptions options;
  private final VersionSet versions;
  private final ValueSeparation separation;
  private final DiskLedger space;
  private final TableEditor tables;
  private final @Nullable LogRecycler log;
  private final Supplier<RetentionWatermarks> retention;
  private final SubcompactionBoundaries boundaries;
  private final FlushRateEstimator flushRate;
  private final GarbageState garbage;
  private final List<LongConsumer> listeners;
  private final Counter flushes;
  private final Counter bytesWritten;
  private final Timer time;
  /** Not the metric, which engines may share. */
  private final AtomicLong tableBytes = new AtomicLong();
  private volatile boolean hasWaited;

  /**
   * @param log null if the store was opened read-only, so that nothing is flushed
   * @param listeners receive the last sequence that is in tables, after each flush
   */
  Flusher(Environment environment, EngineOptions options, VersionSet versions, ValueStore values, DiskLedger space,
      TableEditor tables, @Nullable LogRecycler log, Supplier<RetentionWatermarks> retention,
      SubcompactionBoundaries boundaries, FlushRateEstimator flushRate, GarbageState garbage,
      List<LongConsumer> listeners) {
    this.environment = environment;
    this.options = options;
    this.versions = versions;
    this.separation = new ValueSeparation(options, values, space);
    this.space = space;
    this.tables = tables;
    this.log = log;
    this.retention = retention;
    this.boundaries = boundaries;
    this.flushRate = flushRate;
    this.garbage = garbage;
    this.listeners = listeners;
    flushes = environment.metrics().counter("flush.count");
    bytesWritten = environment.metrics().counter("flush.bytes");
    time = HistogramTimer.in(environment.metrics(), "flush.time");
  }

  /** The size of all tables that were written so far. */
  long tableBytes() {
    return tableBytes.get();
  }

  /** The next flush, or null if no memtable is sealed. */
  @Nullable
  Runnable next() {
    List<FlushableMemtable> sealed = versions.current().sealed;
    if (log == null || sealed.isEmpty()) return null;
    // On a full disk one at a time: each flush frees log segments, whose space the next one needs.
    List<FlushableMemtable> flushed = !space.isFull() ? sealed : List.of(sealed.getLast());
    return () -> run(flushed, log);
  }

  private void run(List<FlushableMemtable> sealed, LogRecycler log) {
    long start = environment.clock().nanos();
    long sequence = sealed.getFirst().maxSequence();
    long bytes = sealed.stream().mapToLong(FlushableMemtable::bytes).sum();
    DiskLedger.Reservation reservation = reserve(bytes);
    flushRate.begin(bytes);
    boolean done = false;
    try (var edit = tables.begin(DiskPacer.Priority.FLUSH, reservation)) {
      ManifestChange.Flushed flushed = log.flushed(sequence, log.firstNeededAfter(sealed));
      List<TableFile> written = write(sealed, sequence, edit);
      edit.sync(true);
      long maxVersion = sealed.stream().mapToLong(FlushableMemtable::maxVersion).max().orElse(0);
      edit.install(sealed, List.of(), edit.writtenAt(0), List.of(flushed, new ManifestChange.MaxVersion(maxVersion)));
      flushes.inc();
      for (TableFile table : written) {
        bytesWritten.inc(table.meta.bytes());
        tableBytes.addAndGet(table.meta.bytes());
      }
      done = true;
    } finally {
      flushRate.end(done);
    }
    garbage.onFlush();
    time.update(environment.clock().nanos() - start, TimeUnit.NANOSECONDS);
    log.recycle();
    tables.dropUnusedSegments();
    listeners.forEach(listener -> listener.accept(sequence));
  }

  /**
   * A flush that may not fit waits once, for the log and the tables that are about to go. Then it tries: its tables are
   * smaller than the memtables, and nothing else can free their log.
   */
  private DiskLedger.Reservation reserve(long bytes) {
    boolean waits = !hasWaited;
    hasWaited = true;
    var reservation = space.reserve(DiskWriter.FLUSH, waits ? bytes : 0, bytes);
    hasWaited = false;
    return reservation;
  }

  private List<TableFile> write(List<FlushableMemtable> sealed, long sequence, TableEditor.Edit edit) {
    var deletes = new ArrayList<RangeTombstone>();
    for (FlushableMemtable buffer : sealed) deletes.addAll(buffer.rangeTombstones().all());
    var survivors = new ObsoleteVersionFilter(retention.get(),
        CompactionRunner.tombstoneCheck(RangeTombstoneIndex.of(deletes)), (family, key) -> true);
    boolean outOfOrder = sealed.stream().anyMatch(FlushableMemtable::outOfOrder);
    var target = new CompactionRunner.OutputOptions(space.maxFileBytes(), sequence, outOfOrder,
        options.compression(0), boundaries.boundaries(versions.layout()));
    var runner = edit.runner(survivors, deletes, target, separation.forFlush(), bytes -> {});
    var sources = new ArrayList<InternalIterator>();
    for (FlushableMemtable buffer : sealed) sources.add(buffer.iterator());
    try (InternalIterator input = sources.size() == 1 ? sources.getFirst() : new MergingIterator(sources)) {
      return edit.write(runner, input);
    }
  }
}
