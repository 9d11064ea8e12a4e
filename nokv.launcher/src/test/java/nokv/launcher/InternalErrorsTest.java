package nokv.launcher;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.service.Health;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: after an unexpected exception, the next client's write works or the node has stopped with the reason. No caller
 * waits for ever, and no acknowledged write is lost. Method: note every place at which some writes call a plugin, the
 * clock, an executor or a metric. Then throw at each place in turn, and restart the nodes that stop.
 */
final class InternalErrorsTest {
  private static final int TIMEOUT_SECONDS = 30;
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] HOT_KEY = {1};
  /** Goes to the value log. */
  private static final byte[] LARGE = new byte[40_000];

  @TempDir
  Path directory;
  private final ThrowingCalls calls = new ThrowingCalls();
  /** The first one is the client. */
  private final List<Machine> machines = new ArrayList<>();
  private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
  private int keys;

  private final class Machine {
    private final NodeConfig config;
    private final Vfs disk = MemVfs.plain();
    private Environment.Owned threads;
    private ServiceHost host;

    Machine(NodeConfig config) {
      this.config = config.with("engine", "reserve_size", "0").with("vlog", "threshold", "32KiB");
      machines.add(this);
    }

    void start() {
      threads = Environment.system(2, 64 << 20, new MetricRegistry());
      host = new ServiceHost(Node.assemble(config, calls.around(threads.environment()), calls.plugins(disk)),
          List.of());
      host.openNode(List.of(), _ -> {});
    }

    boolean hasStopped() {
      return host.node().environment().events().after(0).stream()
          .anyMatch(event -> event.kind().equals("internal-error"));
    }

    void close() {
      try (var _ = threads) {
        if (host != null) host.close();
      }
    }
  }

  @AfterEach
  void closeMachines() {
    for (Machine machine : machines) assertTrue(ends("the close", machine::close));
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(strings = {"always", "interval"})
  void aNodeGoesOnOrStopsAfterAnExceptionAtEachStageOfAWrite(String sync) {
    new Machine(NodeConfig.embedded("db").with("engine", "sync", sync).with("engine", "sync_interval", "1ms")
        .with("oracle", "window", "10ms")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()))).start();
    throwAtEachPlace(_ -> true, true);
  }

  /** With one store, no failover hides a store that is half alive. */
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aClusterGoesOnOrItsProcessStopsAfterAnExceptionAtEachStageOfAWrite(int stores) throws IOException {
    String list = IntStream.rangeClosed(1, stores)
        .mapToObj(id -> "{ store_id = " + id + ", listen_addr = \"127.0.0.1:" + FreePorts.free() + "\" }")
        .collect(Collectors.joining(", "));
    String peers = IntStream.rangeClosed(1, stores).mapToObj(id -> "{ store_id = " + id + ", peer_id = " + id + " }")
        .collect(Collectors.joining(", "));
    Path file = Files.writeString(directory.resolve("cluster.conf"), """
        stores = [%s]
        regions = [{ id = 1, peers = [%s] }]
        plugins.vfs = mem
        raft { tick = 15ms, attempt_timeout = 500ms, request_deadline = 1s }
        tso.lease = 300ms
        """.formatted(list, peers));
    NodeConfig config = new HoconTopologyReader().read(file, Map.of(), PluginRegistry.installed());
    new Machine(config);
    for (long id = 1; id <= stores; id++) new Machine(config.withStoreId(id));
    machines.reversed().forEach(Machine::start);
    // The files of further stores add nothing but restarts.
    throwAtEachPlace(place -> stores == 1 || !place.startsWith("Vfs") && !place.startsWith("ValueStore"), false);
  }

  /** @param both true to throw an exception and an error at each place; false to alternate */
  private void throwAtEachPlace(Predicate<String> tried, boolean both) {
    awaitService("the start");
    calls.note(() -> IntStream.range(0, 3).forEach(_ -> write("no exception")));
    int thrown = 0;
    boolean error = false;
    for (String place : calls.places.stream().filter(tried).toList()) {
      for (int i = 0; i < (both ? 2 : 1); i++) {
        error = !error;
        String what = (error ? "an error at " : "an exception at ") + place;
        if (calls.throwAt(place, error, () -> write(what))) thrown++;
        awaitService(what);
      }
    }
    assertTrue(thrown > 30, "only " + thrown + " exceptions, at " + calls.places);
    for (Machine machine : machines) machine.close();
    machines.reversed().forEach(Machine::start);
    awaitService("the last restart");
    var lost = new ConcurrentSkipListSet<>(acknowledged);
    Await.until("all keys are read",
        () -> ends("the last restart", () -> lost.removeIf(key -> store().get(key.getBytes(UTF_8)) != null)));
    assertEquals(Set.of(), lost, "acknowledged writes are lost");
  }

  private KvStore store() {
    return machines.getFirst().host.store();
  }

  /** Writes in each way, and flushes. Each call may fail, but must end. */
  private void write(String what) {
    KvStore store = store();
    write(what, key -> store.put(key, key));
    write(what, key -> store.writeAsync(new WriteBatch().put(FAMILY, key, LARGE).put(FAMILY, HOT_KEY, key))
        .toCompletableFuture().join());
    write(what, key -> {
      try (var transaction = store.begin()) {
        transaction.get(HOT_KEY);
        transaction.put(FAMILY, HOT_KEY, key);
        transaction.put(FAMILY, key, key);
        transaction.commitAsync().toCompletableFuture().join();
      }
    });
    ends(what, () -> machines.getLast().host.node().engine().flush().toCompletableFuture().join());
  }

  private void write(String what, Consumer<byte[]> write) {
    // Each further write to a store that has stopped would take its whole deadline.
    if (machines.stream().anyMatch(Machine::hasStopped)) return;
    String key = ++keys + " after " + what;
    if (ends(what, () -> write.accept(key.getBytes(UTF_8)))) acknowledged.add(key);
  }

  /** Runs a call on a thread of its own. Returns false if it has failed. */
  private static boolean ends(String what, Runnable call) {
    try {
      CompletableFuture.runAsync(call, task -> Thread.ofPlatform().daemon().start(task))
          .get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
      return true;
    } catch (ExecutionException e) {
      return false;
    } catch (TimeoutException | InterruptedException e) {
      return fail("a caller waits for ever after " + what, e);
    }
  }

  /** A cluster needs some time for an election, and for the locks of the failed transaction. */
  private void awaitService(String what) {
    BooleanSupplier works = () -> {
      for (Machine machine : machines) if (machine.hasStopped()) checkAndRestart(machine, what);
      return ends(what, this::writeAndRead) && machines.stream().noneMatch(Machine::hasStopped);
    };
    Await.until("a write works, or a node has stopped, after " + what, works::getAsBoolean);
  }

  private void writeAndRead() {
    byte[] value = Integer.toString(++keys).getBytes(UTF_8);
    store().put(HOT_KEY, value);
    store().transact(transaction -> transaction.put(FAMILY, HOT_KEY, value));
    try (Snapshot snapshot = store().snapshot()) {
      assertArrayEquals(value, snapshot.get(HOT_KEY));
    }
    machines.getLast().host.node().engine().flush().toCompletableFuture().join();
  }

  private static void checkAndRestart(Machine machine, String what) {
    KvStore store = machine.host.store();
    for (Runnable call : List.<Runnable>of(() -> store.put(HOT_KEY, HOT_KEY), () -> store.get(HOT_KEY), store::begin)) {
      String message = assertThrows(NoKVException.class, call::run, what).getMessage();
      assertTrue(message.contains("internal error") && message.contains(ThrowingCalls.MESSAGE), what + ": " + message);
    }
    Health health = machine.host.health();
    assertFalse(health.isReady(), what);
    assertTrue(health.reason().contains(ThrowingCalls.MESSAGE), what + ": " + health);
    assertTrue(ends("the close after " + what, machine::close), "the close fails after " + what);
    machine.start();
  }

  @Test
  void aCallbackThatThrowsFailsOnlyItsOwnStage() {
    new Machine(NodeConfig.embedded("db")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()))).start();
    var stages = IntStream.range(0, 100)
        .mapToObj(_ -> store().writeAsync(new WriteBatch().put(FAMILY, HOT_KEY, HOT_KEY)).thenRun(() -> {
          throw new InternalError(ThrowingCalls.MESSAGE);
        })).toList();
    for (var stage : stages) assertFalse(ends("a callback", () -> stage.toCompletableFuture().join()));
    assertTrue(ends("a callback", this::writeAndRead));
  }

  /** A server whose file system throws at a sync once the standard input has a byte. */
  static final class FailingServer {
    private FailingServer() {}

    public static void main(String[] arguments) throws IOException {
      var calls = new ThrowingCalls();
      var out = new PrintWriter(System.out, true, UTF_8);
      Thread.ofPlatform().start(() -> Main.run(calls.plugins(MemVfs.plain()), out, out, arguments));
      if (System.in.read() >= 0) calls.throwAtNext("VfsFile.sync in Wal.java");
    }
  }

  @Test
  void aServerThatHasStoppedEndsWithAMessage() throws Exception {
    int port = FreePorts.free();
    Path log = directory.resolve("log");
    Process server = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), FailingServer.class.getName(), "serve",
        "-Dplugins.vfs=mem", "-Dengine.reserve_size=0", "-Dmetrics.listen_addr=127.0.0.1:0",
        "-Dresp.listen_addr=127.0.0.1:" + port).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      Await.result("the server is ready", () -> Files.readString(log), text -> text.contains("nokv: ready"));
      server.getOutputStream().write(1);
      server.getOutputStream().flush();
      Await.until("the server ends", () -> {
        try (var client = new RawClient(new InetSocketAddress("127.0.0.1", port))) {
          client.call("SET k v");
        } catch (IOException e) {
          // It is ending.
        }
        return !server.isAlive();
      });
      String output = Files.readString(log);
      assertEquals(1, server.exitValue(), output);
      assertTrue(output.contains("nokv: the node has stopped after an internal error"), output);
    } finally {
      server.destroyForcibly();
    }
  }
}
