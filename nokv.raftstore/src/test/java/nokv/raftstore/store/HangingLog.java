package nokv.raftstore.store;

import static nokv.raftstore.store.Proxies.changeResult;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.spi.EngineLog;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;
import org.jspecify.annotations.Nullable;

/**
 * An engine whose log can hang. Appends are executed meanwhile, but their futures complete only when the log resumes.
 */
final class HangingLog {
  private boolean hangs;
  private @Nullable Timer timer;
  private Duration delay = Duration.ZERO;
  private final List<Runnable> held = new ArrayList<>();

  /** Delays the completion of each append, like a slow disk. */
  void delay(Timer by, Duration time) {
    timer = by;
    delay = time;
  }

  void hang(boolean now) {
    hangs = now;
    if (now) return;
    held.forEach(Runnable::run);
    held.clear();
  }

  StorageEngine over(StorageEngine engine) {
    EngineLog log = changeResult(EngineLog.class, engine.log(), "append",
        appended -> hold((CompletionStage<?>) appended));
    EngineLog watched = changeResult(EngineLog.class, log, "read", HangingLog::requireOffLoop);
    return changeResult(StorageEngine.class, engine, "log", ignored -> watched);
  }

  /** Like {@link #over}, but holds the applying of batches instead of the log. */
  StorageEngine overApplying(StorageEngine engine) {
    return changeResult(StorageEngine.class, engine, "apply", applied -> hold((CompletionStage<?>) applied));
  }

  /** Only the checks of a test may read the log on the store loop. */
  private static Object requireOffLoop(Object record) {
    boolean onLoop = StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
        .takeWhile(name -> !name.equals(GroupInvariants.class.getName())).anyMatch(StoreLoop.class.getName()::equals));
    if (onLoop) throw new AssertionError("the store loop has read the log from the disk");
    return record;
  }

  private <T> CompletionStage<T> hold(CompletionStage<T> stage) {
    Timer slow = timer;
    if (!hangs && slow == null) return stage;
    var later = new CompletableFuture<T>();
    stage.whenComplete((value, error) -> {
      Runnable done = () -> {
        if (error == null) later.complete(value);
        else later.completeExceptionally(error);
      };
      if (hangs || slow == null) held.add(done);
      else slow.schedule(delay, done);
    });
    return later;
  }
}
