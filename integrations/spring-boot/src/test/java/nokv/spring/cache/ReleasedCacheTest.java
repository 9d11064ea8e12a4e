package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.Archives;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.SimpleKey;

/**
 * Goal: an upgrade keeps the cached values. Method: reads the store that a release has left, with a key and a value of
 * each form. The names of this class and its records are part of these data.
 */
final class ReleasedCacheTest {
  private static final Path ARCHIVES = Path.of("src/test/resources/released");
  private static final String WITHOUT_VALUE = "none";
  private static final Map<Object, Object> ENTRIES = Map.of(
      "чай", "tea",
      new SimpleKey("tea", 3), 250L,
      new Page(2, 20), new Order(Instant.EPOCH, List.of("tea", "milk"), Optional.of("gift")),
      Set.of(DayOfWeek.MONDAY, DayOfWeek.FRIDAY), Optional.empty(),
      Map.of("a", List.of(1L)), Map.of("b", 2.5),
      "long".repeat(500), "v".repeat(5000));

  private record Page(int number, int size) {}

  private record Order(Instant time, List<String> articles, Optional<String> note) {}

  @TempDir
  Path directory;

  private static Cache cache(KvStore store) {
    var settings = new CacheSettings(Duration.ofDays(36_500), Map.of(), true, "version 7", 0, Map.of(),
        List.of(ReleasedCacheTest.class.getName() + "$*"));
    return new NoKVCacheManager(store, settings, new MetricRegistry(), Runnable::run).getCache("prices");
  }

  @ParameterizedTest
  @ValueSource(strings = {"c290f6b", "31ad00e", "17d8e2e", "bf414e6", "7b64813", "368caef", "73bfd20"})
  void everyCachedValueIsFound(String release) throws IOException {
    try (KvStore store = NoKV.open(Archives.unpack(ARCHIVES.resolve(release + ".zip"), directory))) {
      Cache cache = cache(store);
      ENTRIES.forEach((key, value) -> assertEquals(value, cache.get(key, Object.class), key::toString));
      assertNotNull(cache.get(WITHOUT_VALUE), "a cached null is a hit");
    }
  }

  @Test
  @EnabledIfSystemProperty(named = "nokv.record", matches = ".+")
  void recordsTheArchiveOfThisBuild() throws IOException {
    try (KvStore store = NoKV.open(directory)) {
      Cache cache = cache(store);
      ENTRIES.forEach(cache::put);
      cache.put(WITHOUT_VALUE, null);
    }
    Archives.pack(directory, ARCHIVES.resolve(System.getProperty("nokv.record") + ".zip"));
  }
}
