package nokv.backup;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsProvider;
import nokv.testkit.ManualClock;
import nokv.vfs.MemVfs;

/** Nodes that share a disk in memory and a clock. The scheme {@code flaky} is {@code file} with a hook. */
final class TestMachine implements AutoCloseable {
  final MemVfs disk = MemVfs.plain();
  final ManualClock clock = ManualClock.running();
  final AtomicLong sentBytes = new AtomicLong();
  /** Gets "before PATH" and "after PATH"; an exception is a request or an answer that was lost. */
  volatile Consumer<String> onChange = change -> {};
  /** False = {@code flaky} replaces a file in any case, as a server without conditional writes does. */
  volatile boolean conditional = true;

  private final Environment.Owned threads = Environment.system(2, 1 << 30, new MetricRegistry());
  private final List<AutoCloseable> opened = new ArrayList<>();
  private final PluginRegistry plugins = PluginRegistry.installed().with(VfsProvider.class, new VfsProvider() {
    @Override
    public String name() {
      return "os";
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return disk;
    }
  }).with(BackupStorageProvider.class, new BackupStorageProvider() {
    @Override
    public String name() {
      return "flaky";
    }

    @Override
    public BackupStorage open(Environment environment, Options options, Vfs vfs) {
      return new FlakyStorage(new DirectoryStorage(vfs, environment.random()));
    }
  });

  /** Each node stages its backups in a directory of its own. */
  static NodeConfig config(String name) {
    return NodeConfig.embedded("/" + name).with("backup_upload", "staging_directory", "/staging/" + name)
        .with("engine", "wal_segment_size", "64KiB").with("engine", "reserve_size", "0")
        .with("engine", "memory_budget", "64MiB");
  }

  /** @param keys the master keys, the current one first */
  static NodeConfig encrypted(String name, String keys) {
    return config(name).with("encrypted", "master_key", keys)
        .withPlugins(new NodeConfig.Plugins("encrypted", "vlog", "lsm", "local", "local", List.of()));
  }

  static VfsException lost() {
    return new VfsException(VfsException.Cause.IO, "the connection was lost", null);
  }

  Node node(NodeConfig config) {
    return closeLater(Node.assemble(config, clock.in(threads.environment()), plugins));
  }

  BackupWriter writer(Node node) {
    return closeLater(new BackupWriter(node, BackupSource.of(node), Steps.SILENT, null));
  }

  <T extends AutoCloseable> T closeLater(T part) {
    opened.add(part);
    return part;
  }

  /** Restores into a new directory, and returns the first byte of each key. */
  List<Integer> restoredKeys(NodeConfig config, long at, String... backups) {
    try (Node node = node(config.withDirectory("/restored" + opened.size()))) {
      Restore.run(node, false, List.of(backups), at, Steps.SILENT);
    }
    try (Node node = node(config.withDirectory("/restored" + (opened.size() - 1)))) {
      return node.store().stream(ColumnFamily.DEFAULT, KeyRange.ALL).map(entry -> (int) entry.key()[0]).toList();
    }
  }

  @Override
  public void close() {
    try (threads) {
      for (AutoCloseable part : opened.reversed()) part.close();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  private final class FlakyStorage implements BackupStorage {
    private final BackupStorage inner;

    FlakyStorage(BackupStorage inner) {
      this.inner = inner;
    }

    private boolean change(String path, long bytes, Supplier<Boolean> change) {
      onChange.accept("before " + path);
      boolean result = change.get();
      sentBytes.addAndGet(bytes);
      onChange.accept("after " + path);
      return result;
    }

    private void run(String path, long bytes, Runnable change) {
      change(path, bytes, () -> {
        change.run();
        return true;
      });
    }

    @Override
    public SortedMap<String, Long> list(String directory, String prefix) {
      return inner.list(directory, prefix);
    }

    @Override
    public byte[] read(String path, long position, int bytes) {
      return inner.read(path, position, bytes);
    }

    @Override
    public boolean put(String path, Content content, boolean replace) {
      return change(path, content.bytes(), () -> inner.put(path, content, replace || !conditional));
    }

    @Override
    public Parts upload(String path) {
      Parts parts = inner.upload(path);
      return new Parts() {
        @Override
        public boolean has(int number, long bytes) {
          return parts.has(number, bytes);
        }

        @Override
        public void put(int number, Content content) {
          run(path + " part " + number, content.bytes(), () -> parts.put(number, content));
        }

        @Override
        public void complete() {
          run(path, 0, parts::complete);
        }
      };
    }

    @Override
    public void delete(String path) {
      run(path, 0, () -> inner.delete(path));
    }

    @Override
    public void deleteUploads(String directory) {
      inner.deleteUploads(directory);
    }

    @Override
    public void close() {}
  }
}
