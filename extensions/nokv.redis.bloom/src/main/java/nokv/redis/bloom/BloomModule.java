package nokv.redis.bloom;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import nokv.redis.CommandBinder;
import nokv.redis.RedisModule;
import nokv.redis.ValueType;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;

/** Provides the Bloom and cuckoo filters of Redis 8.8, unless another plugin has one of their commands or types. */
public final class BloomModule implements RedisModule {
  /** Not {@code bloom}, which an older plugin may have: two plugins of one name keep the server from starting. */
  static final String NAME = "nokv-bloom";
  /** The name that clients look for in MODULE LIST. */
  static final String LISTED_NAME = "bf";
  static final List<ValueType> TYPES = List.of(DumpFormat.BLOOM, DumpFormat.CUCKOO);

  private @Nullable PluginRegistry plugins;
  /** Decided at the first use, because the other modules are not ready during {@link #withPlugins}. */
  private volatile @Nullable Boolean replaced;

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public BloomModule withPlugins(PluginRegistry registry) {
    var module = new BloomModule();
    module.plugins = registry;
    return module;
  }

  private boolean isReplaced() {
    if (replaced == null) {
      replaced = plugins != null && plugins.all(RedisModule.class).stream().anyMatch(ModuleClash::with);
    }
    return replaced;
  }

  static String readCommandTable() {
    try (var file = BloomModule.class.getResourceAsStream("commands.txt")) {
      return new String(file.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new IllegalStateException("commands.txt cannot be read from its jar", e);
    }
  }

  @Override
  public String listedName() {
    return isReplaced() ? "nokv-bloom-replaced" : LISTED_NAME;
  }

  @Override
  public int version() {
    return 8_08_00; // 8.8.0
  }

  @Override
  public List<String> sourceSettings() {
    return List.of("[bc]f-*");
  }

  @Override
  public List<ValueType> types() {
    return isReplaced() ? List.of() : TYPES;
  }

  @Override
  public String commandTable() {
    return isReplaced() ? "" : readCommandTable();
  }

  @Override
  public void bind(CommandBinder commands, Options options, Environment environment) {
    if (isReplaced()) return;
    BloomCommands.bind(commands);
    CuckooCommands.bind(commands);
  }
}
