package nokv.engine.lsm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;
import nokv.api.ConfigException;
import nokv.api.NoKVException;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.engine.lsm.level.TableFileManager;
import nokv.engine.lsm.manifest.Manifest;
import nokv.engine.lsm.manifest.ManifestChange.AddTable;
import nokv.engine.lsm.manifest.SyncWatermark;
import nokv.engine.lsm.manifest.TableMeta;
import nokv.engine.lsm.read.BatchRangeDeletes;
import nokv.engine.lsm.repair.StoreRepair;
import nokv.engine.lsm.repair.ValueSampler;
import nokv.engine.lsm.table.BlockCache;
import nokv.engine.lsm.table.InternalIterator;
import nokv.engine.lsm.table.TableReader;
import nokv.engine.lsm.table.ValueHeader;
import nokv.engine.lsm.wal.BatchRecord;
import nokv.engine.lsm.wal.Wal;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.plugins.NodeDirectory;
import nokv.runtime.plugins.PluginGuard;
import nokv.runtime.plugins.ValueOwnership;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;

/** Operator commands for the directory of a stopped node. All but {@code repair} are read-only. */
final class EngineCommands {
  private static final Option CONFIRM = Option.of("confirm-value-store", Option.Type.BOOLEAN, "false",
      "Confirms that the selected value store has written the directory, although it does not recognize the values.");
  static final List<Command> ALL = List.of(
      Command.readOnly("manifest", "Prints the manifest: every table by level, the first log segment needed, and the "
          + "names of stored metadata.", EngineCommands::manifest).onStoppedNode(),
      Command.readOnly("vlog", "Lists the segments of the value log with their total and garbage bytes.",
          EngineCommands::valueSegments).onStoppedNode(),
      Command.readOnly("check", "Reads every byte and verifies every checksum: manifest, tables, log and value log.",
          EngineCommands::check).onStoppedNode(),
      new Command("repair", "Repairs a damaged directory so that it opens with all intact data: rebuilds a lost "
          + "manifest from tables and log, and moves unreadable parts to lost/.",
          false, List.of(CONFIRM), EngineCommands::repair).onStoppedNode());

  private EngineCommands() {}

  /** Opens the node's file system, and fails if another process has the directory open. */
  private static Map<String, Object> withStoppedNode(Command.Context context,
      BiFunction<Node, StoreDirectory, Map<String, Object>> action) {
    return withStoppedNode(context, true, action);
  }

  /** @param whole true if the directory must have a manifest */
  private static Map<String, Object> withStoppedNode(Command.Context context, boolean whole,
      BiFunction<Node, StoreDirectory, Map<String, Object>> action) {
    try (Node node = Node.assemble(context.node(), context.environment(), context.plugins())) {
      var directory = new StoreDirectory(node.vfs(), context.node().directory());
      if (whole) UnfinishedMark.requireNone(directory.vfs(), directory.path());
      else UnfinishedMark.requireNoOther(directory.vfs(), directory.path(), UnfinishedMark.Operation.REPAIR);
      new PluginGuard(directoryOf(node)).requireRecorded();
      if (!(whole ? directory.holdsStore() : directory.holdsStoreRemains())) {
        throw new ConfigException(directory.path() + " holds no NoKV store");
      }
      AutoCloseable lock = directory.lock(context.node().readOnly());
      try {
        return action.apply(node, directory);
      } finally {
        release(lock);
      }
    }
  }

  private static void release(AutoCloseable lock) {
    try {
      lock.close();
    } catch (Exception e) {
      throw new NoKVException("releasing the directory lock: " + e.getMessage(), e);
    }
  }

  private static Map<String, Object> manifest(Command.Context context) {
    return withStoppedNode(context, (_, directory) -> {
      try (Manifest manifest = Manifest.read(directory.vfs(), directory.path(), Long.MAX_VALUE)) {
        return describe(manifest);
      }
    });
  }

