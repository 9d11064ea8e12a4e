package nokv.kafka;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.query.QueryConfig;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the application's Kafka Streams offers. This package is compiled against the newest version, so code that needs
 * more than the oldest one runs only if one of these flags is set.
 */
final class KafkaVersion {
  /** The DSL names the format of values, which can have headers. */
  static final boolean HAS_FORMATS = hasClass("org.apache.kafka.streams.DslStoreFormat");
  /** Stores keep their offsets in changelogs. Otherwise Kafka flushes them, then writes its checkpoint file. */
  static final boolean STORES_KEEP_OFFSETS = hasMethod(StateStore.class, "committedOffset");
  /** Kafka can commit stores with each transaction. */
  static final boolean HAS_TRANSACTIONAL_STORES = hasMethod(QueryConfig.class, "getIsolationLevel");
  /** A restore skips the records that have expired, if the store names its retention. */
  static final boolean ASKS_FOR_RETENTION = hasClass("org.apache.kafka.streams.state.internals.WithRetentionPeriod");

  private static final Logger LOG = LoggerFactory.getLogger(KafkaVersion.class);
  private static final int[] OLDEST = {3, 9};
  private static final int[] NEWEST_TESTED = {4, 4};
  private static final Pattern MAJOR_AND_MINOR = Pattern.compile("(\\d{1,4})\\.(\\d{1,4})\\b");
  private static final AtomicBoolean WARNED = new AtomicBoolean();
  /** Empty if Kafka's jar was repackaged without its version. */
  static final String INSTALLED = read();

  private KafkaVersion() {}

  /** @throws ConfigException if the version is too old */
  static void check(String version) {
    Matcher numbers = MAJOR_AND_MINOR.matcher(version);
    if (!numbers.lookingAt()) return;
    int[] found = {Integer.parseInt(numbers.group(1)), Integer.parseInt(numbers.group(2))};
    if (Arrays.compare(found, OLDEST) < 0) {
      throw new ConfigException("NoKV's state stores need Kafka Streams " + OLDEST[0] + "." + OLDEST[1]
          + " or later, but the application has " + version + "; upgrade kafka-streams, or stay with Kafka's stores");
    }
    if (Arrays.compare(found, NEWEST_TESTED) > 0 && !WARNED.getAndSet(true)) {
      LOG.warn("NoKV's state stores are tested with Kafka Streams up to {}.{}, but the application has {}. If a class "
          + "or method is missing, use a newer nokv-kafka-streams", NEWEST_TESTED[0], NEWEST_TESTED[1], version);
    }
  }

  private static String read() {
    try (InputStream file = StateStore.class.getResourceAsStream("/kafka/kafka-streams-version.properties")) {
      var properties = new Properties();
      if (file != null) properties.load(file);
      return properties.getProperty("version", "");
    } catch (IOException e) {
      return "";
    }
  }

  private static boolean hasClass(String name) {
    try {
      Class.forName(name, false, StateStore.class.getClassLoader());
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }

  private static boolean hasMethod(Class<?> type, String name) {
    return Arrays.stream(type.getMethods()).anyMatch(method -> method.getName().equals(name));
  }
}
