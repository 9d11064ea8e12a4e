package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.Reader;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.Tuple;
import nokv.api.WriteBatch;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.PluginRegistry;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: every duration and number of the API works or is refused with a message, and harms no other client. Method:
 * find the methods of {@code nokv.api} by reflection, and call each with extreme values. After each call, another
 * client writes and reads.
 */
final class ExtremeArgumentsTest {
  private static final int TIMEOUT_SECONDS = 30;
  private static final Path API = Path.of("../nokv.spi/src/main/java/nokv/api");
  private static final List<Duration> DURATIONS = List.of(Duration.ZERO, Duration.ofNanos(1), Duration.ofNanos(-1),
      Duration.ofDays(-36_500), Duration.ofMillis(Long.MIN_VALUE), Duration.ofSeconds(Long.MIN_VALUE),
      Duration.ofMillis(Integer.MAX_VALUE + 1L), Duration.ofSeconds(Integer.MAX_VALUE + 1L),
      Duration.ofNanos(Long.MAX_VALUE), Duration.of(Long.MAX_VALUE, ChronoUnit.MICROS),
      Duration.ofMillis(Long.MAX_VALUE), Duration.ofSeconds(Long.MAX_VALUE), ChronoUnit.FOREVER.getDuration());
  private static final Map<Class<?>, List<?>> EXTREMES = Map.of(Duration.class, DURATIONS,
      int.class, List.of(Integer.MIN_VALUE, -1, 0, 1, Integer.MAX_VALUE),
      long.class, List.of(Long.MIN_VALUE, -1L, 0L, 1L, Integer.MAX_VALUE + 1L, Long.MAX_VALUE));
  /** They compute with their numbers, and reach no store. */
  private static final Set<Class<?>> PURE = Set.of(Timestamp.class, Tuple.class);
  private static final List<Class<?>> REFUSALS = List.of(InvalidArgumentException.class, IllegalArgumentException.class,
      ConfigException.class, SnapshotTooOldException.class);
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] OTHER_KEY = {0};

  @TempDir
  Path directory;
  private final List<String> faults = new ArrayList<>();
  private long calls;

  @Test
  void anEmbeddedStoreTakesOrRefusesEveryExtremeArgument() throws Exception {
    try (KvStore store = NoKV.options().directory(directory.resolve("db")).vfs("mem").open()) {
      tryAll(store, store);
    }
  }

  @Tag("slow")
  @Test
  void aClusterTakesOrRefusesEveryExtremeArgument() throws Exception {
    Path file = Files.writeString(directory.resolve("cluster.conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:%d" }]
        regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 101 }] }]
        plugins.vfs = mem
        """.formatted(FreePorts.free()));
    var plugins = PluginRegistry.installed();
    var config = new HoconTopologyReader().read(file, Map.of(), plugins).withStoreId(1L);
    try (var threads = Environment.system(2, 128 << 20, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), plugins)) {
      KvStore other = node.store();
      try (KvStore store = NoKV.fromConfig(file)) {
        tryAll(store, other);
      }
    }
  }

  @Test
  void aMemoryBudgetOfAnySizeOpensOrIsRefused() {
    for (Object bytes : EXTREMES.get(long.class)) {
      try (KvStore store = NoKV.options().directory(directory).vfs("mem").memory(new MemoryBudget((Long) bytes))
          .open()) {
        writeAndRead(store);
      } catch (RuntimeException e) {
        judge("a budget of " + bytes, e);
      }
    }
    assertEquals(List.of(), faults);
  }

  private void tryAll(KvStore store, KvStore other) throws Exception {
    writeAndRead(other);
    for (Method method : methods()) {
      Class<?>[] types = method.getParameterTypes();
      for (int position = 0; position < types.length; position++) {
        for (Object value : EXTREMES.getOrDefault(types[position], List.of())) {
          String what = method + " with " + value;
          try {
            if (method.getDeclaringClass() == ChangeStream.class) tryWait(store, other, method, (Duration) value);
            else tryCall(store, method, position, value);
          } catch (InvocationTargetException | ExecutionException e) {
            judge(what, e.getCause());
          } catch (RuntimeException | AssertionError e) {
            judge(what, e);
          }
          writeAndRead(other);
        }
      }
    }
    assertTrue(calls > 300, calls + " calls");
    assertEquals("", String.join("\n", faults));
  }

  private static List<Method> methods() throws IOException, ClassNotFoundException {
    var types = new ArrayList<Class<?>>();
    try (var files = Files.list(API)) {
      for (String name : files.map(file -> file.getFileName().toString()).filter(name -> !name.contains("-"))
          .toList()) {
        types.addAll(List.of(Class.forName("nokv.api." + name.replace(".java", "")).getNestMembers()));
      }
    }
    return types.stream().filter(type -> Modifier.isPublic(type.getModifiers()) && !PURE.contains(type))
        .flatMap(type -> Arrays.stream(type.getDeclaredMethods()))
        .filter(method -> Modifier.isPublic(method.getModifiers()))
        .filter(method -> Arrays.stream(method.getParameterTypes()).anyMatch(EXTREMES::containsKey))
        .sorted(Comparator.comparing(Method::toString)).toList();
  }

  private void judge(String what, Throwable thrown) {
    boolean refused = REFUSALS.contains(thrown.getClass()) && thrown.getMessage() != null;
    if (!refused) faults.add(what + ": " + thrown + " at " + thrown.getStackTrace()[0]);
  }

  private void writeAndRead(KvStore store) {
    byte[] value = Codec.LONG.encode(++calls);
    store.put(OTHER_KEY, value);
    assertArrayEquals(value, store.get(OTHER_KEY));
  }

  /** Calls a method, and commits what it has written. A reader and a map are tried within a transaction too. */
  private void tryCall(KvStore store, Method method, int position, Object value) throws Exception {
    Class<?> owner = method.getDeclaringClass();
    for (boolean within : owner == Reader.class || owner == NamedMap.class ? List.of(false, true) : List.of(false)) {
      byte[] key = Codec.LONG.encode(++calls);
      NamedMap<byte[], Long> map = store.map("extremes", Codec.BYTES, Codec.LONG);
      var batch = new WriteBatch();
      boolean managed = method.getName().equals("commitAt");
      try (Transaction transaction = store.begin(
          managed ? TransactionOptions.managed(store.put(key, key)) : TransactionOptions.READ_WRITE)) {
        Map<Class<?>, Object> samples = samples(key);
        samples.putAll(Map.of(KvStore.class, store, Transaction.class, transaction, WriteBatch.class, batch,
            Reader.class, within ? transaction : store, NamedMap.class, within ? map.in(transaction) : map));
        samples.put(NamedMap.Writes.class, map.in(batch));
        if (managed) transaction.put(FAMILY, key, key);
        Object[] arguments = arguments(method, samples, key);
        arguments[position] = value;
        Object result = method.invoke(Modifier.isStatic(method.getModifiers()) ? null : sample(samples, owner),
            arguments);
        if (result instanceof CompletionStage<?> stage) result = await(stage);
        if (result instanceof ChangeStream stream) await(stream.nextAsync(Duration.ZERO));
        if (result instanceof TransactionOptions options) store.begin(options).close();
        if (result instanceof AutoCloseable opened) opened.close();
        if (!managed) transaction.commit();
        store.write(batch);
      }
      if (value instanceof Duration ttl && ttl.isPositive() && ttl.toDays() > 0) {
        assertTrue(owner.getNestHost() == NamedMap.class ? map.contains(key) : store.contains(FAMILY, key),
            "it has expired");
      } else if (value instanceof Duration ttl && ttl.isNegative()) {
        assertTrue(!map.contains(key) && !store.contains(FAMILY, key), "it has not expired");
      }
    }
  }

  private Map<Class<?>, Object> samples(byte[] key) {
    Path folder = directory.resolve("folder-" + calls);
    var samples = new HashMap<Class<?>, Object>(Map.of(byte[].class, key, ColumnFamily.class, FAMILY,
        KeyRange.class, KeyRange.ALL, Direction.class, Direction.FORWARD, String.class, "resp", Path.class, folder,
        List.class, List.of(folder.resolve("backup")), ChangeOption[].class, new ChangeOption[0]));
    samples.put(LongConsumer.class, (LongConsumer) _ -> {});
    samples.put(TransactionOptions.class, TransactionOptions.SERIALIZABLE);
    samples.put(Consumer.class, (Consumer<Transaction>) transaction -> transaction.put(key, key));
    samples.put(Function.class, (Function<Transaction, Long>) transaction -> transaction.increment(FAMILY, key, 1));
    samples.put(NoKV.OpenOptions.class, NoKV.options().directory(folder).vfs("mem"));
    return samples;
  }

  /** The first argument without a type is the key of a map, and the others are values. */
  private static Object[] arguments(Method method, Map<Class<?>, Object> samples, byte[] key) {
    var untyped = Stream.<Object>of(key, 1L, 1L).iterator();
    Object[] arguments = Arrays.stream(method.getParameterTypes())
        .map(type -> type == Object.class ? untyped.next() : EXTREMES.containsKey(type) ? 1 : sample(samples, type))
        .toArray();
    // The key is new, so the expected value, before the new one and its lifetime, is none.
    if (method.getName().equals("compareAndSet")) arguments[arguments.length - 3] = null;
    return arguments;
  }

  private static Object sample(Map<Class<?>, Object> samples, Class<?> type) {
    assertTrue(samples.containsKey(type), "this test needs a sample of " + type);
    return samples.get(type);
  }

  /** A short wait ends by itself. A long one ends with the next write, and not before. */
  private void tryWait(KvStore store, KvStore other, Method method, Duration wait) throws Exception {
    byte[] key = Codec.LONG.encode(++calls);
    NamedMap<byte[], Long> map = store.map("waits " + calls, Codec.BYTES, Codec.LONG);
    try (ChangeStream changes = store.changes(FAMILY, KeyRange.prefix(key), store.put(key, key));
        ChangeStream feed = store.feed("feed", FAMILY, KeyRange.prefix(key));
        ChangeStream ofMap = map.feed("of the map")) {
      var waits = new ArrayList<CompletionStage<?>>();
      for (ChangeStream stream : List.of(changes, feed, ofMap)) {
        Await.until("the stream has nothing left",
            () -> ((ChangeBatch) await(stream.nextAsync(Duration.ZERO))).changes().isEmpty());
        waits.add((CompletionStage<?>) method.invoke(stream, wait));
      }
      boolean isLong = wait.toDays() > 0;
      if (isLong) {
        writeAndRead(other);
        other.put(key, key);
        other.map(map.name(), Codec.BYTES, Codec.LONG).put(key, 1L);
      }
      for (var each : waits) assertEquals(isLong ? 1 : 0, ((ChangeBatch) await(each)).changes().size());
    } finally {
      store.feeds().forEach(feed -> store.dropFeed(feed.name()));
    }
  }

  private static Object await(CompletionStage<?> stage) throws Exception {
    return stage.toCompletableFuture().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }
}
