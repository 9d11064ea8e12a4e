package nokv.spi;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import nokv.api.ConfigException;
import nokv.spi.internal.Nearest;
import org.junit.jupiter.api.Test;

class PluginRegistryTest {
  @Test
  void aKindWithoutAnyPluginSaysSo() {
    PluginRegistry registry = PluginRegistry.installed();
    assertEquals("storage_engine \"other\" is not available in this build; it has no plugin of this kind",
        assertThrows(ConfigException.class, () -> registry.get(StorageEngineProvider.class, "other")).getMessage());
    assertEquals(List.of(), registry.names(VfsProvider.class));
  }

  @Test
  void aMissingPluginOfNoKvIsNamedWithItsArtifact() {
    assertEquals("storage_engine \"lsm\" is not available in this build; add the artifact nokv:nokv.engine.lsm to the "
        + "module path or class path",
        assertThrows(ConfigException.class,
            () -> PluginRegistry.installed().get(StorageEngineProvider.class, "lsm")).getMessage());
  }

  /** A kind that this module does not know. */
  public interface Greeter extends Provider {}

  /** Listed in {@code META-INF/services}. */
  public static final class English implements Greeter {
    @Override
    public String name() {
      return "english";
    }
  }

  /** A provider of a further kind, whose plugins are greeters. */
  private record Host(List<Greeter> greeters) implements Provider {
    @Override
    public String name() {
      return "host";
    }

    @Override
    public Provider withPlugins(PluginRegistry plugins) {
      return new Host(plugins.all(Greeter.class));
    }
  }

  @Test
  void aKindOfAnotherModuleIsLoadedWhenItIsAskedFor() {
    assertEquals(English.class, PluginRegistry.installed().get(Greeter.class, "english").getClass());
  }

  @Test
  void aProviderReceivesItsOwnPluginsAndTheirBlocksAreValid() {
    PluginRegistry registry = PluginRegistry.installed().with(Provider.class, new Host(List.of()))
        .with(Greeter.class, () -> "french");
    assertEquals(List.of("english", "french"),
        ((Host) registry.get(Provider.class, "host")).greeters().stream().map(Provider::name).toList());
    assertEquals(List.of("english", "french", "host", "security", "txn"), List.copyOf(registry.options().keySet()));
  }

  @Test
  void theMostSimilarNameIsSuggested() {
    assertEquals("; did you mean \"interval\"?", Nearest.hint("intervall", List.of("always", "interval", "none")));
    assertEquals("; available: os, mem", Nearest.hint("completely-else", List.of("os", "mem")));
  }
}
