package nokv.engine.lsm;

import java.util.Map;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.testkit.ManualClock;

/** Puts the file system {@code encrypted} between an engine and the disk of a test. */
final class Encryption {
  private static final PluginRegistry INSTALLED = PluginRegistry.installed();

  private Encryption() {}

  static Vfs over(Vfs disk) {
    PluginRegistry plugins = INSTALLED.with(VfsProvider.class, new VfsProvider() {
      @Override
      public String name() {
        return "disk";
      }

      @Override
      public Vfs open(Environment environment, Options options, PluginRegistry registry) {
        return disk;
      }
    });
    VfsProvider encrypted = plugins.get(VfsProvider.class, "encrypted");
    return encrypted.open(new ManualClock().environment(),
        Options.parse("encrypted", encrypted.options(), Map.of("inner", "disk", "master_key", "5a".repeat(32))),
        plugins);
  }
}
