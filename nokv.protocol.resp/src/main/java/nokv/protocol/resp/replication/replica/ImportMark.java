package nokv.protocol.resp.replication.replica;

import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.spi.Clock;
import nokv.spi.history.UnfinishedImports;

/**
 * Lists one import among the {@link UnfinishedImports} of its store, from before its first change until its last one.
 * It renews its entry while it runs, so another import can tell it from one that was interrupted. Used by one thread.
 */
final class ImportMark {
  private static final Duration RENEWAL_INTERVAL = Duration.ofSeconds(1);

  private final KvStore store;
  private final Clock clock;
  private final String source;
  /** The imports that were listed before this one began. */
  private Map<String, Long> earlier = Map.of();
  private long renewedNanos;

  /** @param source names what is imported; has no password */
  ImportMark(KvStore store, Clock clock, String source) {
    this.store = store;
    this.clock = clock;
    this.source = UnfinishedImports.name(source);
  }

  void set() {
    earlier = UnfinishedImports.read(store);
    write();
  }

  /** Cheap, so call it often. */
  void renew() {
    if (clock.nanos() - renewedNanos < RENEWAL_INTERVAL.toNanos()) return;
    try {
      write();
    } catch (NoKVException e) {
      // The entry stays, and the import's own writes decide whether it continues.
      renewedNanos = clock.nanos();
    }
  }

  private void write() {
    update(imports -> imports.merge(source, 1L, Long::sum));
    renewedNanos = clock.nanos();
  }

  /**
   * Removes the mark after the last change.
   *
   * @param repeats true if this import stands for the interrupted ones too, whatever their sources
   */
  void clear(boolean repeats) {
    update(imports -> {
      imports.remove(source);
      if (repeats) earlier.forEach(imports::remove);
    });
  }

  /**
   * Removes the mark after a failure that has changed nothing, unless an earlier run has left it.
   *
   * @param failure receives a failure of the removal as suppressed
   */
  void cancel(RuntimeException failure) {
    try {
      if (!earlier.containsKey(source)) clear(false);
    } catch (NoKVException e) {
      failure.addSuppressed(e);
    }
  }

  private void update(Consumer<Map<String, Long>> change) {
    UnfinishedImports.update(store, change);
  }
}
