package nokv.testkit;

import java.lang.foreign.MemorySegment;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.Vfs.Mode;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;

/**
 * A disk without a page cache: each read of a table or of the value log that the engine's caches lack is a miss. A test
 * can count these reads, and hold them. Thread-safe.
 */
public final class ColdVfs extends ForwardingVfs {
  private final AtomicInteger reads = new AtomicInteger();
  private volatile Runnable beforeRead = () -> {};

  public ColdVfs(Vfs inner) {
    super(inner);
  }

  /** Assembles a node on this disk. Its data are cold after {@code node.engine().flush()}. */
  public Node node(NodeConfig config, Environment environment) {
    var provider = new VfsProvider() {
      @Override
      public String name() {
        return "cold";
      }

      @Override
      public Vfs open(Environment unused, Options options, PluginRegistry registry) {
        return ColdVfs.this;
      }
    };
    NodeConfig.Plugins given = config.plugins();
    var plugins = new NodeConfig.Plugins(provider.name(), given.valueStore(), given.engine(), given.replicator(),
        given.oracle(), given.frontends());
    return Node.assemble(config.withPlugins(plugins), environment,
        PluginRegistry.installed().with(VfsProvider.class, provider));
  }

  /** Number of reads that have begun. */
  public int reads() {
    return reads.get();
  }

  /** Sets what the reading thread does before each read, such as to sleep or to throw. */
  public void beforeRead(Runnable action) {
    beforeRead = action;
  }

  /** Makes the next reads wait until the result is completed. Do that before the store is closed. */
  public CompletableFuture<Boolean> hold(int count) {
    var release = new CompletableFuture<Boolean>();
    var left = new AtomicInteger(count);
    beforeRead(() -> {
      if (left.getAndDecrement() > 0) release.join();
    });
    return release;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    VfsFile file = inner.open(path, mode);
    if (!path.endsWith(".sst") && !path.endsWith(".vlog")) return file;
    return new ForwardingVfs.File(file) {
      @Override
      public boolean isCached(long position, long length) {
        return false;
      }

      @Override
      public int read(long position, MemorySegment target) {
        reads.incrementAndGet();
        beforeRead.run();
        return super.read(position, target);
      }
    };
  }
}
