package nokv.protocol.resp.replication.replica;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.Reader;
import nokv.runtime.history.UnfinishedImports;
import nokv.spi.Clock;

/**
 * Lists one import among the {@link UnfinishedImports} of its store, from before its first change until its last one.
 * It renews its entry while it runs, so another import can tell it from one that was interrupted. Used by one thread.
 */
final class ImportMark {
  private static final Duration RENEWAL_INTERVAL = Duration.ofSeconds(1);
  private static final int MAX_IMPORTS = 32;
  private static final int MAX_NAME_LENGTH = 500;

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
    this.source = name(source);
  }

  void set() {
    earlier = read(store);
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
    update(store, imports -> imports.merge(source, 1L, Long::sum));
    renewedNanos = clock.nanos();
  }

  /**
   * Removes the mark after the last change.
   *
   * @param repeats true if this import stands for the interrupted ones too, whatever their sources. It cannot stand
   *   for another source whose data were left out.
   */
  void clear(boolean repeats) {
    update(store, imports -> {
      imports.remove(source);
      imports.remove(source + UnfinishedImports.LEFT_OUT);
      earlier.forEach((name, renewals) -> {
        if (repeats && !name.endsWith(UnfinishedImports.LEFT_OUT)) imports.remove(name, renewals);
      });
    });
  }

  /** Replaces the mark after the last change, by one that says that data were left out. */
  void leaveOut() {
    update(store, imports -> {
      imports.remove(source);
      imports.put(source + UnfinishedImports.LEFT_OUT, 0L);
    });
  }

  /**
   * Removes the mark after a failure that has changed nothing, unless an earlier run has left it.
   *
   * @param failure receives a failure of the removal as suppressed
   */
  void cancel(RuntimeException failure) {
    try {
      if (!earlier.containsKey(source)) update(store, imports -> imports.remove(source));
    } catch (NoKVException e) {
      failure.addSuppressed(e);
    }
  }

  /**
   * Returns the name under which an import is listed.
   *
   * @param source what it imports
   * @return one line of limited length
   */
  static String name(String source) {
    String line = source.replace('\n', ' ');
    return line.codePointCount(0, line.length()) <= MAX_NAME_LENGTH
        ? line
        : line.substring(0, line.offsetByCodePoints(0, MAX_NAME_LENGTH)) + "…";
  }

  /**
   * Reads the imports.
   *
   * @param store the store
   * @return how often each has renewed its entry, by name
   */
  static Map<String, Long> read(Reader store) {
    return UnfinishedImports.decode(store.get(ColumnFamily.STANDBY, UnfinishedImports.key()));
  }

  /**
   * Changes the imports in a transaction. Beyond their limit, the first ones are no longer named.
   *
   * @param store the store
   * @param change changes what {@link #read} returns; may run several times
   */
  static void update(KvStore store, Consumer<Map<String, Long>> change) {
    store.transact(transaction -> {
      Map<String, Long> imports = read(transaction);
      change.accept(imports);
      var text = new StringBuilder(UnfinishedImports.HEADER + "\n");
      imports.entrySet().stream().skip(Math.max(0, imports.size() - MAX_IMPORTS))
          .forEach(each -> text.append(each.getValue()).append(' ').append(each.getKey()).append('\n'));
      if (imports.isEmpty()) transaction.delete(ColumnFamily.STANDBY, UnfinishedImports.key());
      else transaction.put(ColumnFamily.STANDBY, UnfinishedImports.key(), text.toString().getBytes(UTF_8));
    });
  }
}
