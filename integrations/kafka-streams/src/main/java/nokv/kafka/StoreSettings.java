package nokv.kafka;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.spi.MemoryBudget;
import nokv.spi.Options;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.StreamsConfig.InternalConfig;

/**
 * What a store takes from the configuration of its application.
 *
 * @param positionInChangelog true if the records of changelogs carry the position of their store
 */
record StoreSettings(StoreHost host, MemoryBudget memory, Options engine, Options values, Guarantee guarantee,
    boolean positionInChangelog) {
  /** Setting by which a test passes a {@link StoreHost} with its own disk and clock. */
  static final String HOST_CONFIG = "__nokv.host__";
  private static final String PREFIX = "nokv.";
  private static final String ENGINE_PREFIX = PREFIX + "engine.";
  private static final String VALUES_PREFIX = PREFIX + "vlog.";

  /** @throws ConfigException if a setting is unknown or invalid, or Kafka or the system is not supported */
  static StoreSettings of(Map<String, ?> configs) {
    KafkaVersion.check(KafkaVersion.INSTALLED);
    var all = new HashMap<String, Object>(configs);
    var engine = new HashMap<String, Object>();
    var values = new HashMap<String, Object>();
    all.forEach((name, value) -> {
      if (name.startsWith(ENGINE_PREFIX)) {
        engine.put(name.substring(ENGINE_PREFIX.length()), value);
      } else if (name.startsWith(VALUES_PREFIX)) {
        values.put(name.substring(VALUES_PREFIX.length()), value);
      } else if (name.equals(NoKVStores.MEMORY_CONFIG)) {
        if (!(value instanceof MemoryBudget)) {
          throw new ConfigException(name, value,
              "expected a nokv.spi.MemoryBudget; for a size, set " + ENGINE_PREFIX + "memory_budget");
        }
      } else if (name.startsWith(PREFIX)) {
        throw new ConfigException(name + " is not a setting; those of NoKV begin with " + ENGINE_PREFIX + " or "
            + VALUES_PREFIX + ", such as " + ENGINE_PREFIX + "memory_budget");
      }
    });
    for (String name : engine.keySet()) {
      if (name.equals("sync") || name.equals("sync_interval")) {
        throw new ConfigException(ENGINE_PREFIX + name + " does not apply: the changelog is the log of a state store; "
            + "remove the setting");
      }
    }
    // Kafka writes a list as text with commas.
    if (engine.get("compression") instanceof String list) engine.put("compression", List.of(list.split("\\s*,\\s*")));
    try {
      Options engineOptions = Options.parse(PREFIX + "engine", StoreHost.ENGINE.options(), engine);
      StoreHost host = all.get(HOST_CONFIG) instanceof StoreHost given ? given : StoreHost.ofProcess();
      MemoryBudget memory = all.get(NoKVStores.MEMORY_CONFIG) instanceof MemoryBudget given
          ? given
          : MemoryBudget.ofProcess(engineOptions).orElseGet(() -> host.budget(MemoryBudget.bytes(engineOptions)));
      return new StoreSettings(host, memory, engineOptions,
          Options.parse(PREFIX + "vlog", StoreHost.VALUES.options(), values),
          guarantee(all),
          InternalConfig.getBoolean(all, InternalConfig.IQ_CONSISTENCY_OFFSET_VECTOR_ENABLED, false));
    } catch (nokv.api.ConfigException e) {
      throw new ConfigException(e.getMessage());
    }
  }

  private static Guarantee guarantee(Map<String, Object> configs) {
    if (KafkaVersion.HAS_TRANSACTIONAL_STORES
        && InternalConfig.getBoolean(configs, StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG, false)) {
      return Guarantee.TRANSACTIONAL;
    }
    // Kafka 3 has three values that begin like this.
    return String.valueOf(configs.get(StreamsConfig.PROCESSING_GUARANTEE_CONFIG)).trim().startsWith("exactly_once")
        ? Guarantee.EXACTLY_ONCE
        : Guarantee.AT_LEAST_ONCE;
  }

  boolean transactional() {
    return guarantee == Guarantee.TRANSACTIONAL;
  }
}
