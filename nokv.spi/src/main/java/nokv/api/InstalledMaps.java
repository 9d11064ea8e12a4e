package nokv.api;

import java.util.ServiceLoader;
import org.jspecify.annotations.Nullable;

/** Finds the {@link MapProvider} at its first use, so that a program without maps needs none. */
final class InstalledMaps {
  private static final @Nullable MapProvider PROVIDER = ServiceLoader
      .load(MapProvider.class, MapProvider.class.getClassLoader()).findFirst().orElse(null);

  private InstalledMaps() {}

  static MapProvider provider() {
    if (PROVIDER != null) return PROVIDER;
    throw new ConfigException("named maps and Codec.record are not available in this build; add the artifact "
        + "nokv:nokv.maps to the module path or class path");
  }
}
