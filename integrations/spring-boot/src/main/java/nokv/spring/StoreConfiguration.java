package nokv.spring;

import nokv.api.KvStore;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;

/** Provides the store, unless the application declares one. */
@Configuration(proxyBeanMethods = false)
final class StoreConfiguration {
  static final String STORE_BEAN = "kvStore";

  @Bean
  static StoreOwner nokvStoreOwner() {
    return new StoreOwner();
  }

  @Bean(name = STORE_BEAN, destroyMethod = "")
  @ConditionalOnMissingBean
  KvStore kvStore(StoreOwner owner, Environment environment) {
    return owner.open(environment);
  }
}
