package nokv.spring;

import nokv.api.KvStore;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Provides the health indicator {@code nokv} with the classes of Spring Boot 3. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(HealthIndicator.class)
@ConditionalOnSingleCandidate(KvStore.class)
@ConditionalOnExpression(StoreHealth.ENABLED)
final class Boot3HealthConfiguration {
  @Bean
  @ConditionalOnMissingBean(name = "nokvHealthIndicator")
  HealthIndicator nokvHealthIndicator(StoreOwner owner, KvStore store) {
    var health = new StoreHealth(store, owner.metrics());
    return () -> {
      StoreHealth.Report report = health.report();
      return Health.status(report.status()).withDetails(report.details()).build();
    };
  }
}
