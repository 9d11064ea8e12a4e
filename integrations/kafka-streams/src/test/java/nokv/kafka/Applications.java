package nokv.kafka;

import java.nio.file.Path;
import java.util.Properties;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.kafka.common.serialization.Serdes;

/** The configuration of applications in tests. */
final class Applications {
  /** Kafka logs its whole configuration, stores warn of each late record, and the engine reports each power loss. */
  private static final Logger ROOT = Logger.getLogger("");

  private Applications() {}

  static void silenceLog() {
    ROOT.setLevel(Level.OFF);
  }

  static Properties properties(Path directory) {
    silenceLog();
    var properties = new Properties();
    properties.put("application.id", "test");
    properties.put("state.dir", directory.toString());
    properties.put("default.key.serde", Serdes.StringSerde.class);
    properties.put("default.value.serde", Serdes.StringSerde.class);
    return properties;
  }
}
