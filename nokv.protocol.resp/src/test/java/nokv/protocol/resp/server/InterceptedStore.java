package nokv.protocol.resp.server;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import nokv.api.KvStore;
import nokv.api.Transaction;
import nokv.spi.txn.RegionLookup;

/** Shows a test the calls of a store and its transactions. The first byte of a key is its region. */
final class InterceptedStore {
  /** Runs before each call; it may wait or throw. */
  @FunctionalInterface
  interface Interceptor {
    /** The target is the store or a transaction. */
    void before(Object target, String method, Object[] arguments) throws Exception;
  }

  private InterceptedStore() {}

  static KvStore of(KvStore store, Interceptor interceptor) {
    return (KvStore) wrap(store, interceptor, KvStore.class, RegionLookup.class);
  }

  private static Object wrap(Object target, Interceptor interceptor, Class<?>... types) {
    return Proxy.newProxyInstance(KvStore.class.getClassLoader(), types, (proxy, method, args) -> {
      if (method.getName().equals("regionOf")) return (long) ((byte[]) args[0])[0];
      interceptor.before(target, method.getName(), args);
      try {
        Object result = method.invoke(target, args);
        return result instanceof Transaction begun ? wrap(begun, interceptor, Transaction.class) : result;
      } catch (InvocationTargetException e) {
        throw e.getCause();
      }
    });
  }
}
