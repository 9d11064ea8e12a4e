package nokv.spring;

import nokv.api.KvStore;
import nokv.spring.cache.NoKVCacheManager;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/**
 * Puts the caches of an application that enables caching into the store, unless the application declares a cache
 * manager, sets {@code spring.cache.type}, or sets {@code nokv.cache.enabled} to false.
 */
@AutoConfiguration(after = NoKVAutoConfiguration.class, beforeName = {
    "org.springframework.boot.autoconfigure.cache.CacheAutoConfiguration",
    "org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration"})
@ConditionalOnBean({CacheAspectSupport.class, StoreOwner.class})
@ConditionalOnSingleCandidate(KvStore.class)
@ConditionalOnMissingBean(value = CacheManager.class, name = "cacheResolver")
// Any value but false: one that is no boolean is reported when the properties are read.
@ConditionalOnExpression("'${nokv.cache.enabled:}' != 'false' and '${spring.cache.type:}' == ''")
public final class NoKVCacheAutoConfiguration {
  NoKVCacheAutoConfiguration() {}

  @Bean
  NoKVCacheManager cacheManager(KvStore store, StoreOwner owner, Environment environment) {
    return new NoKVCacheManager(store, new NoKVProperties(environment).cacheSettings(), owner.metrics(),
        Thread::startVirtualThread);
  }
}
