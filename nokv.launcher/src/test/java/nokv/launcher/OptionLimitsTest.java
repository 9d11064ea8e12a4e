package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.launcher.cli.Logging;
import nokv.launcher.cli.ProcessEnvironment;
import nokv.runtime.Node;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Provider;
import nokv.spi.Timer;
import nokv.spi.txn.Stages;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a number out of range is one line about its option, never a defect, a hang or a node that fails later. Method:
 * open a node with the extremes of every number, size and duration that any part declares, and use it as a program and
 * as a Redis client.
 */
final class OptionLimitsTest {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  private static final int TIMEOUT_SECONDS = 60;
  private static final int AT_A_TIME = 8;
  private static final int IDLE_MILLIS = 50;
  /** More tasks in a millisecond of an idle node are a busy loop. The shortest tick of a store needs a few. */
  private static final int MAX_TASKS_PER_MILLI = 20;
  private static final String MAX = Long.toString(Long.MAX_VALUE);
  /** Texts as in a config file, and objects as a program sets them. */
  private static final Map<Option.Type, List<Object>> EXTREMES = Map.of(
      Option.Type.INTEGER, List.of(Long.MIN_VALUE, "-1", "0", Integer.MAX_VALUE, "2147483648", MAX),
      Option.Type.NUMBER, List.of("-1", "0", "1e300", Double.NaN),
      Option.Type.SIZE, List.of("-1", "0", "1", Integer.MAX_VALUE, "4GiB", "8388607TiB", MAX, MAX + "KiB"),
      Option.Type.DURATION, List.of("-1s", "0s", "1ns", "2147483648ms", "106000d", MAX + "ns", MAX + "ms", MAX + "d",
          Duration.ofSeconds(Long.MIN_VALUE), Duration.ofMillis(Long.MAX_VALUE), ChronoUnit.FOREVER.getDuration()));

  /** The ballast file of a file system in memory would take the whole heap. */
  private static final Set<String> UNTRIED = Set.of("engine.reserve_size");

  @TempDir
  Path directory;

  @Tag("slow")
  @Test
  void anExtremeValueOpensOrIsOneLineAboutTheOption() throws Exception {
    Logging.toStandardError();
    var cases = new LinkedHashMap<String, Future<String>>();
    var faults = new ConcurrentSkipListSet<String>();
    try (var _ = new OverflowsInLog(faults);
        var threads = Executors.newFixedThreadPool(AT_A_TIME, Thread.ofPlatform().daemon().factory())) {
      for (Provider provider : PLUGINS.all()) {
        if (provider instanceof ProbeEngineProvider) continue;
        boolean cluster = List.of("raft", "tso").contains(provider.name());
        for (Option option : provider.options()) tryExtremes(provider.block(), option, cluster, threads, cases);
      }
      for (var one : cases.entrySet()) {
        String option = one.getKey().replaceFirst(".*\\.(.*) = .*", "$1");
        String result = one.getValue().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        boolean aboutIt = result.contains(option) || result.contains("memory budget");
        boolean sound = result.equals("opens") || result.startsWith("refused") && aboutIt;
        if (!sound) faults.add(one.getKey() + ": " + result);
      }
      assertEquals("", String.join("\n", faults));
    }
  }

  /** Background work has no caller to fail. Other tests log at the same time, so only overflows count. */
  private static final class OverflowsInLog extends Handler implements AutoCloseable {
    private final Set<String> faults;

    OverflowsInLog(Set<String> faults) {
      this.faults = faults;
      Logger.getLogger("").addHandler(this);
    }

    @Override
    public void publish(LogRecord record) {
      if (record.getThrown() instanceof ArithmeticException e) faults.add(e + " at " + List.of(e.getStackTrace()));
    }

    @Override
    public void flush() {}

    @Override
    public void close() {
      Logger.getLogger("").removeHandler(this);
    }
  }

  private void tryExtremes(String block, Option option, boolean cluster, ExecutorService threads,
      Map<String, Future<String>> cases) {
    String key = block + "." + option.name();
    if (UNTRIED.contains(key)) return;
    for (Object value : EXTREMES.getOrDefault(option.type(), List.of())) {
      cases.computeIfAbsent(key + " = " + value, name -> threads.submit(() -> outcome(key, value, cluster)));
    }
  }

