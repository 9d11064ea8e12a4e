package example.metered;

import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;

/** The file system {@code metered}, which shows whether the log, the tables or the values keep the disk busy. */
public final class MeteredVfsProvider implements VfsProvider {
  @Override
  public String name() {
    return "metered";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of("inner", Option.Type.TEXT, "os", "The file system whose traffic is counted."));
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    VfsProvider inner = inner(options, registry);
    Options defaults = Options.parse(inner.block(), inner.options(), Map.of());
    return new MeteredVfs(inner.open(environment, defaults, registry), environment.metrics());
  }

  /** In a node, the wrapped file system gets its own block of the config file. */
  @Override
  public Vfs openForNode(Environment environment, NodeConfig config, PluginRegistry registry) {
    VfsProvider inner = inner(config.options(this), registry);
    return new MeteredVfs(inner.openForNode(environment, config, registry), environment.metrics());
  }

  private VfsProvider inner(Options options, PluginRegistry registry) {
    String inner = options.text("inner");
    if (inner.equals(name())) throw new ConfigException("metered.inner must name another file system, such as os");
    return registry.get(VfsProvider.class, inner);
  }
}
