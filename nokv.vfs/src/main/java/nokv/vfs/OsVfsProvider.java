package nokv.vfs;

import java.util.List;
import nokv.api.ConfigException;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;

/** Provides {@code os}: the file system of the operating system. */
public final class OsVfsProvider implements VfsProvider {
  private static final String PROBE = "page_cache_probe";

  @Override
  public String name() {
    return "os";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of(PROBE, Option.Type.BOOLEAN, "true",
        "Whether to ask the kernel (`mincore`) which reads need the disk. Otherwise all are assumed to, and "
            + "leave the event loop. Set it to false under gVisor, which reports every page as cached, and if a "
            + "filter of system calls kills the process for `mincore`, as systemd's `@system-service` does."));
  }

  @Override
  public Vfs open(Environment environment, Options options, PluginRegistry registry) {
    requireSupported(System.getProperty("os.name", ""));
    return new OsVfs(environment.syncs(), options.bool(PROBE));
  }

  /** Java cannot sync a directory on Windows, so no file would be durable. */
  static void requireSupported(String system) {
    if (system.startsWith("Windows")) {
      throw new ConfigException(system + " is not supported: NoKV keeps its files only on Linux and macOS. Run it in "
          + "WSL or a container");
    }
  }
}
