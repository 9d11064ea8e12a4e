package nokv.spring;

import nokv.spring.transaction.NoKVTransactionAutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.context.annotation.Import;

/**
 * Provides a {@link nokv.api.KvStore} as the properties {@code nokv.*} describe it, with its health and metrics. An
 * application that declares a store of its own gets health for that one.
 */
@AutoConfiguration(before = NoKVTransactionAutoConfiguration.class)
// The store is first, because the conditions of the others look for it.
@Import({StoreConfiguration.class, MetricsConfiguration.class, Boot3HealthConfiguration.class,
    Boot4HealthConfiguration.class})
public final class NoKVAutoConfiguration {
  NoKVAutoConfiguration() {}
}
