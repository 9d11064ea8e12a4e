package nokv.protocol.resp.replication.primary;

import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.replication.replica.PrimaryFollower;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.Glob;
import nokv.redis.RedisModule;
import nokv.runtime.Node;
import nokv.runtime.output.OutputPath;
import nokv.runtime.output.OutputVfs;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;

/** The operator command {@code export --rdb FILE}: the Redis data of a node or a cluster as a file for Redis. */
public final class RdbExport {
  public static final Command COMMAND = new Command("export",
      "With --rdb, exports the Redis data of a node or a cluster to an RDB file, which Redis 7 and Valkey load; if "
          + "hash fields have an expiry, Redis 7.4.",
      true,
      List.of(Option.of("rdb", Option.Type.TEXT, "", "RDB file to write; an existing one is replaced when the new one "
          + "is complete."),
          Option.of("match", Option.Type.TEXT, "*", "Pattern of the keys to export, as for KEYS."),
          Option.of("db", Option.Type.INTEGER, "-1", "Redis database to export; -1 = all.")),
      RdbExport::run).onStoppedNode();

  private RdbExport() {}

  private static Map<String, Object> run(Command.Context context) {
    Options arguments = context.arguments();
    String path = arguments.text("rdb");
    long database = arguments.integer("db");
    if (path.isEmpty()) throw new InvalidArgumentException("--rdb is missing, expected the file to write");
    if (database < -1 || database >= ServerSettings.DATABASES) {
      throw new InvalidArgumentException("--db is " + database + ", expected 0 to " + (ServerSettings.DATABASES - 1)
          + ", or -1 for all databases");
    }
    var selection = new RdbFileWriter.Selection((int) database,
        new Glob(arguments.text("match").getBytes(StandardCharsets.UTF_8)));
    try (Node node = Node.assemble(context.node(), context.environment(), context.plugins())) {
      boolean embedded = context.node().topology().embedded();
      if (embedded && !node.vfs().exists(context.node().directory())) {
        throw new ConfigException("directory " + context.node().directory()
            + " does not exist; set it with --workdir DIR");
      }
      var keys = new Keyspace(node.store(), context.environment().clock(),
          new Modules(context.plugins().all(RedisModule.class)));
      keys.view.holdSnapshot();
      long expected = embedded ? node.engine().approximateBytes(KeyRange.ALL) : 0;
      try {
        if (PrimaryFollower.loadedSource(keys) instanceof String primary) {
          throw new UnavailableException("keys are missing: the snapshot of the Redis at " + primary + " is not loaded "
              + "yet. Repeat the export when INFO has loading:0, or after REPLICAOF NO ONE to export only a part");
        }
        Map<String, Object> result;
        try (Vfs files = machineFiles(context)) {
          result = write(files, path, keys, selection, bytes -> context.progress().report(bytes, expected));
        }
        if (node.vfs().unencrypted() != null) {
          result.put("warning", "the file is not encrypted, because a Redis must be able to read it");
        }
        return result;
      } finally {
        keys.view.releaseSnapshot();
      }
    }
  }

  /** The node's file system may encode its files or keep them elsewhere, where Redis could not read them. */
  private static Vfs machineFiles(Command.Context context) {
    var os = context.plugins().get(VfsProvider.class, "os");
    return os.open(context.environment(), context.node().options(os), context.plugins());
  }

  /** Writes to a temporary file, which gets its name only when it is complete and on disk. */
  static Map<String, Object> write(Vfs vfs, String path, Keyspace keys, RdbFileWriter.Selection selection,
      LongConsumer progress) {
    OutputPath.requireOutsideStores(vfs, path);
    String temporary = path + ".part-" + ProcessHandle.current().pid();
    // Left by a killed export: in a container, processes often have the same number.
    if (vfs.exists(temporary)) vfs.delete(temporary);
    var bytes = new long[1];
    long written;
    try {
      try (VfsFile file = new OutputVfs(vfs).open(temporary, Vfs.Mode.CREATE)) {
        var out = new RdbWriter((piece, count) -> {
          file.write(bytes[0], MemorySegment.ofArray(piece).asSlice(0, count));
          bytes[0] += count;
          progress.accept(bytes[0]);
        });
        written = new RdbFileWriter(out, keys, header -> file.write(0, MemorySegment.ofArray(header)))
            .write(about(keys), selection, (database, key, expiry, fieldExpiry) -> {});
        file.sync();
      }
      vfs.rename(temporary, path);
      int slash = path.lastIndexOf('/');
      vfs.syncDirectory(slash < 0 ? "." : slash == 0 ? "/" : path.substring(0, slash));
    } catch (RuntimeException | Error e) {
      if (vfs.exists(temporary)) vfs.delete(temporary);
      throw e;
    }
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("file", path);
    result.put("keys", written);
    result.put("bytes", bytes[0]);
    return result;
  }

  /** Returns the fields that describe a file, as Redis writes them. */
  static Map<String, String> about(Keyspace keys) {
    var about = new LinkedHashMap<String, String>();
    about.put("redis-ver", CommandTable.REDIS_VERSION);
    about.put("redis-bits", "64");
    about.put("ctime", Long.toString((keys.view.now() - keys.view.clockOffsetMillis()) / 1000));
    return about;
  }
}
