package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.config.HoconTopologyReader;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStoreProvider;
import nokv.spi.VfsProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The message about a missing plugin names the artifact that has it. */
final class ArtifactNamesTest {
  private static final List<Class<? extends Provider>> KINDS = List.of(VfsProvider.class, ValueStoreProvider.class,
      StorageEngineProvider.class, ReplicatorProvider.class, OracleProvider.class, ProtocolFrontendProvider.class);

  @Test
  void everyPluginOfNoKvIsInTheArtifactThatTheMessageNames() {
    PluginRegistry all = PluginRegistry.installed();
    PluginRegistry none = withoutPlugins();
    for (Class<? extends Provider> kind : KINDS) {
      for (String name : all.names(kind)) {
        Provider provider = all.get(kind, name);
        if (provider instanceof ProbeEngineProvider) continue;
        String location = provider.getClass().getProtectionDomain().getCodeSource().getLocation().toString();
        String message = assertThrows(ConfigException.class, () -> none.get(kind, name)).getMessage();
        String artifact = message.replaceFirst(".*add the artifact nokv:(\\S+) .*", "$1");
        assertTrue(location.contains("/" + artifact + "/") || location.contains("/" + artifact + "-"),
            message + " for " + location);
      }
    }
  }

  @Test
  void aFileOfAClusterIsValidWithoutItsPlugins(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("a.conf"), "tso { standby_port_offset = 20, listen_adr = x }");
    List<String> errors = new HoconTopologyReader().validate(file, Map.of(), withoutPlugins());
    assertTrue(errors.stream().noneMatch(error -> error.contains("standby_port_offset")), errors.toString());
    assertTrue(errors.stream().anyMatch(error -> error.contains("listen_adr is not a key")), errors.toString());
  }

  @Test
  void aThreadWhoseLoaderDoesNotSeeNoKvOpensAStore(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("a.conf"), "plugins.vfs = mem");
    withLoader(ClassLoader.getPlatformClassLoader(), () -> NoKV.fromConfig(file)).close();
  }

  private static PluginRegistry withoutPlugins() {
    return withLoader(new ClassLoader(ClassLoader.getPlatformClassLoader()) {
      @Override
      protected Class<?> findClass(String name) throws ClassNotFoundException {
        return Class.forName(name);
      }
    }, PluginRegistry::installed);
  }

  private static <T> T withLoader(ClassLoader loader, Supplier<T> work) {
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    thread.setContextClassLoader(loader);
    try {
      return work.get();
    } finally {
      thread.setContextClassLoader(before);
    }
  }
}
