package nokv.kafka;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.TopologyTestDriver;

/** Starts test drivers whose stores outlive them. */
final class Restarts {
  static final String TASK = "0_0";
  static final String GLOBAL = "global";

  private Restarts() {}

  /** A driver deletes the directories of its tasks when it closes. So these are links, and only the links go. */
  static TopologyTestDriver start(Topology topology, Properties properties) {
    Path state = Path.of(properties.getProperty("state.dir"));
    try {
      Path application = Files.createDirectories(state.resolve(properties.getProperty("application.id")));
      for (String task : new String[] {TASK, GLOBAL}) {
        Files.deleteIfExists(application.resolve(task));
        Files.createSymbolicLink(application.resolve(task), Files.createDirectories(directory(state, task)));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new TopologyTestDriver(topology, properties);
  }

  static Path directory(Path state, String task) {
    return state.resolve("kept").resolve(task);
  }
}
