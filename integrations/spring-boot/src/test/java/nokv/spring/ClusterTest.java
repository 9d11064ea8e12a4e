package nokv.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import com.google.protobuf.Message;
import io.grpc.ManagedChannel;
import io.netty.channel.EventLoop;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.TopologyReader;
import nokv.spring.NoKVAutoConfigurationTest.Caching;
import nokv.spring.NoKVAutoConfigurationTest.Prices;
import nokv.spring.cache.CacheSettings;
import nokv.spring.cache.NoKVCacheManager;
import nokv.spring.transaction.NoKVTransactionAutoConfiguration;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.transaction.support.TransactionTemplate;

/** Goal: two applications share a cluster. Method: three stores with two regions in this process, on real sockets. */
final class ClusterTest {
  private final Deque<AutoCloseable> started = new ArrayDeque<>();

  private Path startCluster(Path work) throws Exception {
    var text = new StringBuilder("plugins.vfs = mem\nengine.memory_budget = 32MiB\nstores = [\n");
    for (int id = 1; id <= 3; id++) {
      String address = "\"127.0.0.1:" + FreePorts.free() + "\"";
      text.append("{ store_id = " + id + ", listen_addr = " + address + ", addr = " + address + " }\n");
    }
    text.append("]\nregions = [\n" + region(1, "", "m") + region(2, "m", "") + "]\n");
    Path file = Files.writeString(work.resolve("cluster.conf"), text);
    PluginRegistry plugins = PluginRegistry.installed();
    NodeConfig config = ServiceLoader.load(TopologyReader.class).findFirst().orElseThrow().read(file, Map.of(),
        plugins);
    for (long id = 1; id <= 3; id++) {
      Environment.Owned threads = Environment.system(1, 32 << 20, new MetricRegistry());
      started.push(threads);
      var node = Node.assemble(config.withStoreId(id).withDirectory("store-" + id), threads.environment(), plugins);
      started.push(node);
      node.store();
    }
    return file;
  }

  private static String region(int id, String start, String end) {
    return """
        { id = %d, start_key = "%s", end_key = "%s", epoch { version = 1, conf_version = 1 }, leader_store_id = %1$d
          peers = [{ store_id = 1, peer_id = %1$d01 }, { store_id = 2, peer_id = %1$d02 },
            { store_id = 3, peer_id = %1$d03 }] }
        """.formatted(id, start, end);
  }

  @AfterEach
  void stopCluster() throws Exception {
    for (AutoCloseable part : started) part.close();
  }

