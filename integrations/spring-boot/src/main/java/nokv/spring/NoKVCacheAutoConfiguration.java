package nokv.spring;

import java.util.List;
import java.util.concurrent.Executor;
import nokv.api.KvStore;
import nokv.spring.cache.CacheSerializer;
import nokv.spring.cache.NoKVCacheManager;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurationPackages;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.env.Environment;
import org.springframework.core.task.support.ContextPropagatingTaskDecorator;
import org.springframework.util.ClassUtils;

/**
 * Puts the caches of an application that enables caching into the store, unless the application declares a cache
 * manager, configures another provider, or sets {@code nokv.cache.enabled} to false.
 */
@AutoConfiguration(after = NoKVAutoConfiguration.class, beforeName = {
    "org.springframework.boot.autoconfigure.cache.CacheAutoConfiguration",
    "org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration"})
@ConditionalOnBean({CacheAspectSupport.class, StoreOwner.class})
@ConditionalOnSingleCandidate(KvStore.class)
@ConditionalOnMissingBean(value = CacheManager.class, name = "cacheResolver")
// A value that is no boolean, or false beside the choice of NoKV, is reported when the properties are read.
@ConditionalOnExpression("'${nokv.cache.enabled:}' != 'false' or '${spring.cache.type:}'.equalsIgnoreCase('nokv')")
public final class NoKVCacheAutoConfiguration {
  NoKVCacheAutoConfiguration() {}

  @Bean
  @Conditional(CacheProviderCondition.class)
  NoKVCacheManager cacheManager(KvStore store, StoreOwner owner, Environment environment, BeanFactory beans,
      ObjectProvider<CacheSerializer> serializer) {
    List<String> packages = AutoConfigurationPackages.has(beans) ? AutoConfigurationPackages.get(beans) : List.of();
    var manager = new NoKVCacheManager(store, new NoKVProperties(environment).cacheSettings(packages), owner.metrics(),
        executor(), serializer.getIfAvailable(), owner.isEmbedded());
    Binder.get(environment).bind("spring.cache.cache-names", Bindable.listOf(String.class)).orElseGet(List::of)
        .forEach(manager::getCache);
    return manager;
  }

  /** A method that an event loop calls runs on this executor after a miss in a cluster. */
  private static Executor executor() {
    if (!ClassUtils.isPresent("io.micrometer.context.ContextSnapshotFactory", null)) return Thread::startVirtualThread;
    var threadLocals = new ContextPropagatingTaskDecorator();
    return task -> Thread.startVirtualThread(threadLocals.decorate(task));
  }
}
