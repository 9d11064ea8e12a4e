package nokv.engine.lsm;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.Snapshot;
import com.codahale.metrics.Timer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import nokv.engine.lsm.compaction.CompactionQueue;
import nokv.engine.lsm.hotkeys.HotKeyTracker;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.read.FlushableMemtable;
import nokv.engine.lsm.read.PointReader;
import nokv.engine.lsm.read.RowCache;
import nokv.engine.lsm.read.SuperVersion;
import nokv.engine.lsm.read.ValueCache;
import nokv.engine.lsm.read.VersionSet;
import nokv.engine.lsm.space.DiskLedger;
import nokv.engine.lsm.space.DiskWriter;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.Fetcher;
import nokv.engine.lsm.wal.CommitQueue;
import nokv.engine.lsm.wal.Wal;
import nokv.spi.CumulativeGauge;
import nokv.spi.EngineLog;
import nokv.spi.OwnMetrics;
import nokv.spi.ValueStore;

/**
 * Publishes the engine's gauges while it is open, and builds the statistics tree: the same names, plus counters and
 * values that are not single numbers.
 */
final class EngineStats implements AutoCloseable {
  private static final List<String> GROUPS = List.of("flush", "compaction", "value_log", "wal", "write", "cache", "lsm",
      "hot_keys", "recovery");

  private final MetricRegistry metrics;
  private final OwnMetrics gauges;
  /** By group: figures that are not in the registry. */
  private final Map<String, Supplier<Map<String, ?>>> further = new HashMap<>();

  EngineStats(MetricRegistry metrics) {
    this.metrics = metrics;
    gauges = new OwnMetrics(metrics);
  }

  /**
   * @param measureDisk measures the disk in the background. An idle store has no timer, so reading the statistics
   * triggers it
   */
  void addWrites(Manifest manifest, MemtableWriter memtableWriter, HotKeyTracker hotKeys, DiskLedger space,
      Runnable measureDisk) {
    further.put("flush", () -> Map.of("flushed_sequence", manifest.flushedSequence()));
    further.put("write", () -> {
      var figures = new HashMap<String, Object>();
      figures.put("visible_sequence", memtableWriter.visible());
      figures.put("max_version", memtableWriter.maxVersion());
      figures.put("admitted", space.admittedWriters().stream().map(DiskWriter::toString).toList());
      // The node's health shows what has this name.
      if (space.warning() instanceof String warning) figures.put("warning", warning);
      return figures;
    });
    gauges.gauge("write.disk_full", () -> space.isFull() ? 1 : 0);
    gauges.gauge("write.available_bytes", () -> {
      measureDisk.run();
      return space.availableBytes();
    });
    further.put("hot_keys", hotKeys::stats);
  }

  /** Not called for a store that was opened read-only, which has no log. */
  void addLog(Wal wal, EngineLog replicatorLog, CommitQueue commitQueue) {
    gauges.gauge("wal.segments", () -> wal.segments().size());
    gauges.gauge("wal.bytes_held", wal::bytes);
    gauges.gauge("wal.replicator_pinned_bytes", replicatorLog::pinnedBytes);
    gauges.gauge("write.queued_bytes", commitQueue::queuedBytes);
  }

  void addCaches(BlockCache cache, RowCache rowCache, ValueCache valueCache, PointReader reader) {
    gauges.gauge("cache.bytes", cache::bytes);
    gauges.gauge("cache.limit_bytes", cache::limitBytes);
    gauges.gauge("cache.hits", (CumulativeGauge<Long>) cache::hits);
    gauges.gauge("cache.misses", (CumulativeGauge<Long>) cache::misses);
    gauges.gauge("cache.evictions", (CumulativeGauge<Long>) cache::evictions);
    gauges.gauge("cache.index_bytes", cache::indexBytes);
    gauges.gauge("cache.index_misses", (CumulativeGauge<Long>) cache::indexMisses);
    gauges.gauge("cache.lookups", (CumulativeGauge<Long>) () -> reader.lookups() + rowCache.hits());
    gauges.gauge("cache.lookup_reads", (CumulativeGauge<Long>) cache::lookupReads);
    gauges.gauge("cache.row_bytes", rowCache::bytes);
    gauges.gauge("cache.row_hits", (CumulativeGauge<Long>) rowCache::hits);
    gauges.gauge("cache.value_bytes", valueCache::bytes);
    gauges.gauge("cache.value_hits", (CumulativeGauge<Long>) valueCache::hits);
  }

  void addFetches(Fetcher fetcher) {
    gauges.gauge("cache.fetches", (CumulativeGauge<Long>) fetcher::started);
    gauges.gauge("cache.fetch_millis", (CumulativeGauge<Long>) fetcher::millis);
    gauges.gauge("cache.pending_fetches", fetcher::pending);
    gauges.gauge("cache.running_fetch_millis", fetcher::longestRunningMillis);
  }

