package nokv.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.benmanes.caffeine.cache.Caffeine;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.spring.cache.NoKVCacheManager;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.caffeine.CaffeineCacheManager;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.support.SimpleCacheManager;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.util.ClassUtils;

/** Goal: adding the starter displaces no provider that an application has configured. Caffeine is on the class path. */
final class CacheProviderConditionTest {
  private static final String BOOT_PACKAGE = SpringBootVersion.getVersion().startsWith("3")
      ? "org.springframework.boot.autoconfigure.cache"
      : "org.springframework.boot.cache.autoconfigure";
  private static final String SPEC = "spring.cache.caffeine.spec=maximumSize=500";

  private final ApplicationContextRunner application = new ApplicationContextRunner()
      .withConfiguration(AutoConfigurations.of(NoKVAutoConfiguration.class, NoKVCacheAutoConfiguration.class,
          ClassUtils.resolveClassName(BOOT_PACKAGE + ".CacheAutoConfiguration", null)))
      .withUserConfiguration(Caching.class).withPropertyValues("nokv.in-memory=true");

  @EnableCaching
  static class Caching {}

  private static void assertManager(Class<?> expected, ApplicationContextRunner application) {
    application.run(context -> assertEquals(expected, context.getBean(CacheManager.class).getClass()));
  }

  @Test
  void aConfiguredProviderStays() {
    assertManager(CaffeineCacheManager.class, application.withPropertyValues(SPEC, "nokv.cache.enabled=true"));
    assertManager(CaffeineCacheManager.class, application.withBean(Caffeine.class, Caffeine::newBuilder));
    assertManager(SimpleCacheManager.class, application.withBean(Cache.class, () -> new ConcurrentMapCache("a")));
  }

  @Test
  void nokvIsChosenByNameOrIfNoOtherProviderCouldUseTheConfiguration() {
    assertManager(NoKVCacheManager.class, application.withPropertyValues(SPEC, "spring.cache.type=NoKV"));
    assertManager(NoKVCacheManager.class,
        application.withPropertyValues(SPEC).withClassLoader(new FilteredClassLoader(CaffeineCacheManager.class)));
    application.withPropertyValues("spring.cache.cache-names=b,a", "spring.cache.redis.time-to-live=1s").run(
        context -> assertEquals(List.of("a", "b"), context.getBean(NoKVCacheManager.class).getCacheNames()));
  }

  @Test
  void aFileOfManyLibrariesCountsOnlyIfItConfiguresJCache(@TempDir Path classes) throws IOException {
    String sign = CacheProvider.ALL.stream().flatMap(provider -> provider.settings().stream())
        .filter(each -> each.startsWith("/application.conf")).findFirst().orElseThrow();
    try (var loader = new URLClassLoader(new URL[] {classes.toUri().toURL()}, null)) {
      var files = new DefaultResourceLoader(loader);
      assertNull(CacheProvider.file(sign, files));
      Files.writeString(classes.resolve("application.conf"), "pekko.loglevel = INFO");
      assertNull(CacheProvider.file(sign, files));
      Files.writeString(classes.resolve("application.conf"), "caffeine.jcache.default.policy.maximum.size = 500");
      assertEquals("/application.conf", CacheProvider.file(sign, files));
    }
  }

  @Test
  void theCustomizersOfSpringBootExistUnderTheNamesThatAreLookedFor() {
    for (CacheProvider provider : CacheProvider.ALL) {
      provider.settings().stream().filter(sign -> sign.startsWith("~")).forEach(sign -> assertTrue(
          ClassLoader.getSystemResource(sign.replace("~", BOOT_PACKAGE).replace('.', '/') + ".class") != null, sign));
    }
  }
}
