package nokv.launcher;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import nokv.launcher.cli.RedisClient;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PeriodicTask;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Gets the code of the Redis server compiled in a store that has had no clients. After a failover, that store would
 * meet the full load with interpreted code, which costs more latency than its cold caches. Thread-safe.
 *
 * <p>The commands go to a scratch server in this process, so that they touch neither the data nor the statistics. It
 * keeps its keys in memory, listens on a loopback port with a random password, and is closed after the last round.
 */
final class FollowerWarmUp implements AutoCloseable {
  /** A store that has just started needs its processors to catch up. */
  static final Duration DELAY = Duration.ofMinutes(1);
  static final Duration PAUSE = Duration.ofMillis(30);
  /** The JVM compiles a method after 200 to 300 calls. */
  static final int ROUNDS = 400;
  /** A store that has executed so many commands is warm. */
  static final int ENOUGH_COMMANDS = 5000;
  private static final long MEMORY_BYTES = 8 << 20;
  private static final List<String> COMMANDS = List.of("SET key value", "GET key", "SET lock 1 NX PX 100",
      "MSET a 1 b 2", "MGET a b", "INCR number", "EXPIRE number 100", "HSET hash name value", "HGETALL hash",
      "LPUSH list a", "RPOP list", "ZADD sorted 1 a", "ZRANGE sorted 0 9", "DEL key hash sorted",
      "EVAL return(redis.call('INCR',KEYS[1])) 1 number");

  private final Environment environment;
  private final PeriodicTask task;
  private final ServiceLifecycle scratch = new ServiceLifecycle();
  private @Nullable RedisClient client;
  private int rounds;
  private boolean closed;

  FollowerWarmUp(Environment environment) {
    this.environment = environment;
    task = PeriodicTask.paced(environment, "warm-up", DELAY, this::step);
    task.wake();
  }

  private synchronized Duration step() {
    if (closed || rounds == ROUNDS || environment.metrics().counter("resp.commands").getCount() >= ENOUGH_COMMANDS) {
      close();
      return PAUSE;
    }
    try {
      if (client == null) client = openScratchServer();
      for (String command : COMMANDS) client.call(command);
      rounds++;
    } catch (IOException | RuntimeException e) {
      LoggerFactory.getLogger("nokv.launcher")
          .info("the warm-up has failed, so the first seconds as primary will be slower: {}", e.toString());
      close();
    }
    return PAUSE;
  }

  private RedisClient openScratchServer() throws IOException {
    String password = UUID.randomUUID().toString();
    NodeConfig config = NodeConfig.embedded("warm-up")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of("resp")))
        .with("engine", "wal_segment_size", "1MiB")
        .with("resp", "listen_addr", "127.0.0.1:0").with("resp", "requirepass", password)
        .with("resp", "io_threads", 1).with("resp", "max_connections", 1);
    var threads = scratch.register(Environment.system(1, MEMORY_BYTES, new MetricRegistry()));
    // Without the plugins of third parties, which may not expect a second server in their process.
    Node node = scratch.register(Node.assemble(config, threads.environment(), PluginRegistry.installed()));
    var opened = scratch.register(new RedisClient(((InetSocketAddress) node.frontend("resp").address()).getPort()));
    opened.call("AUTH " + password);
    return opened;
  }

  synchronized int rounds() {
    return rounds;
  }

  @Override
  public synchronized void close() {
    closed = true;
    task.close();
    scratch.close();
    client = null;
  }
}
