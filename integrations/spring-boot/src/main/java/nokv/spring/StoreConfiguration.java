package nokv.spring;

import nokv.api.KvStore;
import nokv.spring.transaction.TransactionalStore;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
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

  /** Spring registers a nested configuration first. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.transaction.PlatformTransactionManager")
  @ConditionalOnExpression("!'${nokv.transactional:}'.equalsIgnoreCase('false')")
  static final class WithTransactions {
    @Bean(name = STORE_BEAN, destroyMethod = "")
    @ConditionalOnMissingBean(KvStore.class)
    TransactionalStore transactionalStore(StoreOwner owner, Environment environment) {
      return new TransactionalStore(owner.open(environment));
    }
  }

  @Bean(name = STORE_BEAN, destroyMethod = "")
  @ConditionalOnMissingBean
  KvStore kvStore(StoreOwner owner, Environment environment) {
    return owner.open(environment);
  }
}
