package nokv.spring;

import com.codahale.metrics.MetricRegistry;
import nokv.api.KvStore;
import nokv.spi.PluginRegistry;
import nokv.spi.ReplicatorProvider;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.Environment;

/**
 * Opens the store, and closes it after all other beans. Spring destroys beans in reverse order of creation, and knows
 * only of dependencies that were injected. A bean that reaches the store otherwise, such as an executor whose tasks
 * call cached methods, could outlive it. A post-processor of the factory is created before all of these. Thread-safe.
 */
final class StoreOwner implements BeanFactoryPostProcessor, DisposableBean {
  /** Not a bean, because it would compete with the application's own registry. */
  private final MetricRegistry metrics = new MetricRegistry();
  private volatile @Nullable KvStore store;

  KvStore open(Environment environment) {
    KvStore opened = new NoKVProperties(environment).open(metrics);
    store = opened;
    return opened;
  }

  /** Returns false if the application's store may be a cluster. */
  boolean isEmbedded() {
    return metrics.getMetrics().containsKey("lsm.read_only")
        || !PluginRegistry.installed().names(ReplicatorProvider.class).contains("raft");
  }

  /** Returns the metrics of the caches, and those of the store unless the application has opened it. */
  MetricRegistry metrics() {
    return metrics;
  }

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
    // Only the time of creation matters.
  }

  @Override
  public void destroy() {
    if (store instanceof KvStore opened) opened.close();
  }
}
