package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: commands work with a file system whose files the operating system does not show. */
@Tag("extended")
final class FilesElsewhereTest {
  /** Gives the node and the commands the same files. */
  private record Elsewhere(Vfs files) implements VfsProvider {
    @Override
    public String name() {
      return "elsewhere";
    }

    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      return new ForwardingVfs(files) {
        @Override
        public void close() {}
      };
    }
  }

  @Test
  void commandsReadARunningNodeAndExportAFileForRedis(@TempDir Path directory) throws IOException {
    var plugins = PluginRegistry.installed().with(VfsProvider.class, new Elsewhere(MemVfs.strict(1)));
    Path data = directory.resolve("data");
    Path dump = directory.resolve("dump.rdb");
    var config = NodeConfig.embedded(data.toString()).with("metrics", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("elsewhere", "vlog", "lsm", "local", "local", List.of()));
    try (var node = new RunningNode(config, plugins)) {
      node.store().put(new byte[] {1}, new byte[10_000]);
      for (var command : List.of(List.of("check"), List.of("vlog"), List.of("export", "--rdb", dump.toString()))) {
        var arguments = new ArrayList<>(command);
        arguments.addAll(List.of("--workdir", data.toString(), "-Dplugins.vfs=elsewhere",
            "-Dmetrics.listen_addr=" + node.address()));
        var printed = new StringWriter();
        var out = new PrintWriter(printed);
        assertEquals(0, Cli.run(plugins, out, out, arguments.toArray(String[]::new)), printed::toString);
      }
    }
    assertFalse(Files.exists(data));
    assertTrue(Files.readString(dump, StandardCharsets.ISO_8859_1).startsWith("REDIS"));
  }
}
