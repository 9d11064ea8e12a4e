package nokv.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Keeps the files of one directory out of the page cache. Needs GNU {@code dd}, but no privilege. */
final class PageCacheEvictor implements AutoCloseable {
  private static final long PAUSE_MILLIS = 200;

  private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
  private final Future<?> evictions;

  PageCacheEvictor(Path directory) {
    evict(directory);
    evictions = thread.scheduleWithFixedDelay(() -> evict(directory), 0, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
  }

  /** A file may be deleted meanwhile. Small files are not worth a process. */
  private static void evict(Path directory) {
    var command = new ProcessBuilder("find", directory.toString(), "-ignore_readdir_race", "-type", "f", "-size", "+1M",
        "-exec", "sh", "-c",
        "for f; do dd if=\"$f\" iflag=nocache count=0 status=none || [ ! -e \"$f\" ] || exit; done",
        "sh", "{}", "+");
    try {
      if (command.inheritIO().start().onExit().join().exitValue() != 0) throw new IOException("find or dd has failed");
    } catch (IOException e) {
      throw new IllegalStateException("cannot drop " + directory + " from the page cache: " + e.getMessage(), e);
    }
  }

  @Override
  public void close() {
    thread.close();
    if (evictions.state() == Future.State.FAILED) throw new IllegalStateException(evictions.exceptionNow());
  }
}
