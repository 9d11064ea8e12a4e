package nokv.engine.lsm;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.runtime.Node;
import nokv.runtime.backup.Backup;
import nokv.runtime.commit.LastIngest;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.fence.UnfinishedMark.Operation;
import nokv.runtime.text.Keys;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.StorageEngine;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;
import nokv.spi.txn.Stages;

/** Commands that move tables from one stopped node to another. */
final class TableCommands {
  static final List<Command> ALL = List.of(
      new Command("export", "Exports an embedded node, or a range of its keys, to standalone tables that "
          + "another node can ingest.", true,
          List.of(Option.of("to", Option.Type.TEXT, "", "Directory for the tables: empty or missing."),
              Option.of("start", Option.Type.TEXT, "", "First key, written as in the config file. Default: the first "
                  + "key of the store."),
              Option.of("end", Option.Type.TEXT, "", "Key before which the export ends. Default: after the last key.")),
          TableCommands::export).onStoppedNode(),
      new Command("ingest", "Adds exported tables to a stopped embedded node: all of them or, on failure, none. If a "
          + "key exists already, the later version wins, as always.", false,
          List.of(Option.of("from", Option.Type.TEXT, "", "Directory of the tables; every .sst file in it is "
              + "ingested.")),
          TableCommands::ingest).onStoppedNode());

  private TableCommands() {}

  private static Map<String, Object> export(Command.Context context) {
    Options arguments = context.arguments();
    String directory = arguments.text("to");
    KeyRange range = range(arguments);
    requireEmbedded(context);
    var onlyLogged = new LinkedHashMap<String, Object>();
    try (Node node = ReplicatorCatchUp.open(context, onlyLogged)) {
      if (node.engine().get(ColumnFamily.STANDBY.id(), UnfinishedMark.clusterKey(), Timestamp.MAX) != null) {
        throw new NoKVException(context.node().directory() + " is incomplete: `restore` into its cluster has not "
            + "finished. Restore the backup again, into a directory or a new cluster");
      }
      Vfs vfs = node.vfs();
      // A failed export deletes its tables, and leaves its mark.
      if (vfs.exists(directory) && !VfsFiles.listContent(vfs, directory).stream().allMatch(UnfinishedMark::isMark)) {
        throw new InvalidArgumentException(directory + " is not empty; give a new directory for the tables");
      }
      var mark = new UnfinishedMark(vfs, directory, Operation.EXPORT);
      mark.set();
      StorageEngine engine = node.engine();
      long total = engine.approximateBytes(range);
      try (StorageEngine.Pin pin = engine.pin()) {
        var exported = engine.export(directory, range, 0, Long.MAX_VALUE, pin, bytes -> context.progress()
            .report(bytes, total));
        if (!exported.files().isEmpty()) ExportDescriptor.write(vfs, directory, exported.files());
        vfs.syncDirectory(directory);
        mark.clear();
        var result = result(directory, exported.files().size(), exported.bytes());
        result.putAll(onlyLogged);
        return result;
      }
    }
  }

  private static KeyRange range(Options arguments) {
    byte[] start = arguments.has("start") ? Keys.parse(arguments.text("start")) : new byte[0];
    try {
      return arguments.has("end") ? new KeyRange(start, Keys.parse(arguments.text("end"))) : KeyRange.from(start);
    } catch (IllegalArgumentException e) {
      throw new InvalidArgumentException("--start and --end: " + e.getMessage(), e);
    }
  }

  private static Map<String, Object> ingest(Command.Context context) {
    String directory = context.arguments().text("from");
    try (Node node = open(context)) {
      Vfs vfs = node.vfs();
      UnfinishedMark.requireNone(vfs, directory);
      List<String> paths = tablesIn(vfs, directory);
      if (paths.isEmpty()) {
        throw new InvalidArgumentException(directory + " has no tables; give a directory written by export");
      }
      UnfinishedMark mark = node.openFor(Operation.INGEST);
      requireNoFeeds(node.engine());
      long bytes = paths.stream().mapToLong(path -> VfsFiles.size(vfs, path)).sum();
      boolean hadData = node.engine().maxVersion() > 0;
      mark.set();
      try {
        Stages.await(node.engine().ingest(paths, taken -> context.progress().report(taken, bytes)));
      } catch (NoKVException e) {
        mark.cancel(e); // The engine takes all tables or none.
        throw e;
      }
      if (hadData) LastIngest.record(node.engine());
      mark.clear();
      return result(directory, paths.size(), bytes);
    }
  }

  /** Returns all tables of a directory. If it has a descriptor, those that it lists must be among them. */
  private static List<String> tablesIn(Vfs vfs, String directory) {
    List<String> found = vfs.list(directory).stream().filter(name -> name.endsWith(".sst"))
        .map(name -> directory + "/" + name).toList();
    try {
      if (vfs.exists(directory + "/" + ExportDescriptor.NAME)) ExportDescriptor.verify(vfs, directory);
      if (!vfs.exists(directory + "/" + Backup.DESCRIPTOR)) return found;
      List<String> listed = Backup.read(vfs, directory).ownPaths(vfs, directory, new LsmEngineProvider());
      // The names of a cluster's tables do not ascend with their keys.
      return listed.size() == found.size() ? listed : found;
    } catch (CorruptException e) {
      throw new CorruptException(String.valueOf(e.getMessage()).replaceFirst("\\.$", "")
          + ". To ingest only some of the tables, copy them to a directory of their own", e);
    }
  }

  /** Ingested entries keep their versions, so they can lie behind the position of a feed. */
  private static void requireNoFeeds(StorageEngine engine) {
    try (var feeds = engine.scan(ColumnFamily.FEED.id(), KeyRange.ALL, Direction.FORWARD, Timestamp.MAX, null)) {
      while (feeds.next()) {
        if (FeedRecord.decode(feeds.value()).held() == 0) continue;
        throw new InvalidArgumentException("feed \"" + new String(feeds.key(), StandardCharsets.UTF_8)
            + "\" would miss "
            + "the ingested entries; nothing was changed. Load them with ordinary writes, or run nokv-launcher feed drop "
            + "and begin its reader, standby or series of backups anew afterwards");
      }
    }
  }

  private static void requireEmbedded(Command.Context context) {
    if (!context.node().topology().embedded()) {
      throw new ConfigException(context.node().source() + ": lists stores, but export and ingest work on a directory; "
          + "leave the file out");
    }
  }

  private static Node open(Command.Context context) {
    requireEmbedded(context);
    return Node.assemble(context.node(), context.environment(), context.plugins());
  }

  private static Map<String, Object> result(String directory, int tables, long bytes) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("directory", directory);
    result.put("tables", tables);
    result.put("bytes", bytes);
    return result;
  }
}
