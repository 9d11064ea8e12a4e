package nokv.spi.internal;

import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs work whose reads must not wait, because other clients wait for its thread. A read that needs a disk or another
 * process starts to fetch its data and throws {@link RerunException}. Writes and commits never throw it.
 *
 * <p>This is a scope and not an argument, so that it passes through the stores, engines and value stores of plugins,
 * which know nothing of it. Only code that is about to wait asks for it, so a read from memory pays nothing.
 */
public final class MemoryOnly {
  private static final ScopedValue<Boolean> ACTIVE = ScopedValue.newInstance();
  private static final ScopedValue.Carrier INSIDE = ScopedValue.where(ACTIVE, true);
  private static final ScopedValue.Carrier OUTSIDE = ScopedValue.where(ACTIVE, false);
  private static final ScopedValue<AtomicReference<RerunException>> LAST_MISS = ScopedValue.newInstance();

  private MemoryOnly() {}

  /** Runs work on this thread, and passes on the {@link RerunException} that the work does not catch. */
  public static void run(Runnable work) {
    INSIDE.run(work);
  }

  /** Like {@link #run}, with a result. */
  public static <T extends @Nullable Object> T call(Supplier<T> work) {
    return INSIDE.call(work::get);
  }

  /** Runs work that cannot be abandoned, such as the commits of other threads, outside of the current scope. */
  public static <T extends @Nullable Object> T callOutside(Supplier<T> work) {
    return isActive() ? OUTSIDE.call(work::get) : work.get();
  }

  /**
   * Runs a plugin's code in the current scope. If a read misses, that is the outcome, even if the code has caught the
   * exception and taken it for a missing or damaged value.
   */
  public static void runPlugin(Runnable work) {
    var last = new AtomicReference<RerunException>();
    try {
      ScopedValue.where(LAST_MISS, last).run(work);
    } catch (RuntimeException e) {
      if (last.get() == null || !isActive()) throw e;
    }
    if (last.get() instanceof RerunException miss && isActive()) throw miss;
  }

  static void onMiss(RerunException miss) {
    if (LAST_MISS.isBound()) LAST_MISS.get().set(miss);
  }

  /** Returns true if this thread must throw {@link RerunException} instead of waiting for a read. */
  public static boolean isActive() {
    return ACTIVE.orElse(false);
  }
}
