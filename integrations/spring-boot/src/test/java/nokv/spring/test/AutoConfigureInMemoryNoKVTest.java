package nokv.spring.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import nokv.api.KvStore;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;

@SpringBootTest(properties = "nokv.directory=target/never-created")
@AutoConfigureInMemoryNoKV
final class AutoConfigureInMemoryNoKVTest {
  @Autowired
  ApplicationContext context;

  @Test
  void theWholeApplicationHasAStoreInMemory() {
    context.getBean(KvStore.class).put(new byte[1], new byte[1]);
    assertFalse(Files.exists(Path.of("target/never-created")));
    assertEquals(1, context.getBeansOfType(Mailer.class).size());
  }
}
