package nokv.raftstore.store;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.function.UnaryOperator;

/** Proxies that let a test step into the calls of a real object. */
final class Proxies {
  private Proxies() {}

  /** A call that has not reached the real object yet. */
  interface Call {
    Object proceed() throws Throwable;
  }

  /** Answers a call, usually with the result of {@link Call#proceed}. */
  interface Interceptor {
    Object answer(String method, Object[] arguments, Call call) throws Throwable;
  }

  /** Returns a proxy that passes each call to the interceptor. */
  @SuppressWarnings("ReferenceEquality")
  static <T> T intercept(Class<T> type, T real, Interceptor interceptor) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
        (proxy, method, arguments) -> method.getName().equals("equals")
            ? proxy == arguments[0]
            : interceptor.answer(method.getName(), arguments == null ? new Object[0] : arguments,
                () -> {
                  try {
                    return method.invoke(real, arguments);
                  } catch (InvocationTargetException e) {
                    throw e.getCause();
                  }
                })));
  }

  /** Returns a proxy that changes the result of one method and forwards all others. */
  static <T> T changeResult(Class<T> type, T real, String method, UnaryOperator<Object> change) {
    return intercept(type, real,
        (called, _, call) -> called.equals(method) ? change.apply(call.proceed()) : call.proceed());
  }
}