  static Map<String, Object> describe(Manifest manifest) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("manifest", Manifest.fileName(manifest.number()));
    result.put("flushed_sequence", manifest.flushedSequence());
    result.put("log_segment", manifest.walSegment());
    result.put("max_version", manifest.maxVersion());
    result.put("metadata", List.copyOf(manifest.metadataNames()));
    var tables = new ArrayList<Map<String, Object>>();
    for (AddTable add : manifest.tables()) tables.add(describe(add));
    result.put("tables", tables);
    return result;
  }

  private static Map<String, Object> describe(AddTable add) {
    TableMeta table = add.table();
    var row = new LinkedHashMap<String, Object>();
    row.put("level", add.level());
    row.put("file", table.fileName());
    row.put("bytes", table.bytes());
    row.put("entries", table.entries());
    row.put("deletes", table.deletes());
    row.put("range_deletes", table.rangeTombstones());
    row.put("start", table.span().start().toString());
    row.put("end", table.span().end().toString());
    row.put("max_sequence", table.maxSequence());
    row.put("max_version", table.maxVersion());
    row.put("value_bytes", table.valueReferences().stream().mapToLong(value -> value.bytes()).sum());
    return row;
  }

  private static Map<String, Object> valueSegments(Command.Context context) {
    try (Node node = Node.assemble(context.node(), context.environment(), context.plugins())) {
      return describe(node.values().segments());
    }
  }

  private static Map<String, Object> describe(List<ValueStore.Segment> segments) {
    var rows = new ArrayList<Map<String, Object>>();
    for (ValueStore.Segment segment : segments) {
      var row = new LinkedHashMap<String, Object>();
      row.put("bucket", segment.bucket());
      row.put("segment", segment.segment());
      row.put("bytes", segment.bytes());
      row.put("discarded_bytes", segment.discardedBytes());
      row.put("sealed", segment.sealed());
      rows.add(row);
    }
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("bytes", segments.stream().mapToLong(ValueStore.Segment::bytes).sum());
    result.put("discarded_bytes", segments.stream().mapToLong(ValueStore.Segment::discardedBytes).sum());
    result.put("segments", rows);
    return result;
  }

  private static Map<String, Object> repair(Command.Context context) {
    var provider = context.plugins().get(ValueStoreProvider.class, context.node().plugins().valueStore());
    return withStoppedNode(context, false, (node, directory) -> {
      directory.requireRecognized();
      new ValueOwnership(directoryOf(node), ValueSampler.sample(directory))
          .requireForRepair(context.arguments().bool(CONFIRM.name()), directory.hasUnknownFiles());
      return StoreRepair.run(directory, provider, files -> valueSegments(context, files), context.progress());
    });
  }

  private static NodeDirectory directoryOf(Node node) {
    return new NodeDirectory(node.config(), node.environment(), node.plugins(), node.vfs());
  }

  private static ValueStore valueSegments(Command.Context context, StoreDirectory directory) {
    var provider = context.plugins().get(ValueStoreProvider.class, context.node().plugins().valueStore());
    return provider.open(context.environment(), context.node().options(provider), directory.vfs(),
        directory.path(), true);
  }

  private static Map<String, Object> check(Command.Context context) {
    var result = withStoppedNode(context, (node, directory) -> {
      directory.requireRecognized();
      var ownership = new ValueOwnership(directoryOf(node), ValueSampler.sample(directory));
      ownership.requireNoOtherStore();
      try (ValueStore values = valueSegments(context, directory)) {
        Map<String, Object> report = new IntegrityCheck(directory, values, context.progress()).run();
        if (ownership.warning() instanceof String warning) report.put("warning", warning);
        return report;
      }
    });
    if (Boolean.TRUE.equals(result.get("ok"))) result.putAll(ReplicatorCatchUp.replayStats(context));
    return result;
  }

  /** One run of {@code check}, which continues after each problem. Damaged values without references are harmless. */
  static final class IntegrityCheck {
    private final StoreDirectory directory;
    private final ValueStore values;
    private final Command.Progress progress;
    private final List<String> problems = new ArrayList<>();
    private final List<String> harmless = new ArrayList<>();
    private long tables;
    private long tableBytes;
    private long records;

    IntegrityCheck(StoreDirectory directory, ValueStore values, Command.Progress progress) {
      this.directory = directory;
      this.values = values;
      this.progress = progress;
    }

    Map<String, Object> run() {
      collectProblem(() -> {
        try (Manifest manifest = Manifest.read(directory.vfs(), directory.path(), Long.MAX_VALUE)) {
          long total = manifest.tables().stream().mapToLong(add -> add.table().bytes()).sum()
              + values.segments().stream().mapToLong(ValueStore.Segment::bytes).sum();
          for (AddTable add : manifest.tables()) {
            collectProblem(() -> checkTable(add.table()));
            progress.report(tableBytes, total);
          }
          collectProblem(() -> checkLog(manifest));
        }
      });
      for (String mark : List.of(SyncWatermark.OF_LOG, SyncWatermark.OF_MANIFEST)) {
        if (SyncWatermark.isDamaged(directory.vfs(), directory.path(), mark)) {
          problems.add(directory.path() + "/" + mark + " is damaged. It holds no data; `repair` or the next opening "
              + "rewrites it");
        }
      }
      // All referenced values have been verified by now.
      collectProblem(() -> (problems.isEmpty() ? harmless : problems).addAll(values.check()));
      var result = new LinkedHashMap<String, Object>();
      result.put("ok", problems.isEmpty());
      result.put("tables", tables);
      result.put("table_bytes", tableBytes);
      result.put("log_records", records);
      result.put("value_segments", values.segments().size());
      result.put("problems", problems);
      if (!harmless.isEmpty()) result.put("harmless", harmless);
      return result;
    }

    private void collectProblem(Runnable part) {
      try {
        part.run();
      } catch (NoKVException e) {
        problems.add(e.getMessage());
      }
    }

    private void checkTable(TableMeta meta) {
      String path = directory.tablePath(meta.fileName());
      try (TableReader table = TableReader.open(directory.vfs().open(path, Vfs.Mode.READ), new BlockCache(0))) {
        table.verify();
        if (!TableFileManager.matches(meta, table))
          problems.add(path + " is not the table that the manifest describes");
        if (!meta.valueReferences().isEmpty()) checkValues(table);
      }
      tables++;
      tableBytes += meta.bytes();
    }

    /** The value store cannot distinguish a damaged record from a torn tail; the pointers to it can. */
    private void checkValues(TableReader table) {
      var header = new ValueHeader();
      var damaged = new TreeMap<String, Integer>();
      try (InternalIterator entries = table.uncachedIterator()) {
        for (boolean valid = entries.seekToFirst(); valid; valid = entries.next()) {
          if (!entries.entry().header(header).isPointer()) continue;
          ValuePointer pointer = header.pointer();
          if (!values.verify(pointer)) damaged.merge(segmentName(pointer), 1, Integer::sum);
        }
      }
      damaged.forEach((segment, count) -> problems.add(table.path() + " refers to " + count + " values in " + segment
          + " that are missing or damaged. `repair` keeps everything else"));
    }

    private String segmentName(ValuePointer pointer) {
      String path = values.path(pointer.bucket(), pointer.segment());
      return path != null
          ? path
          : "the missing segment " + pointer.segment() + " of bucket " + pointer.bucket() + " of the value log";
    }

    private void checkLog(Manifest manifest) {
      records = Wal.replay(directory.vfs(), directory.path(), Math.max(1, manifest.walSegment()),
          (type, payload, position, durable) -> {
            if (type != BatchRecord.TYPE) return true;
            BatchRecord batch = BatchRecord.of(payload);
            if (batch.sequence() <= manifest.flushedSequence()) return true;
            return BatchRangeDeletes.survivingPointers(batch).stream().allMatch(values::verify);
          });
    }
  }
}
