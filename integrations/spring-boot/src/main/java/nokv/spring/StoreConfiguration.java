package nokv.spring;

import nokv.api.KvStore;
import nokv.spring.transaction.TransactionalStore;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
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
  /** The name of the store if the application has given the first to another bean. */
  static final String OTHER_NAME = "nokvStore";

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
    @ConditionalOnMissingBean(value = KvStore.class, name = STORE_BEAN)
    TransactionalStore transactionalStore(StoreOwner owner, Environment environment) {
      return new TransactionalStore(owner.open(environment));
    }

    @Bean(name = OTHER_NAME, destroyMethod = "")
    @ConditionalOnBean(name = STORE_BEAN)
    @ConditionalOnMissingBean(KvStore.class)
    TransactionalStore renamedTransactionalStore(StoreOwner owner, Environment environment) {
      return transactionalStore(owner, environment);
    }
  }

  @Bean(name = STORE_BEAN, destroyMethod = "")
  @ConditionalOnMissingBean(value = KvStore.class, name = STORE_BEAN)
  KvStore kvStore(StoreOwner owner, Environment environment) {
    return owner.open(environment);
  }

  @Bean(name = OTHER_NAME, destroyMethod = "")
  @ConditionalOnBean(name = STORE_BEAN)
  @ConditionalOnMissingBean
  KvStore renamedStore(StoreOwner owner, Environment environment) {
    return owner.open(environment);
  }
}
