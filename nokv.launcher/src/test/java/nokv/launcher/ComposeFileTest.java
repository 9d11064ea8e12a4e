package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.config.HoconTopologyReader;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;

/**
 * {@code docker-compose.yml} runs the processes that {@code raft_config.example.json} lists, under the host names used
 * there.
 */
final class ComposeFileTest {
  @Test
  void everyStoreOfTheExampleHasAServiceOfItsNameAndNumber() throws Exception {
    String compose = Files.readString(Path.of("..", "docker-compose.yml"));
    var stores = new HoconTopologyReader()
        .read(Path.of("..", "raft_config.example.json"), Map.of(), PluginRegistry.installed()).topology().stores();
    for (var store : stores) {
      String host = store.dockerAddr().substring(0, store.dockerAddr().lastIndexOf(':'));
      var service = Pattern.compile("\n  " + Pattern.quote(host)
          + ":\n    <<: \\*nokv\n    command: \\[serve, .*--store-id, \"" + store.storeId()
          + "\", --addr-scope, docker");
      assertTrue(service.matcher(compose).find(), host);
    }
    assertEquals(stores.size(), Pattern.compile("command: \\[serve").matcher(compose).results().count());
  }

  @Test
  void everyMemberHasAServiceOfItsNameAndPosition() throws Exception {
    String compose = Files.readString(Path.of("..", "docker-compose.members.yml"));
    var services = Pattern.compile("(?s)\n  ([\\w-]+):\n    <<.*?--members, \"(.*?)\", --store-id, \"(\\d)\"")
        .matcher(compose).results().toList();
    assertEquals(3, services.size());
    for (var service : services) {
      assertEquals(services.getFirst().group(2), service.group(2));
      assertEquals(service.group(1), service.group(2).split(",", -1)[Integer.parseInt(service.group(3)) - 1]);
    }
  }

  @Test
  void oneServiceBuildsTheImageAndEveryHeapIsLimited() throws Exception {
    String compose = Files.readString(Path.of("..", "docker-compose.yml"));
    assertEquals(1, Pattern.compile("(?m)^ +build:").matcher(compose).results().count());
    assertTrue(compose.contains("\n  environment: &environment\n"), "the environment that all services have");
    Pattern own = Pattern.compile("(?m)^    environment: (.*)$");
    assertTrue(compose.contains("\n    JAVA_OPTS: -Xmx"), "no heap limit");
    assertTrue(own.matcher(compose).results().allMatch(match -> match.group(1).startsWith("{ <<: *environment, ")),
        "a service that has an environment of its own loses the common one");
  }
}
