package nokv.runtime.plugins;

import nokv.api.ConfigException;
import nokv.spi.Provider;
import org.jspecify.annotations.Nullable;

/** Checks what a provider has opened, so that its mistake does not fail later without its name. */
public final class OpenedPlugin {
  private OpenedPlugin() {}

  /** Returns the plugin. Throws a {@link ConfigException} if it is null. */
  public static <T> T require(Provider provider, @Nullable T plugin) {
    if (plugin != null) return plugin;
    throw new ConfigException("plugin " + provider.name() + ": " + provider.getClass().getName()
        + ".open returned null; it must return the plugin or throw");
  }
}
