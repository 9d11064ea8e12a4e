package nokv.spring;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.OwnMetrics;
import nokv.spring.cache.CacheSettings;
import nokv.spring.cache.NoKVCacheManager;
import nokv.spring.transaction.TransactionalStore;
import nokv.testkit.Await;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.unit.DataSize;

/** Goal: the starter's promises hold in an application. Method: starts contexts, with each version of Spring Boot. */
final class NoKVAutoConfigurationTest {
  private static final byte[] KEY = {1};

  @TempDir
  Path work;

  @EnableAutoConfiguration(excludeName = {"org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration",
      "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration"})
  static class Application {}

  @EnableCaching
  static class Caching {}

  record Price(String article, long cents) {}

  static class Prices {
    private final AtomicInteger calls = new AtomicInteger();

    @Cacheable("prices")
    public Price find(String article, int amount) {
      calls.incrementAndGet();
      return amount == 0 ? null : new Price(article, 10L * amount);
    }

    @Cacheable(cacheNames = "prices", sync = true)
    public Price findOnce(String article) {
      calls.incrementAndGet();
      return new Price(article, 1);
    }

    @Cacheable("later")
    public CompletableFuture<Price> findLater(String article) {
      calls.incrementAndGet();
      return CompletableFuture.completedFuture(new Price(article, 2));
    }

    @Cacheable(cacheNames = "later", sync = true)
    public CompletableFuture<Price> findLaterOnce(String article) {
      calls.incrementAndGet();
      return CompletableFuture.completedFuture(new Price(article, 3));
    }

    @CacheEvict(cacheNames = "prices", allEntries = true)
    public void forget() {}

    public int calls() {
      return calls.get();
    }
  }

  private static ApplicationContextRunner application(String... properties) {
    return new ApplicationContextRunner().withUserConfiguration(Application.class).withPropertyValues(properties);
  }

  private static ApplicationContextRunner inMemory(String... properties) {
    return application("nokv.in-memory=true").withPropertyValues(properties);
  }

  private static FailureAnalysis analysis(ApplicationContextRunner application) {
    var found = new ArrayList<FailureAnalysis>();
    FailureAnalyzer analyzer = new NoKVFailureAnalyzer();
    application.run(context -> {
      assertNotNull(context.getStartupFailure());
      found.add(analyzer.analyze(context.getStartupFailure()));
    });
    return found.getFirst();
  }

  /** By reflection, because the classes differ between the versions. */
  private static String health(ApplicationContext context) {
    Object health = ReflectionTestUtils.invokeMethod(context.getBean("nokvHealthIndicator"), "health");
    return health.toString();
  }

  private static double gauge(ApplicationContext context, String name) {
    return context.getBean(MeterRegistry.class).get(name).gauge().value();
  }

  @Test
  void theBuildRunsTheseTestsWithTheVersionThatItNames() {
    assertEquals(System.getProperty("expected.boot", SpringBootVersion.getVersion()), SpringBootVersion.getVersion());
  }

  @Test
  void cachedResultsSurviveARestartUntilTheyAreEvictedOrTheVersionChanges() {
    var application = application("nokv.directory=" + work).withUserConfiguration(Caching.class, Prices.class);
    Consumer<Prices> useAll = prices -> {
      assertEquals(new Price("tea", 30), prices.find("tea", 3));
      assertNull(prices.find("tea", 0));
      assertEquals(new Price("tea", 1), prices.findOnce("tea"));
      assertEquals(new Price("tea", 2), prices.findLater("tea").join());
      assertEquals(new Price("rum", 3), prices.findLaterOnce("rum").join());
    };
    application.run(context -> {
      useAll.accept(context.getBean(Prices.class));
      assertEquals(5, context.getBean(Prices.class).calls());
    });
    application.run(context -> {
      Prices prices = context.getBean(Prices.class);
      useAll.accept(prices);
      assertEquals(0, prices.calls());
      assertEquals(3, context.getBean(MeterRegistry.class).get("nokv.spring_cache.hits").tag("cache", "prices")
          .functionCounter().count());
      assertEquals(3, context.getBean(MeterRegistry.class).get("cache.gets")
          .tags("cache", "prices", "name", "prices", "cache.manager", "cacheManager", "result", "hit")
          .functionCounter().count());
      context.getBean(CacheManager.class).getCache("created later").put(1, 1);
      assertEquals(1, context.getBean(MeterRegistry.class).get("cache.puts").tag("cache", "created later")
          .functionCounter().count());
      Await.until("the entries are counted",
          () -> context.getBean(MeterRegistry.class).get("cache.size").tag("name", "prices").gauge().value() == 3);
      prices.forget();
      useAll.accept(prices);
      assertEquals(3, prices.calls());
    });
    application.withPropertyValues("nokv.cache.version=2").run(context -> {
      useAll.accept(context.getBean(Prices.class));
      assertEquals(5, context.getBean(Prices.class).calls());
    });
  }

