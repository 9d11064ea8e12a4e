package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.function.BiConsumer;
import java.util.spi.ToolProvider;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKV;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the copy of an example has what the store has. Method: compile the example as it is printed, and run it. */
@Tag("extended")
public final class ChangesPageTest {
  /** The index of the examples. It ends their loop when the watermark has passed the short lifetime. */
  public static final class Index {
    private final Map<String, Long> expiries = new HashMap<>();
    private final KvStore store;
    private long endMillis = Long.MAX_VALUE;

    Index(KvStore store) {
      this.store = store;
    }

    public void put(byte[] key, byte[] value, long expiryMillis) {
      expiries.put(Codec.TEXT.decode(key), expiryMillis);
      if (Codec.TEXT.decode(key).equals("ends")) endMillis = expiryMillis;
      // Written while the feed runs, so that it arrives however slow the machine is.
      if (expiries.size() == 1) store.put(ColumnFamily.DEFAULT, Codec.TEXT.encode("ends"), value, Duration.ofMillis(9));
    }

    public void delete(byte[] key) {
      expiries.remove(Codec.TEXT.decode(key));
    }

    public void deleteExpired(long millis) {
      expiries.values().removeIf(expiry -> expiry != 0 && expiry <= millis);
      if (millis >= endMillis) throw new CancellationException();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/guide/changes.md", "nokv.spi/src/main/java/nokv/api/Feed.java"})
  @SuppressWarnings("unchecked") // the class is declared here
  void theFirstExampleDropsWhatHasExpired(String file, @TempDir Path directory) throws Exception {
    String example = Files.readString(Path.of("..", file)).split("```(java)?|<pre>\\{@code|}</pre>", -1)[1];
    Path source = Files.writeString(directory.resolve("Example.java"), """
        import nokv.api.*;
        import nokv.launcher.ChangesPageTest.Index;
        public class Example implements java.util.function.BiConsumer<KvStore, Index> {
          public void accept(KvStore store, Index index) {%s}
        }""".formatted(example.replace("\n *", "\n")));
    assertEquals(0,
        ToolProvider.findFirst("javac").orElseThrow().run(System.out, System.err, "-proc:none", source.toString()));
    try (var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()}, getClass().getClassLoader());
        KvStore store = NoKV.options().vfs("mem").open()) {
      store.put(Codec.TEXT.encode("stays"), new byte[1]);
      store.put(ColumnFamily.DEFAULT, Codec.TEXT.encode("stays long"), new byte[1], Duration.ofHours(1));
      var follower = (BiConsumer<KvStore, Index>) loader.loadClass("Example").getConstructor().newInstance();
      var index = new Index(store);
      assertThrows(CancellationException.class, () -> follower.accept(store, index));
      assertEquals(Set.of("stays", "stays long"), index.expiries.keySet());
    }
  }
}
