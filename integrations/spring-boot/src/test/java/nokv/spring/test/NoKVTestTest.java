package nokv.spring.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import nokv.api.KvStore;
import nokv.spring.cache.NoKVCacheManager;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Import;
import org.springframework.test.context.TestPropertySource;

@NoKVTest
@Import(Orders.class)
@TestPropertySource(properties = "nokv.directory=target/never-created")
final class NoKVTestTest {
  @Autowired
  ApplicationContext context;

  @Test
  void theSliceHasAStoreInMemoryItsCachesAndOnlyTheImportedBeans() {
    context.getBean(KvStore.class).put(new byte[1], new byte[1]);
    assertFalse(Files.exists(Path.of("target/never-created")));
    assertInstanceOf(NoKVCacheManager.class, context.getBean(CacheManager.class));
    assertEquals(1, context.getBeansOfType(Orders.class).size());
    assertEquals(Map.of(), context.getBeansOfType(Mailer.class));
    assertEquals(Map.of(), context.getBeansOfType(MeterRegistry.class));
  }
}