  /** The application's package is that of this class; the value's class is below it. */
  @Test
  void aClassOfTheApplicationIsReadAfterARestartWithoutAProperty() {
    var application = application("nokv.directory=" + work).withUserConfiguration(Caching.class);
    var value = new CacheSettings(Duration.ZERO, Map.of(), true, "");
    application.run(context -> context.getBean(CacheManager.class).getCache("a").put(1, value));
    application.run(
        context -> assertEquals(value, context.getBean(CacheManager.class).getCache("a").get(1, Object.class)));
  }

  @Test
  void aClassOfALibraryIsReadAfterARestartOnlyIfAPropertyAllowsIt() {
    var application = application("nokv.directory=" + work).withUserConfiguration(Caching.class);
    var size = DataSize.ofBytes(7);
    application.run(context -> context.getBean(CacheManager.class).getCache("a").put(1, size));
    application.run(context -> assertNull(context.getBean(CacheManager.class).getCache("a").get(1)));
    application.withPropertyValues("nokv.cache.allowed-classes=other.Type,org.springframework.util.**")
        .run(context -> assertEquals(size, context.getBean(CacheManager.class).getCache("a").get(1, DataSize.class)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"memory-budget", "memory_budget", "memoryBudget"})
  void optionsOfTheEngineAreProperties(String spelling) {
    inMemory("nokv.engine." + spelling + "=48MiB", "nokv.engine.compression[0]=none", "nokv.txn.keep-versions=1h")
        .run(context -> assertEquals(48 << 20, gauge(context, "nokv.memory.limit_bytes")));
  }

  @Test
  void namedServicesRunWithTheirPropertiesUnlessTheStoreIsInMemory() {
    Path csv = work.resolve("csv");
    String[] service = {"nokv.services=metrics", "nokv.metrics.csv-dir=" + csv, "nokv.metrics.csv-interval=10ms"};
    inMemory(service).run(context -> context.getBean(KvStore.class));
    assertFalse(Files.exists(csv));
    application("nokv.directory=" + work.resolve("data")).withPropertyValues(service).run(context -> {
      context.getBean(KvStore.class);
      Await.until("the reporter writes", () -> Files.exists(csv.resolve("jvm.threads.csv")));
    });
  }

  @Test
  void variablesOfTheEnvironmentSetOptionsAndThoseOfOthersAreIgnored() {
    var variables = new SystemEnvironmentPropertySource("systemEnvironment",
        Map.of("NOKV_ENGINE_MEMORY_BUDGET", "40MiB", "NOKV_OPTS", "-Xmx1g"));
    inMemory().withInitializer(context -> context.getEnvironment().getPropertySources().addFirst(variables))
        .run(context -> assertEquals(40 << 20, gauge(context, "nokv.memory.limit_bytes")));
  }

  @Test
  void aTopologyFileDescribesTheStoreUnlessItIsInMemory() throws IOException {
    Path data = work.resolve("data");
    Path file = Files.writeString(work.resolve("nokv.conf"),
        "workdir = \"" + data + "\"\nengine.memory_budget = 32MiB");
    inMemory("nokv.config=" + file).run(context -> context.getBean(KvStore.class).put(KEY, KEY));
    assertFalse(Files.exists(data));
    application("nokv.config=" + file)
        .run(context -> assertEquals(32 << 20, gauge(context, "nokv.memory.limit_bytes")));
    assertTrue(Files.exists(data));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      nokv.engine.snyc=none              | nokv.engine.snyc is not a property; did you mean "nokv.engine.sync"? (set in
      nokv.engine.sync-interval=soon     | nokv.engine.sync-interval is "soon", expected a duration such as 30s (set in
      nokv.cache.enabled=maybe           | nokv.cache.enabled is "maybe", expected true or false
      nokv.cache.times-to-live.prices=-1 | nokv.cache.times-to-live.prices is "-1", expected a duration
      nokv.cache.max-sizes.prices=much   | nokv.cache.max-sizes.prices is "much", expected a size
      nokv.cache.allowed-classes=!a.B    | nokv.cache.allowed-classes: "!a.B" is no pattern of allowed classes
      nokv.config=nokv.conf              | nokv.directory does not apply together with nokv.config
      nokv.services=standby              | "standby", which is not installed; add the artifact nokv:nokv.standby
      nokv.directory=                    | nokv.directory is empty
      """)
  void mistakesAreExplained(String property, String expected) {
    String description = analysis(
        application("nokv.directory=" + work).withPropertyValues(property).withUserConfiguration(Caching.class))
        .getDescription();
    assertTrue(description.contains(expected), description);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anotherBeanWithTheNameOfTheStoreStays(boolean transactional) {
    inMemory("nokv.transactional=" + transactional).withBean("kvStore", String.class, () -> "own").run(context -> {
      assertEquals("own", context.getBean("kvStore"));
      assertEquals(transactional, context.getBean(KvStore.class) instanceof TransactionalStore);
    });
  }

  @Test
  void anOlderNettyIsExplained() {
    FailureAnalysis analysis = analysis(application().withBean(KvStore.class, () -> NoKVProperties.withNetty(() -> {
      throw new NoClassDefFoundError("io/netty/channel/MultiThreadIoEventLoopGroup");
    })));
    assertTrue(analysis.getDescription().contains("needs Netty 4.2"), analysis.getDescription());
    assertEquals("Correct the dependencies.", analysis.getAction());
  }

  @Test
  void choosingNoKVAndDisablingItIsExplained() {
    assertTrue(analysis(inMemory("spring.cache.type=nokv", "nokv.cache.enabled=false")
        .withUserConfiguration(Caching.class)).getDescription().contains("but nokv.cache.enabled is false"));
  }

  @Test
  void theNameOfACacheInAPropertyIsAnyText() {
    var environment = new StandardEnvironment();
    environment.getPropertySources().addFirst(new MapPropertySource("file", Map.of("size", "2",
        "nokv.cache.max-sizes.Ünï", "1", "nokv.cache.max-sizes.用户", "${size}", "nokv.cache.maxSizes.users:byId", "3",
        "nokv.cache.max-sizes[a b]", "4", "nokv.cache.max-sizes.a.b", "5")));
    environment.getPropertySources().addFirst(new MapPropertySource("first", Map.of("nokv.cache.max-sizes[Ünï]", "6")));
    assertEquals(Map.of("Ünï", 6L, "用户", 2L, "users:byId", 3L, "a b", 4L, "a.b", 5L),
        new NoKVProperties(environment).cacheSettings(List.of()).maxSizes());
  }

  @Test
  void aDirectoryThatCannotBeUsedIsExplainedButAFailureOfOtherCodeIsNot() throws IOException {
    Path data = work.resolve("data");
    try (KvStore _ = NoKV.open(data)) {
      assertTrue(analysis(application("nokv.directory=" + data)).getAction().startsWith("Stop the other"));
    }
    Path file = Files.createFile(work.resolve("file"));
    assertTrue(analysis(application("nokv.directory=" + file)).getDescription().contains(file.toString()));
    assertNull(analysis(inMemory().withBean(String.class, () -> {
      throw new InvalidArgumentException("a bug");
    })));
  }

  @Test
  void healthIsDownWhileTheStoreCannotBeWrittenOrRead() {
    inMemory().run(context -> {
      assertTrue(health(context).startsWith("UP {freeBytes="), health(context));
      try (var failed = new OwnMetrics(context.getBean(StoreOwner.class).metrics())) {
        assertTrue(context.getBean(StoreOwner.class).metrics().getNames().contains("lsm.read_only"));
        failed.gauge("lsm.read_only", () -> true);
        assertTrue(health(context).startsWith("DOWN {error=the store accepts no writes"), health(context));
        assertEquals(0, gauge(context, "nokv.node.ready"));
      }
      context.getBean(KvStore.class).close();
      assertTrue(health(context).startsWith("DOWN {error=a read failed"), health(context));
    });
    inMemory("management.health.defaults.enabled=false")
        .run(context -> assertFalse(context.containsBean("nokvHealthIndicator")));
  }

  /** The user is created before the store, and Spring does not know that it depends on it. */
  @Test
  void theStoreIsClosedAfterABeanThatLooksItUpLate() {
    var stores = new ArrayList<KvStore>();
    var versions = new ArrayList<Long>();
    inMemory().withBean("user", DisposableBean.class, () -> () -> versions.add(stores.getFirst().put(KEY, KEY)))
        .run(context -> stores.add(context.getBean(KvStore.class)));
    assertEquals(1, versions.size());
    assertThrows(ClosedException.class, () -> stores.getFirst().get(KEY));
  }

  @Test
  void theApplicationsOwnStoreGetsHealthAndCachesBesideItsKeys() {
    KvStore own = NoKV.options().vfs("mem").open();
    own.put(KEY, KEY);
    application().withBean("own", KvStore.class, () -> own)
        .withPropertyValues("nokv.cache.time-to-live=0s", "nokv.cache.times-to-live.later=1000d")
        .withUserConfiguration(Caching.class, Prices.class).run(context -> {
          assertSame(own, context.getBean(KvStore.class));
          assertTrue(health(context).startsWith("UP"));
          context.getBean(Prices.class).findOnce("tea");
          context.getBean(Prices.class).findLaterOnce("tea").join();
          KeyRange entries = KeyRange.prefix(new byte[] {'1'});
          Await.until("both are stored", () -> own.count(ColumnFamily.CACHE, entries) == 2);
          assertEquals(List.of(true, false),
              own.stream(ColumnFamily.CACHE, entries).map(entry -> entry.expiryMillis() > 0).toList());
          context.getBean(Prices.class).forget();
          assertArrayEquals(KEY, own.get(KEY));
          assertEquals(1, own.count(ColumnFamily.DEFAULT, KeyRange.ALL));
        });
  }

  @Test
  void cachesAreInTheStoreOnlyIfTheApplicationChoosesNoOthers() {
    inMemory().run(context -> assertEquals(Map.of(), context.getBeansOfType(CacheManager.class)));
    var caching = inMemory().withUserConfiguration(Caching.class);
    caching.run(context -> assertInstanceOf(NoKVCacheManager.class, context.getBean(CacheManager.class)));
    for (var other : List.of(caching.withPropertyValues("spring.cache.type=simple"),
        caching.withPropertyValues("nokv.cache.enabled=false").withClassLoader(new FilteredClassLoader("com.github")),
        caching.withBean(CacheManager.class, ConcurrentMapCacheManager::new))) {
      other.run(context -> assertInstanceOf(ConcurrentMapCacheManager.class, context.getBean(CacheManager.class)));
    }
  }

  @Test
  void anApplicationWithoutActuatorMicrometerAndTransactionsHasTheStore() {
    new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(NoKVAutoConfiguration.class))
        .withPropertyValues("nokv.in-memory=true").withClassLoader(new FilteredClassLoader("io.micrometer",
            "org.springframework.boot.actuate", "org.springframework.boot.health", "org.springframework.transaction"))
        .run(context -> {
          assertNull(context.getBean(KvStore.class).get(KEY));
          assertFalse(context.containsBean("nokvMetrics") || context.containsBean("nokvHealthIndicator"));
        });
  }

  @Test
  void idesAndTheGuideKnowEveryProperty() throws IOException {
    Config metadata = ConfigFactory.parseFile(
        Path.of("target/classes/META-INF/spring-configuration-metadata.json").toFile(),
        ConfigParseOptions.defaults().setSyntax(ConfigSyntax.JSON));
    List<String> names = metadata.getConfigList("properties").stream().map(entry -> entry.getString("name")).toList();
    assertTrue(names.containsAll(List.of("nokv.directory", "nokv.engine.memory-budget", "nokv.vlog.threshold",
        "nokv.txn.max-snapshot-age", "nokv.oracle.window", "nokv.cache.times-to-live")), names.toString());
    assertTrue(metadata.getConfigList("hints").stream().anyMatch(hint -> hint.getString("name")
        .equals("nokv.engine.sync") && hint.getConfigList("values").getFirst().getString("value").equals("always")));
    String guide = Files.readString(Path.of("../../docs/guide/spring-boot.md"));
    assertEquals(List.of(), names.stream()
        .filter(name -> name.matches("nokv\\.(cache\\.)?[a-z-]+") && !guide.contains("| `" + name)).toList());
  }
}
