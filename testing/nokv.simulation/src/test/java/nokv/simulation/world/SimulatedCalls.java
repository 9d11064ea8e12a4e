package nokv.simulation.world;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.foreign.Arena;
import java.security.SecureRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * What the product calls instead of the JDK's methods that wait, or whose result depends on the machine. The receiver
 * of the original call is the first argument. Outside of all processes nothing waits.
 */
public final class SimulatedCalls {
  /** Marks the replacement of the method that has the same name and parameters in a class. */
  @Retention(RetentionPolicy.RUNTIME)
  @interface Replaces {
    Class<?> value();
  }

  private SimulatedCalls() {}

  /** Begins a watched method. */
  public static void onCall(int site, @Nullable Object receiver, @Nullable Object argument) {
    if (!(Fiber.current() instanceof Fiber fiber) || fiber.observes) return;
    SimulatedProcess process = fiber.process;
    fiber.observes = true;
    try {
      process.world.watcher.onCall(site, process, receiver, argument);
    } catch (RuntimeException e) {
      process.world.fail("a check has failed: " + e, e);
    } finally {
      fiber.observes = false;
    }
    process.stopIfHalted(fiber);
  }

  /** Follows the creation of an {@link AssertionError}, which a future or a damaged process could hide. */
  public static void onAssertion(AssertionError error) {
    if (Fiber.current() instanceof Fiber fiber) {
      fiber.process.world.fail(fiber.process + " breaks an invariant: " + error.getMessage(), error);
    }
  }

  // Monitors

  public static void enter(Object monitor) {
    if (!(Fiber.current() instanceof Fiber fiber)) return;
    fiber.process.mayPreempt(fiber);
    acquire(fiber, monitor);
  }

  private static void acquire(Fiber fiber, Object monitor) {
    Locks locks = fiber.process.world.locks;
    while (locks.isHeld(monitor)) locks.await(fiber, monitor);
    fiber.monitors.add(monitor);
  }

  public static void exit(Object monitor) {
    if (!(Fiber.current() instanceof Fiber fiber)) return;
    fiber.monitors.removeLast();
    fiber.process.world.locks.signal(monitor);
  }

  /** Also returns when another thread leaves the monitor, which counts as a spurious wake-up. */
  @Replaces(Object.class)
  public static void wait(Object monitor) {
    Fiber fiber = Fiber.require();
    fiber.monitors.removeLast();
    fiber.process.world.locks.signal(monitor);
    fiber.process.world.locks.await(fiber, monitor);
    acquire(fiber, monitor);
  }

  @Replaces(Object.class)
  public static void notifyAll(Object monitor) {}

  // Locks

  @Replaces(ReentrantLock.class)
  public static void lock(ReentrantLock lock) {
    if (Fiber.current() instanceof Fiber fiber) fiber.process.mayPreempt(fiber);
    while (!lock.tryLock()) Fiber.require().process.world.locks.await(Fiber.require(), lock);
  }

  @Replaces(ReentrantLock.class)
  public static boolean tryLock(ReentrantLock lock, long time, TimeUnit unit) {
    if (lock.tryLock()) return true;
    Fiber fiber = Fiber.require();
    fiber.block(wake -> {
      fiber.process.world.locks.onSignal(lock, wake);
      fiber.process.world.after(unit.toNanos(time), wake);
    });
    return lock.tryLock();
  }

  @Replaces(ReentrantLock.class)
  public static void unlock(ReentrantLock lock) {
    lock.unlock();
    if (Fiber.current() instanceof Fiber fiber) fiber.process.world.locks.signal(lock);
  }

  @Replaces(LockSupport.class)
  public static void park(Object blocker) {
    Fiber fiber = Fiber.require();
    if (!fiber.hasPermit) fiber.block(wake -> fiber.onUnpark = wake);
    fiber.hasPermit = false;
  }

  @Replaces(LockSupport.class)
  public static void unpark(Thread thread) {
    for (Fiber fiber : Fiber.require().process.blocked) {
      if (!fiber.thread.equals(thread)) continue;
      fiber.hasPermit = true;
      fiber.onUnpark.run();
    }
  }

  @Replaces(LockSupport.class)
  public static void parkNanos(long nanos) {
    if (nanos > 0) Fiber.sleep(nanos);
  }

  // Futures

  @Replaces(CompletableFuture.class)
  public static <T> T join(CompletableFuture<T> future) {
    if (!future.isDone()) Fiber.require().block(wake -> onDone(future, wake));
    return future.join();
  }

  @Replaces(CompletableFuture.class)
  public static <T> T get(CompletableFuture<T> future) throws InterruptedException, ExecutionException {
    if (!future.isDone()) Fiber.require().block(wake -> onDone(future, wake));
    return future.get();
  }

  @Replaces(CompletableFuture.class)
  public static <T> T get(CompletableFuture<T> future, long time, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (!future.isDone()) {
      Fiber fiber = Fiber.require();
      fiber.block(wake -> {
        onDone(future, wake);
        fiber.process.world.after(unit.toNanos(time), wake);
      });
    }
    if (!future.isDone()) throw new TimeoutException();
    return future.get();
  }

  private static void onDone(CompletableFuture<?> future, Runnable action) {
    var _ = future.whenComplete((result, error) -> action.run());
  }

  // Threads

  @Replaces(Thread.class)
  public static void sleep(long millis) {
    Fiber.sleep(millis * World.MILLI);
  }

  @Replaces(Thread.class)
  public static void yield() {
    Fiber.sleep(0);
  }

  @Replaces(Thread.class)
  public static boolean isVirtual(Thread thread) {
    return Fiber.current() instanceof Fiber fiber && fiber.kind == Fiber.Kind.VIRTUAL;
  }

  /** The engine samples scans by thread, and real ids differ between runs. */
  @Replaces(Thread.class)
  public static long threadId(Thread thread) {
    return 0;
  }

  @Replaces(SecureRandom.class)
  public static void nextBytes(SecureRandom random, byte[] secret) {
    Fiber.require().process.world.random.nextBytes(secret);
  }

  // Memory outside the heap, which the end of its process frees

  @Replaces(Arena.class)
  public static Arena ofShared() {
    return Fiber.require().process.newArena();
  }

  @Replaces(Arena.class)
  public static Arena ofConfined() {
    return ofShared();
  }
}
