package nokv.protocol.resp.server.execution;

import java.lang.reflect.Proxy;
import java.util.Optional;
import nokv.api.KvStore;

/** Locations for jobs that never reach a store. */
final class Locations {
  private static final KvStore NO_STORE = (KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(),
      new Class<?>[] {KvStore.class}, (proxy, method, arguments) -> Optional.empty());
  static final StoreLocation NODE = StoreLocation.of(NO_STORE, NO_STORE, false);
  static final StoreLocation CLUSTER = StoreLocation.of(NO_STORE, NO_STORE, true);

  private Locations() {}
}
