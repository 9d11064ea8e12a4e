package nokv.redis.bloom;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import java.util.List;
import nokv.redis.CommandBinder;
import nokv.redis.RedisModule;
import nokv.redis.ValueType;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.testkit.RawClient;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A plugin that was written before this module keeps its name, its commands and its types. */
final class OtherPluginTest {
  private record Other(String name, String command, List<ValueType> types) implements RedisModule {
    @Override
    public String commandTable() {
      return command + ": Replies its origin\n  1.0.0 1 NONE fast\n";
    }

    @Override
    public void bind(CommandBinder commands, Options options, Environment environment) {
      commands.bind(command, call -> call.reply().simple("other"));
    }
  }

  @ParameterizedTest
  @CsvSource({"bloom,bf.add,own,false", "z,cf.del,own,false", "z,z.add,mbbloomcf,false", "bloom,bf.more,own,true"})
  void theModuleGivesWayOnlyInAClash(String name, String command, String type, boolean stays) throws Exception {
    var other = new Other(name, command, List.of(new ValueType(type, 1)));
    PluginRegistry plugins = PluginRegistry.installed().with(RedisModule.class, other);
    NodeConfig config = NodeConfig.embedded("unused").with("resp", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    try (var threads = Environment.system(2, 256 << 20, new MetricRegistry());
        var node = Node.assemble(config, threads.environment(), plugins)) {
      var frontend = node.frontend("resp");
      frontend.ready().toCompletableFuture().join();
      try (var client = new RawClient(frontend.address())) {
        assertEquals("+other\r\n", client.call(command));
        assertEquals(stays, client.call("BF.CARD k").equals(":0\r\n"));
      }
    }
  }
}