  void addValues(ValueStore values, GarbageState garbage) {
    LongSupplier bytes = () -> values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum();
    // Value bytes that are referenced and not shadowed by newer versions.
    LongSupplier live = () -> Math.max(0, values.segments().stream()
        .mapToLong(segment -> segment.bytes() - segment.discardedBytes()).sum() - garbage.valueBytes());
    gauges.gauge("value_log.segments", () -> values.segments().size());
    gauges.gauge("value_log.bytes", bytes::getAsLong);
    gauges.gauge("value_log.live_bytes", live::getAsLong);
    gauges.gauge("value_log.discarded_bytes", () -> bytes.getAsLong() - live.getAsLong());
    gauges.gauge("value_log.space_amplification", () -> {
      long now = live.getAsLong();
      return now == 0 ? 0.0 : (double) bytes.getAsLong() / now;
    });
  }

  void addTree(VersionSet versions, CompactionQueue compactions, StoreState state) {
    further.put("lsm", () -> Map.of("levels", levels(versions.layout())));
    gauges.gauge("compaction.running", compactions::runningCount);
    gauges.gauge("lsm.read_only", () -> state.failure() != null);
    gauges.gauge("lsm.memtable_bytes", () -> sumMemtables(versions.current(), FlushableMemtable::bytes));
    gauges.gauge("lsm.memtable_entries", () -> sumMemtables(versions.current(), FlushableMemtable::entries));
    gauges.gauge("lsm.sealed_memtables", () -> versions.current().sealed.size());
    gauges.gauge("lsm.tables", () -> versions.current().levels.all().size());
    gauges.gauge("lsm.table_bytes", () -> sumTables(versions.current(), table -> table.meta.bytes()));
    gauges.gauge("lsm.table_memory_bytes", () -> sumTables(versions.current(), TableFile::pinnedBytes));
    gauges.gauge("lsm.index_bytes", () -> sumTables(versions.current(), TableFile::indexBytes));
    gauges.gauge("lsm.level0_tables", () -> versions.layout().level(0).size());
    gauges.gauge("lsm.level0_bytes", () -> versions.layout().bytes(0));
    gauges.gauge("lsm.level0_flushes", () -> versions.layout().level0Runs());
    for (int i = 0; i < LevelLayout.LEVELS; i++) {
      int level = i;
      String label = Integer.toString(level);
      gauges.gauge("lsm.level_tables", () -> versions.layout().level(level).size(), "level", label);
      gauges.gauge("lsm.level_bytes", () -> versions.layout().bytes(level), "level", label);
    }
  }

  private static long sumMemtables(SuperVersion superVersion, ToLongFunction<FlushableMemtable> figure) {
    return Stream.concat(Stream.of(superVersion.active), superVersion.sealed.stream()).mapToLong(figure).sum();
  }

  private static long sumTables(SuperVersion superVersion, ToLongFunction<TableFile> figure) {
    return superVersion.levels.all().stream().mapToLong(figure).sum();
  }

  Map<String, Object> tree() {
    var groups = new LinkedHashMap<String, Object>();
    for (String group : GROUPS) {
      Map<String, Object> figures = counters(group);
      figures.putAll(gauges.stats(group));
      figures.putAll(further.getOrDefault(group, Map::of).get());
      groups.put(group, figures);
    }
    return groups;
  }

  /** Counters of the engine's parts since the registry was created. */
  private Map<String, Object> counters(String group) {
    var figures = new TreeMap<String, Object>();
    for (Map.Entry<String, Metric> entry : metrics.getMetrics().entrySet()) {
      if (!entry.getKey().startsWith(group + ".")) continue;
      String name = entry.getKey().substring(group.length() + 1);
      switch (entry.getValue()) {
        case Timer timer -> {
          figures.put(name + "_count", timer.getCount());
          Snapshot times = timer.getSnapshot();
          figures.put(name + "_mean_micros", TimeUnit.NANOSECONDS.toMicros((long) times.getMean()));
          figures.put(name + "_p99_micros", TimeUnit.NANOSECONDS.toMicros((long) times.get99thPercentile()));
        }
        case Histogram histogram -> figures.put(name + "_mean", histogram.getSnapshot().getMean());
        case Counting counting -> figures.put(name, counting.getCount());
        default -> { /* a gauge, possibly of another engine with the same registry */ }
      }
    }
    return figures;
  }

  /** Totals for each level. */
  private static List<Map<String, Object>> levels(LevelLayout shape) {
    var levels = new ArrayList<Map<String, Object>>();
    for (int level = 0; level < LevelLayout.LEVELS; level++) {
      var figures = new LinkedHashMap<String, Object>();
      List<TableMeta> tables = shape.level(level);
      figures.put("level", level);
      figures.put("tables", tables.size());
      figures.put("bytes", shape.bytes(level));
      figures.put("entries", tables.stream().mapToLong(TableMeta::entries).sum());
      figures.put("value_bytes", tables.stream().flatMap(table -> table.valueReferences().stream())
          .mapToLong(value -> value.bytes()).sum());
      levels.add(figures);
    }
    return levels;
  }

  @Override
  public void close() {
    gauges.close();
  }
}
