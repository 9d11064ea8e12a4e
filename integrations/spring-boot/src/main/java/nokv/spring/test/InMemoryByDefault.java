package nokv.spring.test;

import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginTrackedResource;
import org.springframework.boot.origin.PropertySourceOrigin;
import org.springframework.boot.origin.TextResourceOrigin;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.io.ClassPathResource;
import org.springframework.core.io.Resource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/**
 * Sets {@code nokv.in-memory} in each test of Spring that does not say itself where its data are. A directory in the
 * application's own files is the real one, where the application would later serve what the test has cached.
 */
final class InMemoryByDefault implements ContextCustomizerFactory {
  private static final String IN_MEMORY = "nokv.in-memory";
  private static final List<String> LOCATIONS = List.of(IN_MEMORY, "nokv.directory", "nokv.config");
  /** Where Maven, Gradle, Eclipse and IntelliJ put the resources of tests. */
  private static final Pattern TEST_RESOURCES = Pattern
      .compile(".*/(test-classes|test|\\w+Test|test/resources|out/test/[^/]+)/");

  @Override
  public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
    return new Customizer();
  }

  /** All instances are equal, so that tests can share a context. */
  private record Customizer() implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration test) {
      ConfigurableEnvironment environment = context.getEnvironment();
      environment.getPropertySources().addFirst(new Default(environment, List.of(test.getActiveProfiles())));
    }
  }

  /** Decides when it is asked, because a test's dynamic properties arrive later. */
  private static final class Default extends PropertySource<Object> {
    private final ConfigurableEnvironment environment;
    private final List<String> profiles;

    Default(ConfigurableEnvironment environment, List<String> profiles) {
      super("nokvInMemoryByDefault");
      this.environment = environment;
      this.profiles = profiles;
    }

    @Override
    public @Nullable Object getProperty(String name) {
      if (!name.equals(IN_MEMORY)) return null;
      // What a test sets takes precedence over the process's environment, and that over the application's files.
      boolean beforeFiles = true;
      for (PropertySource<?> source : environment.getPropertySources()) {
        if (source instanceof Default || ConfigurationPropertySources.isAttachedConfigurationPropertySource(source)) {
          continue;
        }
        ConfigurationPropertySource properties = ConfigurationPropertySource.from(source);
        for (String location : LOCATIONS) {
          ConfigurationProperty set = properties == null
              ? null
              : properties.getConfigurationProperty(ConfigurationPropertyName.of(location));
          if (set != null && (beforeFiles || isOfTests(set.getOrigin()))) return null;
        }
        beforeFiles &= !source.getName().equals(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME);
      }
      return "true";
    }

    private boolean isOfTests(@Nullable Origin origin) {
      if (origin instanceof PropertySourceOrigin wrapper) return isOfTests(wrapper.getOrigin());
      Resource file = origin instanceof TextResourceOrigin text ? text.getResource() : null;
      if (file instanceof OriginTrackedResource tracked) file = tracked.getResource();
      if (file == null) return false;
      String name = String.valueOf(file.getFilename());
      if (profiles.stream().anyMatch(profile -> name.contains("-" + profile + "."))) return true;
      if (!(file instanceof ClassPathResource resource)) return false;
      try {
        String url = resource.getURL().toString();
        return TEST_RESOURCES.matcher(url.substring(0, Math.max(0, url.length() - resource.getPath().length())))
            .matches();
      } catch (IOException e) {
        return false;
      }
    }
  }
}
