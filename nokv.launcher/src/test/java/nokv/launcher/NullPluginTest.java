package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.function.BiFunction;
import nokv.api.ConfigException;
import nokv.runtime.Node;
import nokv.service.ServiceProvider;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class NullPluginTest {
  @ParameterizedTest
  @ValueSource(classes = {VfsProvider.class, ValueStoreProvider.class, StorageEngineProvider.class,
      ReplicatorProvider.class, OracleProvider.class, ProtocolFrontendProvider.class})
  <P extends Provider> void aProviderThatOpensNothingIsNamed(Class<P> kind) {
    BiFunction<Class<?>, String, String> name = (slot, usual) -> slot == kind ? "stub" : usual;
    var config = NodeConfig.embedded("db").withPlugins(new NodeConfig.Plugins(name.apply(VfsProvider.class, "mem"),
        name.apply(ValueStoreProvider.class, "vlog"), name.apply(StorageEngineProvider.class, "lsm"),
        name.apply(ReplicatorProvider.class, "local"), name.apply(OracleProvider.class, "local"), List.of()));
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        Node node = Node.assemble(config, threads.environment(), PluginRegistry.installed().with(kind, stub(kind)))) {
      String frontend = name.apply(ProtocolFrontendProvider.class, "resp");
      String message = assertThrows(ConfigException.class, () -> node.frontend(frontend)).getMessage();
      assertTrue(message.startsWith("plugin stub: ") && message.contains("open returned null"), message);
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {ServiceProvider.class, ProtocolFrontendProvider.class})
  <P extends Provider> void aServerNamesAProviderThatOpensNothing(Class<P> kind) {
    var config = NodeConfig.embedded("db")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    var plugins = PluginRegistry.installed().with(kind, stub(kind));
    try (var threads = Environment.system(2, 64 << 20, new MetricRegistry());
        var host = new ServiceHost(Node.assemble(config, threads.environment(), plugins),
            kind == ServiceProvider.class ? List.of("stub") : List.of())) {
      List<String> frontends = kind == ServiceProvider.class ? List.of() : List.of("stub");
      String message = assertThrows(ConfigException.class, () -> host.openNode(frontends, _ -> {})).getMessage();
      assertTrue(message.startsWith("plugin stub: ") && message.contains("open returned null"), message);
    }
  }

  private static <P> P stub(Class<P> kind) {
    return kind.cast(Proxy.newProxyInstance(kind.getClassLoader(), new Class<?>[] {kind}, (self, method, arguments) -> {
      if (method.isDefault()) return InvocationHandler.invokeDefault(self, method, arguments);
      return method.getName().equals("name") ? "stub" : null;
    }));
  }
}
