package nokv.runtime;

import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Goal: a wrapper loses no operation of the store, no operation bypasses it, and it hides no wrapper below it. */
final class ForwardingKvStoreTest {
  private static final byte[] KEY = {1};

  /** Has no inner store, so a call that bypasses its methods fails with another exception. */
  private static class Refusing extends ForwardingKvStore {
    Refusing() {
      super(null);
    }

    @Override
    protected Reader reader(ColumnFamily family) {
      throw new ReadOnlyException("refused");
    }

    @Override
    public long write(WriteBatch batch) {
      throw new ReadOnlyException("refused");
    }

    @Override
    public Transaction begin(TransactionOptions options) {
      throw new ReadOnlyException("refused");
    }

    @Override
    public long now() {
      return 1;
    }

    @Override
    public <T> Optional<T> unwrap(Class<T> type) {
      return Optional.of(this).filter(type::isInstance).map(type::cast);
    }
  }

  /** A new default method of the interfaces fails this test, until it is forwarded or known to call the others. */
  @Test
  void onlyMethodsThatAreBuiltOnOthersAreNotForwarded() {
    assertEquals(Set.of("begin", "compareAndExchange", "compareAndSet", "compute", "contains", "count", "delete",
        "deleteRange", "dropMap", "entries", "get", "increment", "load", "map", "maps", "put", "putIfAbsent", "stream",
        "transact"),
        defaultMethods(ForwardingKvStore.class));
    assertEquals(Set.of("add", "close", "contains", "count", "delete", "entries", "get", "increment", "put", "stream"),
        defaultMethods(ForwardingTransaction.class));
  }

  private static Set<String> defaultMethods(Class<?> type) {
    return Arrays.stream(type.getMethods()).filter(Method::isDefault).map(Method::getName).collect(toSet());
  }

  @Test
  void derivedOperationsPassTheOverriddenOnes() {
    KvStore store = new Refusing();
    ColumnFamily family = ColumnFamily.DEFAULT;
    for (Executable operation : List.<Executable>of(() -> store.put(KEY, KEY), () -> store.delete(KEY),
        () -> store.put(family, KEY, KEY, Duration.ofSeconds(1)), () -> store.deleteRange(family, KeyRange.ALL),
        () -> store.increment(family, KEY, 1), () -> store.putIfAbsent(family, KEY, KEY), () -> store.get(KEY),
        () -> store.contains(family, KEY), () -> store.count(family, KeyRange.ALL))) {
      assertThrows(ReadOnlyException.class, operation);
    }
  }

  /** The tests of this module run without {@code nokv.maps}. */
  @Test
  void aMapWithoutItsModuleNamesTheArtifact() {
    String message = assertThrows(ConfigException.class, new Refusing()::maps).getMessage();
    assertTrue(message.contains("nokv:nokv.maps"), message);
  }

  @Test
  void unwrapFindsTheOutermostObjectOfAType() {
    var innermost = new Refusing() {
      @Override
      public <T> Optional<T> unwrap(Class<T> type) {
        return Optional.of(this).filter(type::isInstance).map(type::cast);
      }
    };
    KvStore outer = new ForwardingKvStore(new ForwardingKvStore(innermost) {}) {};
    assertSame(innermost, outer.unwrap(Refusing.class).orElseThrow());
    assertSame(outer, outer.unwrap(KvStore.class).orElseThrow());
    assertEquals(Optional.empty(), outer.unwrap(String.class));
  }
}
