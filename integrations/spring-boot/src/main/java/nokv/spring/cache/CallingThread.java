package nokv.spring.cache;

import java.util.concurrent.CompletableFuture;
import org.springframework.util.ClassUtils;

/**
 * Finds out if the caller of a cache may wait for the store. Spring calls the same methods for a blocking method as for
 * one that returns a future or a {@code Mono}. The application need not have Reactor or Netty, so names identify them.
 */
final class CallingThread {
  /** Reaches from here through a decorator of the cache and Spring's aspect to the code that calls the aspect back. */
  private static final int FRAMES = 10;

  private static final ClassValue<Boolean> EVENT_LOOPS = new ClassValue<>() {
    @Override
    protected Boolean computeValue(Class<?> thread) {
      for (Class<?> type = thread; type != null; type = type.getSuperclass()) {
        // Libraries carry copies of Netty in packages of their own.
        if (type.getSimpleName().equals("FastThreadLocalThread")) return true;
      }
      return ClassUtils.getAllInterfacesForClassAsSet(thread).stream()
          .anyMatch(type -> type.getName().equals("reactor.core.scheduler.NonBlocking"));
    }
  };

  private CallingThread() {}

  static boolean isEventLoop() {
    return EVENT_LOOPS.get(Thread.currentThread().getClass());
  }

  /** Returns false on an event loop, and in the callback of a future or of Reactor, which may run on any thread. */
  static boolean mayWait() {
    return !isEventLoop() && StackWalker.getInstance().walk(frames -> frames.limit(FRAMES)
        .map(StackWalker.StackFrame::getClassName)
        .noneMatch(name -> name.equals(CompletableFuture.class.getName()) || name.startsWith("reactor.core.")));
  }
}
