package nokv.protocol.resp;

import com.codahale.metrics.Counting;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.Vfs.Mode;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;
import nokv.testkit.RawClient;
import nokv.vfs.MemVfs;

/** A node whose disk is in memory, outlives it, and counts its reads and writes. */
final class NodeOnMemory implements VfsProvider, AutoCloseable {
  final AtomicLong reads = new AtomicLong();
  final AtomicLong writtenBytes = new AtomicLong();
  /** Called before each write of a file. */
  volatile Runnable onWrite = () -> {};
  MemVfs disk = MemVfs.strict(1);
  Node node;
  private final NodeConfig config;
  private Environment.Owned threads;
  private volatile boolean refusesReserve;

  NodeOnMemory(UnaryOperator<NodeConfig> settings) {
    config = settings.apply(NodeConfig.embedded("db")
        .withPlugins(new NodeConfig.Plugins(name(), "vlog", "lsm", "local", "local", List.of("resp")))
        .with("resp", "listen_addr", "127.0.0.1:0"));
    start();
  }

  private void start() {
    threads = Environment.system(2, 64 << 20, new MetricRegistry());
    node = Node.assemble(config, threads.environment(), PluginRegistry.installed().with(VfsProvider.class, this));
  }

  /** Starts the Redis front, unless it runs, and connects to it. */
  RawClient client() throws IOException {
    return new RawClient(node.frontend("resp").address());
  }

  /** Starts again with a disk, such as the one that a kill would have left. */
  void restartOn(MemVfs left) {
    close();
    disk = left;
    start();
  }

  /** Starts again as a full disk leaves a store: the reserve is spent, and cannot be allocated again. */
  void restartWithoutReserve() {
    close();
    try (VfsFile reserve = disk.open("db/RESERVE", disk.exists("db/RESERVE") ? Vfs.Mode.READ_WRITE : Vfs.Mode.CREATE)) {
      reserve.truncate(0);
    }
    // With so little free space, even a small store wants a reserve.
    disk.capacity(1L << 30);
    refusesReserve = true;
    start();
  }

  long metric(String counter) {
    Metric found = threads.environment().metrics().getMetrics().get(counter);
    return found instanceof Counting counting
        ? counting.getCount()
        : ((Number) ((Gauge<?>) found).getValue()).longValue();
  }

  @Override
  public String name() {
    return "observed";
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    return new ForwardingVfs(disk) {
      @Override
      public VfsFile open(String path, Mode mode) {
        return observed(inner.open(path, mode));
      }
    };
  }

  private VfsFile observed(VfsFile file) {
    return (VfsFile) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {VfsFile.class},
        (proxy, method, arguments) -> {
          if (method.getName().equals("read")) reads.incrementAndGet();
          if (method.getName().equals("allocate") && refusesReserve && file.path().endsWith("RESERVE")) {
            throw new VfsException(VfsException.Cause.NO_SPACE, "no space for the reserve", null);
          }
          if (method.getName().equals("write")) {
            onWrite.run();
            writtenBytes.addAndGet(((MemorySegment) arguments[1]).byteSize());
          }
          try {
            return method.invoke(file, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        });
  }

  @Override
  public void close() {
    node.close();
    threads.close();
  }
}