  private String outcome(String key, Object value, boolean cluster) {
    var overrides = new HashMap<>(Map.of("plugins.vfs", "mem", "resp.listen_addr", "127.0.0.1:0",
        "metrics.csv_dir", directory.resolve("csv").toString()));
    if (key.startsWith("backup.")) overrides.put("backup.directory", "backups");
    if (value instanceof String text) overrides.put(key, text);
    try {
      var reader = new HoconTopologyReader();
      NodeConfig config = cluster
          ? reader.read(cluster(), overrides, PLUGINS).withStoreId(1L)
          : reader.defaults(overrides, PLUGINS);
      String block = key.substring(0, key.indexOf('.'));
      if (!(value instanceof String)) config = config.with(block, key.substring(block.length() + 1), value);
      for (Provider provider : PLUGINS.all()) if (provider.block().equals(block)) config.options(provider);
      var tasks = new AtomicLong();
      try (var threads = ProcessEnvironment.ofServer(config, PLUGINS, new MetricRegistry());
          var host = new ServiceHost(Node.assemble(config, counting(threads.environment(), tasks), PLUGINS),
              block.equals("backup") ? List.of("metrics", "backup") : List.of("metrics"))) {
        host.openNode(cluster ? List.of() : List.of("resp"), store -> {});
        return use(host, tasks);
      }
    } catch (ConfigException e) {
      return "refused: " + e.getMessage();
    } catch (Throwable e) {
      return "fails: " + e + (e.getStackTrace().length == 0 ? "" : " at " + e.getStackTrace()[0]);
    }
  }

  private static String use(ServiceHost host, AtomicLong tasks) throws IOException, InterruptedException {
    var store = host.store();
    store.put(new byte[] {1}, new byte[5000]);
    // Enough flushes for a compaction.
    for (byte key = 2; key < 7; key++) {
      store.put(new byte[] {1, key}, new byte[100]);
      store.put(new byte[] {0}, new byte[100]);
      Stages.await(host.node().engine().flush());
    }
    if (store.get(new byte[] {1}).length != 5000) return "loses a value";
    if (host.node().config().storeId() != null && !servesClient(host.node().config())) return "fails a client";
    if (host.frontends().get("resp") instanceof ProtocolFrontend resp) {
      try (var second = new RawClient(resp.address())) {
        String reply = second.call("SET k v") + second.call("GET k");
        // A limit of the data refuses writes, as it should.
        if (!reply.equals("+OK\r\n$1\r\nv\r\n") && !reply.startsWith("-OOM")) return "answers " + reply;
      }
    }
    long start = System.nanoTime();
    long before = tasks.get();
    Thread.sleep(IDLE_MILLIS);
    long run = tasks.get() - before;
    if (run > MAX_TASKS_PER_MILLI * TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start)) return "is busy";
    return host.node().environment().events().after(0).stream().filter(event -> event.level() == EventLog.Level.ERROR)
        .map(event -> "reports " + event.text()).findFirst().orElse("opens");
  }

  private static boolean servesClient(NodeConfig config) {
    try (var threads = Environment.system(1, 64 << 20, new MetricRegistry());
        var client = Node.assemble(config.withStoreId(null), threads.environment(), PLUGINS)) {
      client.store().transact(transaction -> transaction.put(new byte[] {2}, new byte[1]));
      return client.store().get(new byte[] {2}) != null;
    }
  }

  private static Environment counting(Environment plain, AtomicLong tasks) {
    Timer timer = (delay, task) -> {
      tasks.incrementAndGet();
      return plain.timer().schedule(delay, task);
    };
    Executor background = task -> {
      tasks.incrementAndGet();
      plain.background().execute(task);
    };
    return new Environment(plain.clock(), plain.io(), background, timer, plain.random(), plain.memory(),
        plain.metrics(), plain.syncs());
  }

  /** Writes the file of a cluster of one store, with free ports for the store and its timestamp server. */
  private Path cluster() throws IOException {
    int port = FreePorts.free();
    return Files.writeString(directory.resolve("cluster-" + port + ".conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }] }]
        tso { standby_port_offset = %d }
        """.formatted(port, FreePorts.STANDBY_OFFSET));
  }
}
