package nokv.engine.lsm;

import static nokv.spi.Option.Type.BOOLEAN;
import static nokv.spi.Option.Type.DURATION;
import static nokv.spi.Option.Type.INTEGER;
import static nokv.spi.Option.Type.LIST;
import static nokv.spi.Option.Type.SIZE;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongSupplier;
import nokv.api.ConfigException;
import nokv.engine.lsm.compaction.LevelSizes;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.memtable.Memtable;
import nokv.engine.lsm.table.Compression;
import nokv.engine.lsm.wal.SyncPolicy;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Vfs;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The engine's validated options.
 *
 * @param memtable the memtable's index structure
 * @param memtableBytes size at which a memtable is sealed
 * @param memtables number of memtables, including the active one, above which writers are throttled
 * @param fixedMemtables true if the memtables keep their size when other parts need memory
 * @param fixedCache the same for the block cache
 * @param boundedCache true if the caches must not borrow spare heap: an option limits them, or the budget is less than
 *     the heap, as on a machine that cannot hold a full one
 * @param queueBytes limit for asynchronous commits in the queue
 */
record EngineOptions(int backgroundThreads, SyncPolicy sync, Duration syncInterval, Memtable.Structure memtable,
    long memtableBytes, int memtables, boolean fixedMemtables, long cacheBytes, boolean fixedCache,
    boolean boundedCache, LevelSizes levels, int level0Slowdown,
    long walSegmentBytes, long manifestBytes, long queueBytes, long reserveBytes, long compactionRate,
    long keyWriteLimit, boolean verifyTables, boolean moved, List<Compression> compressions) {

  private static final Logger LOG = LoggerFactory.getLogger("nokv.engine");
  private static final long USUAL_BUDGET_BYTES = 512L << 20;
  /** Heap that the block cache leaves to requests, compactions and the collector. */
  private static final long MIN_FREE_HEAP_BYTES = 80L << 20;
  private static final long MAX_QUEUE_BYTES = 64L << 20;
  private static final long MIN_MEMTABLE_BYTES = 64 << 10;

  static final List<Option> DECLARED = List.of(
      Option.of("memory_budget", SIZE, "", "Bytes that all caches, buffers and memtables of a node may use together. "
          + "A server needs no budget: by default its caches take the heap that requests do not need. Embedded "
          + "stores share a default budget: a quarter of the JVM's maximum heap, at least 512MiB or all of a smaller "
          + "heap. Commands on a stopped node take 48MiB. Set it to limit a server, or to give an embedded store more. "
          + "A budget that does not fit the process is lowered, with a warning."),
      Option.of("background_threads", INTEGER, "2", "Threads for flushes, compactions and value collection. Raise "
          + "it with the number of cores if compaction lags.").within("1", "1000000"),
      Option.oneOf("sync", "always", "When a write is acknowledged: always = after it is safe from power loss; "
          + "interval = power loss may lose the last sync_interval; none = power loss may lose whatever the operating "
          + "system has not written yet. The surviving writes are always a prefix of all writes.", "always",
          "interval", "none"),
      Option.of("sync_interval", DURATION, "100ms", "Longest time between two syncs of the log with sync = interval."),
      Option.oneOf("memtable", "art", "Index structure of a memtable: art = adaptive radix tree, faster to write and "
          + "to read; skiplist = less memory if keys are long and have few common prefixes.", "art", "skiplist"),
      // 8 GiB is half of the address range of memtable references.
      Option.of("memtable_size", SIZE, "", "Bytes a memtable may hold before it is sealed and flushed. Default: an "
          + "eighth of memory_budget, at most 64MiB. Larger: fewer, bigger flushes and less write amplification, but "
          + "more memory and a longer recovery.").within("64KiB", "8GiB"),
      Option.of("memtables", INTEGER, "3", "Number of memtables, including the active one, above which writers are "
          + "throttled in proportion.").within("2", "1000000"),
      Option.of("block_cache_size", SIZE, "", "Bytes for cached table data: blocks, their indexes and filters and, in "
          + "up to half of the cache if keys are read one by one, copies of recently read entries. Default: a quarter "
          + "of memory_budget, or half of what the memtables leave of it if that is more; in a server without a "
          + "budget, the spare heap."),
      Option.of("level0_compaction_trigger", INTEGER, "4", "Flushes at level 0 that start a compaction; twice as many "
          + "if the lower levels hold more data than level 0. Lower: faster reads, more write amplification.")
          .within("1", "1000000"),
      Option.of("level0_slowdown_trigger", INTEGER, "20", "Flushes at level 0 above which writers are throttled in "
          + "proportion. Must be more than twice `level0_compaction_trigger`.").within("3", "1000000"),
      Option.of("level_size", SIZE, "256MiB", "Approximate target size of the first level below level 0. The last "
          + "level holds most of the data, and each level above it a tenth of the next; tables of level 0 go straight "
          + "to the first level whose share is large enough."),
      Option.of("table_size", SIZE, "64MiB", "Approximate size of a table below level 0."),
      Option.of("wal_segment_size", SIZE, "16MiB", "Size of a segment of the write-ahead log. A new segment costs two "
          + "syncs with sync = always and none otherwise. Up to 64 MiB of old segments are kept for reuse."),
      Option.of("compression", LIST, "[]", "Compression of table blocks: none, lz4 or zstd for each level from 0 on; "
          + "the last value applies to all deeper levels, as in [none, none, lz4]. Default: none. lz4 nearly halves "
          + "tables of values that are half repetitive, and adds some 0.8 us to each block read from the file; zstd is "
          + "slightly smaller and costs four times as much. Values in the value log are not compressed. Takes effect "
          + "as tables are rewritten."),
      Option.of("reserve_size", SIZE, "64MiB", "Maximum size of the ballast file RESERVE. The file takes 1/64 of the "
          + "store's size if that is less; on a disk with little space left, 1/16 of what the store uses and could "
          + "use. New data are refused when the free space falls to twice the size of the file. The rest goes to "
          + "deletes, flushes and compactions, so that they can free space and other writes resume. 0 = no reserve."),
      Option.of("compaction_rate", SIZE, "0", "Bytes per second that all compactions may write together, such as "
          + "50MiB, to leave disk bandwidth for reads and the log. 0 = no limit. Ignored while writers are stalled on "
          + "compaction. Never applies to flushes."),
      Option.of("key_write_limit", INTEGER, "0",
          "Approximate number of writes per second allowed for one key. Further "
              + "writes of the key fail as busy and can be retried, so that one key cannot monopolize the log. 0 = no "
              + "limit. No effect in a cluster.")
          .within("0", ""),
      Option.of("verify_tables", BOOLEAN, "true", "Whether each new table is read back from its file and verified, "
          + "entry by entry, before it replaces its inputs, so that a memory or disk fault is detected while the "
          + "originals still exist. Costs about a twentieth of the processor time of a bulk load."),
      Option.of("moved", BOOLEAN, "false", "Whether a copied directory has the last state of the store. Otherwise it "
          + "may have an earlier one, so its feeds end. Set it only for the first start after a move to another disk."),
      Option.of("manifest_size", SIZE, "4MiB", "Size at which the manifest is rewritten."));

  /** @param budget memory budget of the whole node; 0 = no memory is claimed */
  static EngineOptions of(Options options, long budget) {
    return of(options, budget, Runtime.getRuntime().maxMemory());
  }

  static EngineOptions of(Options options, long budget, long heapBytes) {
    long memtable = options.has("memtable_size") ? options.size("memtable_size") : defaultMemtableBytes(budget);
    int memtables = (int) options.integer("memtables");
    long cache = options.has("block_cache_size")
        ? options.size("block_cache_size")
        : defaultCacheBytes(budget, memtableBudget(memtable, memtables));
    // Sizes that were chosen for a greater budget than the process can have give way to the defaults.
    long wanted = options.has("memory_budget") ? options.size("memory_budget") : USUAL_BUDGET_BYTES;
    boolean lowered = budget > 0 && budget < wanted && memtableBudget(memtable, memtables) + cache > budget / 8 * 7
        && (options.has("memtable_size") || options.has("block_cache_size"));
    if (lowered) {
      memtable = Math.min(memtable, defaultMemtableBytes(budget));
      cache = Math.min(cache, budget / 4);
      LOG.warn("engine.memtable_size is lowered to {} KiB and engine.block_cache_size to {} KiB, to fit a memory "
          + "budget of {} MiB; lower the options, or give the process more memory", memtable >> 10, cache >> 10,
          budget >> 20);
    }
    long maxCache = Math.clamp(heapBytes - MIN_FREE_HEAP_BYTES, heapBytes / 4, heapBytes / 8 * 7);
    if (budget > 0 && cache > maxCache) {
      LOG.warn("the block cache of {} MiB is lowered to {} MiB, to fit a heap of {} MiB; lower engine.{}, or raise "
          + "-Xmx", cache >> 20, maxCache >> 20, heapBytes >> 20,
          options.has("block_cache_size") ? "block_cache_size" : "memory_budget");
      cache = maxCache;
    }
    var levels = new LevelSizes((int) options.integer("level0_compaction_trigger"), options.size("level_size"),
        options.size("table_size"));
    long slowdown = options.integer("level0_slowdown_trigger");
    if (slowdown <= 2L * levels.level0Trigger()) {
      throw new ConfigException("engine.level0_slowdown_trigger is " + slowdown
          + ", expected more than twice engine.level0_compaction_trigger (" + levels.level0Trigger() + ")");
    }
    return new EngineOptions((int) options.integer("background_threads"),
        SyncPolicy.valueOf(options.text("sync").toUpperCase(Locale.ROOT)), options.duration("sync_interval"),
        Memtable.Structure.valueOf(options.text("memtable").toUpperCase(Locale.ROOT)), memtable, memtables,
        options.has("memtable_size") && !lowered, cache, options.has("block_cache_size") && !lowered,
        options.has("block_cache_size") || options.has("memory_budget") || budget < heapBytes, levels, (int) slowdown,
        options.size("wal_segment_size"), options.size("manifest_size"),
        Math.min(MAX_QUEUE_BYTES, budget / 16), options.size("reserve_size"), options.size("compaction_rate"),
        options.integer("key_write_limit"), options.bool("verify_tables"), options.bool("moved"),
        compressions(options));
  }

  private static long defaultMemtableBytes(long budget) {
    return Math.clamp(budget / 8, MIN_MEMTABLE_BYTES, 64L << 20);
  }

  /** The memtables' share grows with the budget up to a limit. Half of what they leave beyond it goes to the cache. */
  private static long defaultCacheBytes(long budget, long memtableBudget) {
    return Math.max(budget / 4, (budget - memtableBudget) / 2);
  }

  /** Memory that the engine claims even if other parts need it. */
  long minMemoryBytes() {
    return memtableBudget() / (fixedMemtables ? 1 : 2) + cacheBytes / (fixedCache ? 1 : 2) + queueBytes;
  }

  /** Number of parallel compactions and collections. With two threads or more, one is reserved for flushes. */
  int parallelJobs() {
    return Math.max(1, backgroundThreads - 1);
  }

  /** The compression for tables of a level. */
  Compression compression(int level) {
    return compressions.isEmpty() ? Compression.NONE : compressions.get(Math.min(level, compressions.size() - 1));
  }

  /** Returns an export with the size and compression of the last level's tables. */
  ExportedTables exportedTables(Vfs vfs, String directory, LongSupplier numbers) {
    return new ExportedTables(vfs, directory, levels.tableBytes(), compression(LevelLayout.LAST_LEVEL), numbers);
  }

  private static List<Compression> compressions(Options options) {
    var compressions = new ArrayList<Compression>();
    for (Object name : options.list("compression")) {
      try {
        compressions.add(Compression.valueOf(String.valueOf(name).toUpperCase(Locale.ROOT)));
      } catch (IllegalArgumentException e) {
        throw new ConfigException("engine.compression has \"" + name + "\", expected none, lz4 or zstd");
      }
    }
    return List.copyOf(compressions);
  }

  /** Memory for all memtables that may exist before writers block; see {@link MemtableWriter#makeRoom}. */
  long memtableBudget() {
    return memtableBudget(memtableBytes, memtables);
  }

  private static long memtableBudget(long bytes, int memtables) {
    return bytes * (memtables + 2);
  }
}
