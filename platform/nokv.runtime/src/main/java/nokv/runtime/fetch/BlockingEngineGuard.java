package nokv.runtime.fetch;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Set;
import nokv.spi.StorageEngine;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the reads of an engine without {@link StorageEngine#allowsEventLoops} off the event loops: in
 * {@link MemoryOnly} every read misses, so its caller repeats it where it may wait. This is a proxy, so that it also
 * forwards the default methods that the interface gains later.
 */
public final class BlockingEngineGuard implements InvocationHandler {
  private static final Set<String> READS = Set.of("get", "getEntry", "find", "newestVersionAfter", "scan", "versions",
      "versionsAfter");

  private final StorageEngine engine;

  private BlockingEngineGuard(StorageEngine engine) {
    this.engine = engine;
  }

  /** Returns the engine behind a guard. */
  public static StorageEngine around(StorageEngine engine) {
    return (StorageEngine) Proxy.newProxyInstance(StorageEngine.class.getClassLoader(),
        new Class<?>[] {StorageEngine.class}, new BlockingEngineGuard(engine));
  }

  @Override
  public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) {
    if (!MemoryOnly.isActive()) return forward(method, arguments);
    if (READS.contains(method.getName())) throw new RerunException(RerunException.Reason.REMOTE_MISS);
    // A write may run the conflict checks of other threads, which cannot be abandoned.
    return MemoryOnly.<@Nullable Object>callOutside(() -> forward(method, arguments));
  }

  private @Nullable Object forward(Method method, Object[] arguments) {
    try {
      return method.invoke(engine, arguments);
    } catch (ReflectiveOperationException e) {
      if (e.getCause() instanceof RuntimeException failure) throw failure;
      if (e.getCause() instanceof Error error) throw error;
      throw new IllegalStateException("the engine has failed in " + method.getName(), e);
    }
  }
}
