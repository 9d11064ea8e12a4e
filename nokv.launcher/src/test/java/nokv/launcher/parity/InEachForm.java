package nokv.launcher.parity;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertAll;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.KvStore;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Base class of tests that run on an embedded store, and on a cluster with two regions. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class InEachForm {
  private final Map<Form, KvStore> stores = new LinkedHashMap<>();

  @BeforeAll
  final void start(@TempDir Path directory) throws IOException {
    for (Form form : List.of(Form.embedded(directory), Form.sharded(directory))) stores.put(form, form.open());
  }

  @AfterAll
  final void stop() {
    stores.values().forEach(KvStore::close);
    stores.keySet().forEach(Form::close);
  }

  final void inEachForm(Consumer<KvStore> test) {
    stores.forEach((form, store) -> assertAll(form.name, () -> test.accept(store)));
  }

  static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }
}
