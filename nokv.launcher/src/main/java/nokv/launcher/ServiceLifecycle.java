package nokv.launcher;

import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import nokv.api.NoKVException;
import nokv.launcher.cli.CommandErrors;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.ProcessSupervisor;
import nokv.runtime.health.StoreRemovedException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a process until it is stopped, then closes its parts once, in reverse order. */
final class ServiceLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger("nokv.launcher");

  private static final int FAILED_STOP_SECONDS = 10;

  private final Deque<AutoCloseable> parts = new ArrayDeque<>();
  private final CountDownLatch stopped = new CountDownLatch(1);
  /** False within a test, which must not handle the signals of its JVM. */
  private boolean ownsProcess;
  private boolean handlesStop;
  private volatile boolean stopping;
  private volatile boolean failed;
  private volatile Runnable terminationDelay = () -> {};

  <T extends AutoCloseable> T register(T part) {
    parts.push(part);
    return part;
  }

  /**
   * Opens the parts with {@code start}, which returns their listen addresses, and runs until the process is stopped. If
   * {@code start} fails, closes the parts that are open.
   */
  static int run(Function<ServiceLifecycle, String> start) {
    var service = new ServiceLifecycle();
    service.ownsProcess = true;
    try {
      return service.run(start.apply(service));
    } catch (RuntimeException | Error e) {
      if (service.stopping) return service.awaitStop();
      service.failed = true;
      service.close();
      throw e;
    }
  }

  /** Makes SIGTERM wait for this action, while all parts still run. Other causes of a stop do not wait. */
  void delayTermination(Runnable delay) {
    terminationDelay = delay;
  }

  /** Lets a stop close the parts in order from now on, although the start goes on. */
  void onStoreOpen() {
    if (ownsProcess) handleStop();
  }

  /**
   * Prints that the process is ready, and its addresses. Returns after the process was stopped and all parts are
   * closed. A process stopped by SIGTERM or SIGINT exits with code 0, or 1 if a part could not be closed.
   */
  int run(String where) {
    handleStop();
    System.out.println("nokv: ready in " + startupTime() + ": " + where);
    System.out.flush();
    return awaitStop();
  }

  private void handleStop() {
    if (handlesStop) return;
    handlesStop = true;
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      if (failed) return;
      stopping = true;
      boolean inOrder = close();
      System.out.println("nokv: stopped");
      System.out.flush();
      stopped.countDown();
      if (!inOrder) Runtime.getRuntime().halt(ExitCode.FAILED);
    }, "nokv-stop"));
    StopSignals.exitWith(ExitCode.OK, () -> terminationDelay.run());
  }

  private int awaitStop() {
    try {
      stopped.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return ExitCode.OK;
  }

  /** Ends the process if this future completes: it is then unusable. The removal of its store is no error. */
  void exitOnFailure(CompletionStage<? extends NoKVException> failure) {
    failure.thenAccept(why -> Thread.ofPlatform().name("nokv-failure").start(() -> {
      if (why instanceof StoreRemovedException) {
        System.out.println(ProcessSupervisor.RETIRED + why.getMessage());
        System.exit(ExitCode.OK);
      }
      var err = new PrintWriter(System.err, true, StandardCharsets.UTF_8);
      int code = CommandErrors.fail(err, why);
      // A part that has failed may never close. All acknowledged writes are in the log.
      CompletableFuture.delayedExecutor(FAILED_STOP_SECONDS, TimeUnit.SECONDS, Runnable::run)
          .execute(() -> Runtime.getRuntime().halt(code));
      System.exit(code);
    }));
  }

  /** Closes all parts. Returns false if one of them failed; the log has the reason. */
  synchronized boolean close() {
    boolean inOrder = true;
    for (AutoCloseable part; (part = parts.poll()) != null;) {
      try {
        part.close();
      } catch (Exception e) {
        LOG.error("while stopping", e);
        inOrder = false;
      }
    }
    return inOrder;
  }

  /** Returns the time since the start of the JVM. */
  private static String startupTime() {
    return String.format(Locale.ROOT, "%.2f s",
        (System.currentTimeMillis() - ManagementFactory.getRuntimeMXBean().getStartTime()) / 1000.0);
  }
}
