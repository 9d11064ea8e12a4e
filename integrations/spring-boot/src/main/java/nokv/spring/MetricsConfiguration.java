package nokv.spring;

import io.micrometer.core.instrument.binder.MeterBinder;
import nokv.api.KvStore;
import nokv.micrometer.NoKVMetrics;
import nokv.spi.OwnMetrics;
import nokv.spring.cache.NoKVCacheManager;
import nokv.spring.cache.NoKVCacheMetrics;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Provides the binders that Spring Boot binds to its registries of Micrometer. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(MeterBinder.class)
@ConditionalOnSingleCandidate(KvStore.class)
final class MetricsConfiguration {
  @Bean
  @ConditionalOnMissingBean
  NoKVMetrics nokvMetrics(StoreOwner owner, KvStore store) {
    new OwnMetrics(owner.metrics()).gauge("node.ready", new StoreHealth(store, owner.metrics())::isReady);
    return new NoKVMetrics(owner.metrics());
  }

  @Bean
  @ConditionalOnMissingBean
  NoKVCacheMetrics nokvCacheMetrics(ListableBeanFactory beans) {
    return new NoKVCacheMetrics(beans.getBeansOfType(NoKVCacheManager.class));
  }
}