  @Test
  void applicationsShareCachesAndTransactions(@TempDir Path work) throws Exception {
    var application = new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(NoKVAutoConfiguration.class, NoKVCacheAutoConfiguration.class,
            NoKVTransactionAutoConfiguration.class))
        .withUserConfiguration(Caching.class, Prices.class)
        .withPropertyValues("nokv.config=" + startCluster(work), "nokv.cache.max-sizes.small=20kB",
            "nokv.cache.allowed-classes=nokv.spring.*");
    application.run(first -> application.run(second -> {
      Await.until("the cluster answers", () -> ReflectionTestUtils
          .invokeMethod(first.getBean("nokvHealthIndicator"), "health").toString().startsWith("UP"));
      shareCaches(first, second);
      limitSize(first);
      commitOverRegions(first, second);
      timeCalls(first);
      restartAfterACrash(application, first);
    }));
  }

  /** The build runs this class with the libraries of each Boot. That would prove nothing if ours were loaded. */
  @Test
  void theLibrariesAreThoseOfTheBootUnderTest() {
    Map.of("boot", SpringBootVersion.class, "netty", EventLoop.class, "grpc", ManagedChannel.class, "protobuf",
        Message.class).forEach((library, type) -> {
          String jar = type.getProtectionDomain().getCodeSource().getLocation().getPath();
          assertTrue(jar.endsWith(System.getProperty("expected." + library, "") + ".jar"), jar);
        });
  }

  private static void timeCalls(ApplicationContext application) {
    KvStore store = application.getBean(KvStore.class);
    MetricRegistry metrics = application.getBean(StoreOwner.class).metrics();
    long reads = metrics.timer("api.read_latency").getCount();
    long commits = metrics.timer("api.commit_latency").getCount();
    store.put(new byte[1], new byte[1]);
    store.get(new byte[1]);
    assertTrue(metrics.timer("api.read_latency").getCount() > reads);
    assertTrue(metrics.timer("api.commit_latency").getCount() > commits);
  }

  private static void shareCaches(ApplicationContext first, ApplicationContext second) throws Exception {
    Prices prices = first.getBean(Prices.class);
    prices.find("tea", 3);
    prices.findLater("tea").join();
    CacheManager other = second.getBean(CacheManager.class);
    Await.until("both caches are stored", () -> other.getCacheNames().equals(List.of("later", "prices")));
    assertEquals(prices.find("tea", 3), second.getBean(Prices.class).find("tea", 3));
    assertEquals(0, second.getBean(Prices.class).calls());
    other.getCacheNames().forEach(name -> other.getCache(name).clear());
    prices.find("tea", 3);
    prices.findLater("tea").join();
    assertEquals(4, prices.calls());

    var unstable = new Object();
    assertThrows(IllegalArgumentException.class, () -> other.getCache("prices").get(unstable));
    other.getCache("prices").evict(unstable);
  }

  /** The crashed application runs its first task, which writes its marker, but not that of its eviction. */
  private static void restartAfterACrash(ApplicationContextRunner application, ApplicationContext survivor) {
    Cache shared = survivor.getBean(CacheManager.class).getCache("stock");
    shared.put("tea", "old");
    var tasks = new ConcurrentLinkedQueue<Runnable>();
    var crashed = new NoKVCacheManager(survivor.getBean(KvStore.class),
        new CacheSettings(Duration.ZERO, Map.of(), true, ""), new MetricRegistry(), tasks::add);
    crashed.afterPropertiesSet();
    tasks.remove().run();
    CompletableFuture.completedFuture("tea").thenAccept(crashed.getCache("stock")::evict).join();

    application.run(restarted -> assertNull(restarted.getBean(CacheManager.class).getCache("stock").get("tea")));
    assertNull(shared.get("tea"));
  }

  private static void limitSize(ApplicationContext application) {
    Cache cache = application.getBean(CacheManager.class).getCache("small");
    for (int key = 0; key < 30; key++) cache.put(key, new byte[2000]);
    long entries = application.getBean(KvStore.class).count(ColumnFamily.CACHE, KeyRange.prefix("15:".getBytes()));
    assertTrue(entries <= 11, entries + " entries, of which one is of the cache later");
  }

  private static void commitOverRegions(ApplicationContext first, ApplicationContext second) {
    KvStore store = first.getBean(KvStore.class);
    KvStore other = second.getBean(KvStore.class);
    byte[] low = {'a'};
    byte[] high = {'z'};
    TransactionTemplate template = first.getBean(TransactionTemplate.class);
    assertThrows(OptimisticLockingFailureException.class, () -> template.executeWithoutResult(_ -> {
      store.increment(ColumnFamily.DEFAULT, low, 1);
      store.increment(ColumnFamily.DEFAULT, high, 1);
      try (var independent = other.begin()) {
        independent.increment(ColumnFamily.DEFAULT, high, 10);
        independent.commit();
      }
    }));
    assertNull(other.get(low));
    template.executeWithoutResult(status -> {
      store.increment(ColumnFamily.DEFAULT, low, 1);
      Object savepoint = status.createSavepoint();
      store.delete(high);
      status.rollbackToSavepoint(savepoint);
      store.increment(ColumnFamily.DEFAULT, high, 1);
    });
    assertEquals(List.of(1L, 11L),
        List.of(other.increment(ColumnFamily.DEFAULT, low, 0), other.increment(ColumnFamily.DEFAULT, high, 0)));
  }
}
