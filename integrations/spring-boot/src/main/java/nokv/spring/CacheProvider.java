package nokv.spring;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.ResolvableType;
import org.springframework.core.io.Resource;
import org.springframework.core.io.ResourceLoader;
import org.springframework.util.ClassUtils;

/**
 * One of Spring Boot's providers of caches, and the signs that an application has configured it. A sign is a prefix of
 * properties, a file on the class path with a word in it after {@code #}, or the type of a bean; {@code ~} stands for
 * Boot's package of caches.
 *
 * @param type its value of {@code spring.cache.type}
 * @param manager its cache manager
 * @param library a resource that only its library has; null = it is a part of Spring
 * @param settings signs that concern only caches
 * @param connection signs of a server that the application may also use for other things
 */
record CacheProvider(String type, String manager, @Nullable String library, List<String> settings,
    List<String> connection) {
  static final List<CacheProvider> ALL = List.of(
      new CacheProvider("generic", "org.springframework.cache.support.SimpleCacheManager", null,
          List.of("org.springframework.cache.Cache"), List.of()),
      new CacheProvider("jcache", "org.springframework.cache.jcache.JCacheCacheManager",
          "META-INF/services/javax.cache.spi.CachingProvider",
          List.of("spring.cache.jcache", "javax.cache.CacheManager", "javax.cache.configuration.Configuration",
              "~.JCacheManagerCustomizer", "~.JCachePropertiesCustomizer", "/application.conf#jcache",
              "/cache2k.xml", "/redisson-jcache.yaml", "/redisson-jcache.json"),
          List.of()),
      new CacheProvider("hazelcast", "com.hazelcast.spring.cache.HazelcastCacheManager",
          "com/hazelcast/core/HazelcastInstance.class", List.of(),
          List.of("spring.hazelcast", "com.hazelcast.core.HazelcastInstance", "com.hazelcast.config.Config",
              "com.hazelcast.client.config.ClientConfig", "/hazelcast.xml", "/hazelcast.yaml", "/hazelcast.yml",
              "/hazelcast-client.xml", "/hazelcast-client.yaml", "/hazelcast-client.yml")),
      new CacheProvider("couchbase", "org.springframework.data.couchbase.cache.CouchbaseCacheManager",
          "com/couchbase/client/java/Cluster.class",
          List.of("spring.cache.couchbase", "~.CouchbaseCacheManagerBuilderCustomizer"), List.of("spring.couchbase")),
      new CacheProvider("infinispan", "org.infinispan.spring.embedded.provider.SpringEmbeddedCacheManager",
          "org/infinispan/manager/EmbeddedCacheManager.class",
          List.of("spring.cache.infinispan", "org.infinispan.manager.EmbeddedCacheManager",
              "org.infinispan.configuration.cache.ConfigurationBuilder"),
          List.of()),
      new CacheProvider("redis", "org.springframework.data.redis.cache.RedisCacheManager",
          "org/springframework/data/redis/connection/RedisConnectionFactory.class",
          List.of("spring.cache.redis", "org.springframework.data.redis.cache.RedisCacheConfiguration",
              "~.RedisCacheManagerBuilderCustomizer"),
          List.of("spring.data.redis", "org.springframework.data.redis.connection.RedisConnectionFactory")),
      new CacheProvider("cache2k", "org.cache2k.extra.spring.SpringCache2kCacheManager",
          "org/cache2k/Cache2kBuilder.class", List.of("~.Cache2kBuilderCustomizer", "/cache2k.xml"), List.of()),
      new CacheProvider("caffeine", "org.springframework.cache.caffeine.CaffeineCacheManager",
          "com/github/benmanes/caffeine/cache/Caffeine.class",
          List.of("spring.cache.caffeine", "com.github.benmanes.caffeine.cache.Caffeine",
              "com.github.benmanes.caffeine.cache.CaffeineSpec", "com.github.benmanes.caffeine.cache.CacheLoader"),
          List.of()),
      new CacheProvider("simple", "org.springframework.cache.concurrent.ConcurrentMapCacheManager", null, List.of(),
          List.of()));

  boolean isInstalled(ConditionContext context) {
    return (library == null || context.getResourceLoader().getResource("classpath:" + library).exists())
        && load(manager, context) != null;
  }

  /** Returns what the application has configured for this provider; null = nothing. */
  @Nullable
  String configuration(ConditionContext context, String bootPackage) {
    // Properties of NoKV's caches say more than a connection does.
    boolean usesNoKV = hasProperties(DeclaredProperties.CACHE_PREFIX, context);
    for (List<String> signs : usesNoKV ? List.of(settings) : List.of(settings, connection)) {
      for (String sign : signs) if (find(sign.replace("~", bootPackage), context) instanceof String found) return found;
    }
    return load(bootPackage + ".CacheManagerCustomizer", context) instanceof Class<?> customizer
        && load(manager, context) instanceof Class<?> customized
            ? bean(ResolvableType.forClassWithGenerics(customizer, customized), context)
            : null;
  }

  private static @Nullable String find(String sign, ConditionContext context) {
    if (sign.startsWith("spring.")) return hasProperties(sign, context) ? sign + ".*" : null;
    if (sign.startsWith("/")) return file(sign, context.getResourceLoader());
    return load(sign, context) instanceof Class<?> type ? bean(ResolvableType.forRawClass(type), context) : null;
  }

  static @Nullable String file(String sign, ResourceLoader files) {
    String[] nameAndWord = sign.split("#", 2);
    Resource file = files.getResource("classpath:" + nameAndWord[0]);
    try {
      return file.exists() && (nameAndWord.length == 1
          || file.getContentAsString(StandardCharsets.UTF_8).contains(nameAndWord[1])) ? nameAndWord[0] : null;
    } catch (IOException e) {
      // In doubt, the application's provider stays.
      return nameAndWord[0];
    }
  }

  static boolean hasProperties(String prefix, ConditionContext context) {
    var name = ConfigurationPropertyName.of(prefix);
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(context.getEnvironment())) {
      if (source.containsDescendantOf(name) == ConfigurationPropertyState.PRESENT) return true;
    }
    return false;
  }

  private static @Nullable String bean(ResolvableType type, ConditionContext context) {
    String[] names = Objects.requireNonNull(context.getBeanFactory()).getBeanNamesForType(type, true, false);
    return names.length == 0 ? null : "the bean " + names[0];
  }

  static @Nullable Class<?> load(String name, ConditionContext context) {
    try {
      return ClassUtils.forName(name, context.getClassLoader());
    } catch (ClassNotFoundException | LinkageError e) {
      return null;
    }
  }
}
