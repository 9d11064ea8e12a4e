package nokv.txn.local;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Set;
import java.util.function.Consumer;
import nokv.api.KvStore;

/** Stands for a client in another process: it shares only the data with a store. Its time moves when a test says so. */
final class OtherClient implements InvocationHandler {
  private static final Set<String> OWN = Set.of("map", "maps", "dropMap");

  final KvStore store = (KvStore) Proxy.newProxyInstance(KvStore.class.getClassLoader(), new Class<?>[] {KvStore.class},
      this);
  volatile long millis;
  /** Gets the name of each method before it is forwarded. */
  volatile Consumer<String> beforeCall = method -> {};
  private final KvStore shared;

  OtherClient(KvStore shared) {
    this.shared = shared;
    millis = shared.now();
  }

  @Override
  public Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
    if (method.getDeclaringClass() == Object.class) return method.invoke(this, unwrapped(arguments));
    if (OWN.contains(method.getName())) return InvocationHandler.invokeDefault(proxy, method, arguments);
    if (method.getName().equals("now")) return millis;
    beforeCall.accept(method.getName());
    try {
      return method.invoke(shared, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  private static Object[] unwrapped(Object[] arguments) {
    return arguments != null && arguments[0] instanceof Proxy other
        ? new Object[] {Proxy.getInvocationHandler(other)}
        : arguments;
  }
}
