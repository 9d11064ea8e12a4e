package nokv.launcher;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.launcher.cli.NodeOptions;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.testkit.FreePorts;
import picocli.CommandLine;

/** Three stores in this process, which know each other from the key {@code members} of their file. */
public final class ThreeMembers implements AutoCloseable {
  public final String members = Stream.generate(() -> "127.0.0.1:" + FreePorts.free()).limit(3)
      .collect(Collectors.joining(","));
  final Path file;
  private final List<ServiceLifecycle> stores = Stream.generate(ServiceLifecycle::new).limit(3).toList();

  /** @param settings further lines of the file */
  public ThreeMembers(Path directory, String settings) throws IOException {
    file = Files.writeString(directory.resolve("nokv.conf"), """
        members = "%s"
        workdir = "%s"
        plugins.vfs = mem
        engine.memory_budget = 64MiB
        metrics.listen_addr = "127.0.0.1:0"
        """.formatted(members, directory.resolve("data")) + settings);
    CompletableFuture.allOf(IntStream.rangeClosed(1, 3)
        .mapToObj(id -> CompletableFuture.runAsync(() -> start(id), task -> Thread.ofPlatform().start(task)))
        .toArray(CompletableFuture<?>[]::new)).join();
  }

  private void start(int id) {
    var plugins = PluginRegistry.installed();
    NodeConfig config = CommandLine
        .populateCommand(new NodeOptions(), "--config", file.toString(), "--store-id", "" + id)
        .read(plugins);
    NodeServices.openNode(stores.get(id - 1), config, plugins, List.of(), _ -> {});
  }

  @Override
  public void close() {
    stores.forEach(ServiceLifecycle::close);
  }
}
