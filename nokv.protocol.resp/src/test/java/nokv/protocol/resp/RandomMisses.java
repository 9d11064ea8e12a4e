package nokv.protocol.resp;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import nokv.api.Cursor;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;

/** Lets any read of a store miss the memory, also in the middle of a scan, as with a tiny cache. Thread-safe. */
public final class RandomMisses {
  private static final Set<String> READS = Set.of("get", "getEntry", "multiGet", "scan", "next", "seek", "value",
      "entry");
  private static final Set<Class<?>> READERS = Set.of(Transaction.class, Snapshot.class, Cursor.class);

  private RandomMisses() {}

  /** Starts a server on an in-memory store in which every fifth read misses. */
  static TestServer serve(long seed) {
    return TestServer.on(wrap(NoKV.options().vfs("mem").set("engine.sync", "none").open(), seed));
  }

  public static KvStore wrap(KvStore store, long seed) {
    return wrap(store, seed, 5);
  }

  static KvStore wrap(KvStore store, long seed, int oneIn) {
    var random = new Random(seed);
    return (KvStore) wrap(KvStore.class, store, () -> random.nextInt(oneIn) == 0);
  }

  private static Object wrap(Class<?> type, Object inner, BooleanSupplier misses) {
    return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
      if (MemoryOnly.isActive() && READS.contains(method.getName()) && misses.getAsBoolean()) {
        throw RerunException.miss(CompletableFuture.completedFuture(true));
      }
      try {
        Object result = method.invoke(inner, arguments);
        return READERS.contains(method.getReturnType()) ? wrap(method.getReturnType(), result, misses) : result;
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    });
  }
}
