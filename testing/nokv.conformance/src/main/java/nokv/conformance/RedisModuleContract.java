package nokv.conformance;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.redis.RedisModule;
import nokv.redis.RedisValue;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontend;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Contract of a {@link RedisModule}, its commands and its types. The tests send the example commands of the subclass to
 * servers in memory, so {@code nokv.protocol.resp}, {@code nokv.engine.lsm}, {@code nokv.vlog} and {@code nokv.vfs}
 * must be on the class path. The servers' clock stands still and each sample has the same seed, so that equal
 * commands have equal replies.
 *
 * <p>Preview.
 */
public abstract class RedisModuleContract extends ProviderContract<RedisModule> {
  private static final Pattern BULK = Pattern.compile("\\$\\d+\r\n(.*)\r\n");

  private final ManualClock stoppedClock = new ManualClock();
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  /**
   * Returns commands that change keys, as they are typed in {@code redis-cli}. They run in order on an empty server,
   * must succeed without blocking, and should leave a key of each type. Names of keys have no spaces or quotes.
   *
   * @return the commands
   */
  protected abstract List<String> writes();

  /**
   * Returns commands that show what the {@link #writes} have left, and change nothing.
   *
   * @return the commands
   */
  protected abstract List<String> reads();

  /**
   * Starts a server with the module, for further tests. It is closed after the test.
   *
   * @return a client of the server
   */
  protected final RawClient startServer() throws IOException {
    return start(provider());
  }

  private RawClient start(RedisModule module) throws IOException {
    var threads = Environment.system(2, 256 << 20, new MetricRegistry());
    opened.push(threads);
    NodeConfig config = withOptions(NodeConfig.embedded("unused")).with("resp", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    Environment real = threads.environment();
    var repeatable = new Environment(stoppedClock, real.io(), real.background(), real.timer(),
        () -> isSampling() ? 1 : real.random().getAsLong(), real.memory(), real.metrics(), real.syncs());
    var node = Node.assemble(config, repeatable, PluginRegistry.installed().with(RedisModule.class, module));
    opened.push(node);
    ProtocolFrontend frontend = node.frontend("resp");
    Stages.await(frontend.ready());
    var client = new RawClient(frontend.address());
    opened.push(client);
    return client;
  }

  /** Returns true within a method of a value. Other random numbers, such as the IDs of servers, must differ. */
  private static boolean isSampling() {
    return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
        .walk(frames -> frames.anyMatch(frame -> RedisValue.class.isAssignableFrom(frame.getDeclaringClass())));
  }

  @AfterEach
  final void closeServers() throws Exception {
    while (!opened.isEmpty()) opened.pop().close();
  }

  /** Returns each command with its reply, none of which may be an error. */
  private static List<String> run(RawClient client, List<String> commands) throws IOException {
    var replies = new ArrayList<String>();
    for (String command : commands) {
      String reply = client.call(command);
      assertFalse(reply.startsWith("-"), () -> command + " replies " + reply.strip());
      replies.add(command + " -> " + reply);
    }
    return replies;
  }

  private List<String> examples() {
    return Stream.concat(writes().stream(), reads().stream()).toList();
  }

  private static List<String> strings(String reply) {
    return BULK.matcher(reply).results().map(bulk -> bulk.group(1)).toList();
  }

  private static List<String> keys(RawClient client) throws IOException {
    return strings(client.call("KEYS *"));
  }

  @Test
  void everyCommandIsDocumentedAndHasAnExample() throws IOException {
    RawClient client = startServer();
    assertTrue(strings(client.call("MODULE LIST")).contains(provider().listedName()));
    for (String name : strings(client.call("COMMAND LIST FILTERBY MODULE " + provider().listedName()))) {
      assertTrue(strings(client.call("COMMAND DOCS " + name)).contains("summary"), name);
      String start = name.replace('|', ' ') + " ";
      assertTrue(examples().stream().anyMatch(example -> (example + " ").toLowerCase(Locale.ROOT).startsWith(start)),
          () -> "neither writes() nor reads() has the command " + name);
    }
  }

  @Test
  void repliesAreCompleteInResp3AndInATransaction() throws IOException {
    RawClient client = startServer();
    run(client, List.of("HELLO 3"));
    var replies = new StringBuilder("*" + examples().size() + "\r\n");
    for (String reply : run(client, examples())) replies.append(reply.substring(reply.indexOf(" -> ") + 4));
    run(client, List.of("FLUSHALL", "MULTI"));
    run(client, examples());
    assertEquals(replies.toString(), client.call("EXEC"));
  }

  /** Every handler runs twice, and its first run is discarded, as after a conflict with another gateway. */
  @Test
  void aHandlerThatRunsAgainHasTheSameEffect() throws IOException {
    assertEquals(run(startServer(), examples()), run(start(new RepeatingModule(provider())), examples()),
        "a handler depends on, or changes, something outside of its call");
  }

  @Test
  void readsChangeNothing() throws IOException {
    RawClient client = startServer();
    run(client, writes());
    for (String key : keys(client)) client.call("WATCH " + key);
    assertEquals(run(client, reads()), run(client, reads()));
    client.call("MULTI");
    assertEquals("*0\r\n", client.call("EXEC"), "a command of reads() has written a key");
  }

  @Test
  void missingKeysAndKeysOfAnotherTypeFailNoHandler() throws IOException {
    RawClient client = startServer();
    run(client, writes());
    List<String> keys = keys(client);
    for (String command : examples()) {
      for (boolean exists : List.of(false, true)) {
        client.call("FLUSHALL");
        if (exists) for (String key : keys) client.call("RPUSH " + key + " item");
        // In a transaction, a blocking command does not wait.
        run(client, List.of("MULTI", command, "EXEC"));
      }
    }
  }

  @Test
  void valuesSurviveDumpAndRestoreAtAnotherServer() throws IOException {
    RawClient source = startServer();
    RawClient target = startServer();
    run(source, writes());
    for (String key : keys(source)) {
      String dump = source.call("DUMP " + key);
      String ttl = source.call("PTTL " + key).substring(1).strip().replace("-1", "0");
      target.command(Stream.of("RESTORE", key, ttl, dump.substring(dump.indexOf('\n') + 1, dump.length() - 2))
          .map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
      assertEquals("+OK\r\n", target.reply(), "RESTORE " + key);
    }
    assertEquals(run(source, reads()), run(target, reads()));
  }

  @Test
  void valuesSurviveRenaming() throws IOException {
    RawClient client = startServer();
    run(client, writes());
    List<String> before = run(client, reads());
    for (String key : keys(client)) run(client, List.of("COPY " + key + " __copy__", "RENAME __copy__ " + key));
    assertEquals(before, run(client, reads()));
  }

  @Test
  void aReplicaFollowsEveryWrite() throws IOException {
    RawClient primary = startServer();
    RawClient replica = startServer();
    run(replica, List.of("REPLICAOF 127.0.0.1 " + primary.socket().getPort()));
    int count = 0;
    for (String write : Stream.concat(Stream.of("PING"), writes().stream()).toList()) {
      String mark = Integer.toString(++count);
      run(primary, List.of(write, "SET __position__ " + mark));
      Await.result("the replica applies " + write, () -> replica.call("GET __position__"),
          reply -> strings(reply).contains(mark));
    }
    assertEquals(run(primary, reads()), run(replica, reads()));
  }
}
