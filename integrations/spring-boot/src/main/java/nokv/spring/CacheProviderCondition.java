package nokv.spring;

import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionOutcome;
import org.springframework.boot.autoconfigure.condition.SpringBootCondition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/** Matches if the application has chosen NoKV for its caches by name, or has configured no other provider. */
final class CacheProviderCondition extends SpringBootCondition {
  private static final Logger LOG = LoggerFactory.getLogger(CacheProviderCondition.class);

  @Override
  public ConditionOutcome getMatchOutcome(ConditionContext context, AnnotatedTypeMetadata metadata) {
    Environment environment = context.getEnvironment();
    String type = environment.getProperty("spring.cache.type", "").strip();
    if (!type.isEmpty()) return new ConditionOutcome(type.equalsIgnoreCase("nokv"), "spring.cache.type is " + type);

    String bootPackage = Stream
        .of("org.springframework.boot.cache.autoconfigure", "org.springframework.boot.autoconfigure.cache")
        .filter(name -> CacheProvider.load(name + ".CacheAutoConfiguration", context) != null).findFirst().orElse(null);
    // Boot 4 has its caches in an optional module, and a test slice switches them off.
    if (bootPackage == null
        || !environment.getProperty(EnableAutoConfiguration.ENABLED_OVERRIDE_PROPERTY, Boolean.class, true)) {
      return ConditionOutcome.match("Spring Boot provides no caches");
    }

    List<CacheProvider> installed = CacheProvider.ALL.stream().filter(other -> other.isInstalled(context)).toList();
    for (CacheProvider other : installed) {
      if (!(other.configuration(context, bootPackage) instanceof String sign)) continue;
      String reason = "the application configures " + other.type() + " with " + sign;
      boolean ignored = CacheProvider.hasProperties(DeclaredProperties.CACHE_PREFIX, context);
      LOG.atLevel(ignored ? Level.WARN : Level.INFO).log("caches are not in NoKV{}, because {}; set "
          + "spring.cache.type=nokv to put them there", ignored ? " and nokv.cache.* have no effect" : "", reason);
      return ConditionOutcome.noMatch(reason);
    }
    installed.stream().filter(other -> other.library() != null).findFirst()
        .ifPresent(other -> LOG.warn("caches are in NoKV, although {} is on the class path; choose with "
            + "spring.cache.type=nokv or spring.cache.type={}", other.type(), other.type()));
    return ConditionOutcome.match("the application configures no other provider");
  }
}
