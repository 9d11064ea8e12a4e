package nokv.protocol.resp.commands.module;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.redis.RedisModule;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Topology;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;

/** Starts servers with modules, and closes them and their clients after a test. */
abstract class ModuleServers {
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  /** The options of the next servers. */
  NodeConfig config = NodeConfig.embedded("unused").with("resp", "listen_addr", "127.0.0.1:0");
  final KvStore store = newStore();

  final <T extends AutoCloseable> T closeLater(T part) {
    opened.push(part);
    return part;
  }

  final KvStore newStore() {
    return closeLater(NoKV.options().vfs("mem").set("engine.sync", "none").open());
  }

  /** Makes the next servers behave as gateways of a cluster. */
  final void useGateways() {
    String address = "127.0.0.1:1";
    config = config
        .withTopology(
            new Topology(8, null, List.of(new Topology.Store(1, address, address, address, address)), List.of()));
  }

  static ProtocolFrontendProvider provider(RedisModule... modules) {
    PluginRegistry plugins = PluginRegistry.installed();
    for (RedisModule module : modules) plugins = plugins.with(RedisModule.class, module);
    return plugins.get(ProtocolFrontendProvider.class, "resp");
  }

  final TestServer start(KvStore served, RedisModule... modules) {
    ProtocolFrontendProvider provider = provider(modules);
    var threads = closeLater(Environment.system(2, 64 << 20, new MetricRegistry()));
    var frontend = closeLater(provider.open(threads.environment(), config.options(provider), config, served, Map::of));
    return new TestServer(served, threads, frontend, false);
  }

  final void stop(TestServer server) {
    opened.remove(server.frontend());
    server.frontend().close();
  }

  final RawClient client(TestServer server) throws IOException {
    return closeLater(server.client());
  }

  /** Returns a reply in one line, without the lengths of its strings. */
  static String plain(String reply) {
    return reply.replaceAll("\\$\\d+\r\n", "").replace("\r\n", " ").strip();
  }

  /** Checks a conversation: each line has a command, an arrow and the {@link #plain} reply, or its start and dots. */
  static void assertReplies(RawClient client, String conversation) throws IOException {
    for (String line : conversation.lines().toList()) {
      String[] parts = line.split(" -> ");
      String reply = plain(client.call(parts[0]));
      boolean start = parts[1].endsWith("...") && reply.startsWith(parts[1].replace("...", ""));
      if (!start) Assertions.assertEquals(parts[1], reply, parts[0]);
    }
  }

  @AfterEach
  final void closeAll() throws Exception {
    while (!opened.isEmpty()) opened.pop().close();
  }
}
