package nokv.vfs;

import nokv.api.ConfigException;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;

/** Provides {@code os}: the file system of the operating system. No options. */
public final class OsVfsProvider implements VfsProvider {
  @Override
  public String name() {
    return "os";
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    requireSupported(System.getProperty("os.name", ""));
    return new OsVfs(environment.syncs());
  }

  /** Java cannot sync a directory on Windows, so no file would be durable. */
  static void requireSupported(String system) {
    if (system.startsWith("Windows")) {
      throw new ConfigException(system + " is not supported: NoKV keeps its files only on Linux and macOS. Run it in "
          + "WSL or a container");
    }
  }
}
