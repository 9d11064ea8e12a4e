package nokv.spring.transaction;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.AbstractTransactionManagementConfiguration;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.support.TransactionOperations;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Lets a {@link TransactionalStore} commit with the application's transaction managers, and provides one if there is
 * none.
 */
// Spring Boot creates a manager only if it finds none, so this runs after all that do. It must then switch on
// @Transactional itself.
@AutoConfiguration(afterName = {
    "org.springframework.boot.autoconfigure.transaction.TransactionAutoConfiguration",
    "org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration"})
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@ConditionalOnClass(PlatformTransactionManager.class)
@ConditionalOnBean(TransactionalStore.class)
public final class NoKVTransactionAutoConfiguration {
  private static final String PROXY_CLASSES = "spring.aop.proxy-target-class";

  NoKVTransactionAutoConfiguration() {}

  @Bean
  static BeanPostProcessor nokvCommitOrder() {
    return new CommitOrder();
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnMissingBean(TransactionManager.class)
  static final class OnlyManager {
    @Bean
    PlatformTransactionManager nokvTransactionManager() {
      return new StoreTransactionManager();
    }

    @Bean
    @ConditionalOnMissingBean(TransactionOperations.class)
    TransactionTemplate transactionTemplate(PlatformTransactionManager manager) {
      return new TransactionTemplate(manager);
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnMissingBean(AbstractTransactionManagementConfiguration.class)
    @ConditionalOnBooleanProperty(name = PROXY_CLASSES, matchIfMissing = true)
    @EnableTransactionManagement(proxyTargetClass = true)
    static final class ClassProxies {}

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnMissingBean(AbstractTransactionManagementConfiguration.class)
    @ConditionalOnBooleanProperty(name = PROXY_CLASSES, havingValue = false)
    @EnableTransactionManagement
    static final class InterfaceProxies {}
  }
}
