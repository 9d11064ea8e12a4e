package nokv.spring.test;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.TypeExcludeFilter;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/** Excludes all scanned components from a test. Boot's annotation for this is in another package in each version. */
final class NoComponentScan extends TypeExcludeFilter implements ContextCustomizerFactory, ContextCustomizer {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
    return this;
  }

  @Override
  public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    context.getBeanFactory().registerSingleton(NoComponentScan.class.getName(), this);
  }

  @Override
  public boolean match(MetadataReader component, MetadataReaderFactory readers) {
    return true;
  }

  /** All instances are equal, so that tests can share a context. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof NoComponentScan;
  }

  @Override
  public int hashCode() {
    return NoComponentScan.class.hashCode();
  }
}
