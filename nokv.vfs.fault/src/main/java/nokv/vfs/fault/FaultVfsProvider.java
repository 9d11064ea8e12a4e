package nokv.vfs.fault;

import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;

/**
 * Provides {@code fault}: a wrapper for another file system that injects faults by rule, see {@code
 * docs/reference/faults.md}.
 */
public final class FaultVfsProvider implements VfsProvider {
  @Override
  public String name() {
    return "fault";
  }

  @Override
  public List<Option> options() {
    return List.of(
        Option.of("inner", Option.Type.TEXT, "os", "Name of the wrapped file system."),
        Option.of(
            "seed", Option.Type.INTEGER, "0",
            "Seed for probabilities and torn write lengths. 0 = a new seed at each start; every message contains it."),
        Option.of("rules", Option.Type.LIST, "[]",
            "Blocks of op, path, one of nth, after, probability, and action = fail, delay, tear, full, no-descriptors "
                + "or power-cut; see faults.md. Tried in order."),
        Option.of("bandwidth", Option.Type.SIZE, "0", "Bytes per second that reads and writes may transfer together, "
            + "such as 125MiB, to model a cloud volume. 0 = no limit."),
        Option.of("iops", Option.Type.INTEGER, "0", "Reads and writes of up to 256 KiB that the modelled volume "
            + "serves per second. 0 = no limit.").within("0", ""),
        Option.of("latency", Option.Type.DURATION, "0ms", "Time that the modelled volume adds to each read and sync."),
        Option.of("page_cache", Option.Type.BOOLEAN, "true", "Whether reads from the page cache bypass the modelled "
            + "volume. Set it to false to make a small store behave like one that is far larger than memory."));
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    inner(options);
    FaultRule.parse("fault.rules", options.list("rules"), 1);
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    var provider = registry.get(VfsProvider.class, inner(options));
    return wrap(environment, options,
        () -> provider.open(environment, Options.parse(provider.block(), provider.options(), Map.of()), registry));
  }

  @Override
  public Vfs openForNode(Environment environment, NodeConfig config, PluginRegistry registry) {
    Options options = config.options(this);
    var provider = registry.get(VfsProvider.class, inner(options));
    return wrap(environment, options, () -> provider.openForNode(environment, config, registry));
  }

  private static Vfs wrap(Environment environment, Options options, Supplier<Vfs> inner) {
    long seed = options.integer("seed") == 0 ? environment.random().getAsLong() : options.integer("seed");
    var rules = FaultRule.parse("fault.rules", options.list("rules"), seed);
    Volume volume = Volume.of(options, environment.clock(), FaultVfs::sleep);
    Vfs disk = volume == null ? inner.get() : new VolumeVfs(inner.get(), volume);
    return new FaultVfs(disk, seed, rules, environment.metrics(), FaultVfs::halt);
  }

  private String inner(Options options) {
    String name = options.text("inner");
    if (name.equals(name()))
      throw new ConfigException("fault.inner is \"fault\", expected another file system such as os");
    return name;
  }
}
