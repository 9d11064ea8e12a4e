package nokv.launcher.data;

import java.io.PrintWriter;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import nokv.admin.text.ChangeText;
import nokv.admin.text.KeySpace;
import nokv.api.Change;
import nokv.launcher.cli.StoreSource;
import nokv.service.JsonTrees;

/**
 * Prints changes, one a line. As JSON, it also prints the resolved version: after changes, because a program can then
 * store what it has received as one state, and now and then without changes, so that a program that keeps the version
 * for its next start keeps one that is still readable.
 */
final class ChangePrinter {
  private static final Duration IDLE_INTERVAL = Duration.ofSeconds(10);

  private final PrintWriter out;
  private final KeySpace space;
  private final boolean json;
  private final StoreSource source;
  private boolean resolved;
  private long resolvedNanos;

  ChangePrinter(PrintWriter out, KeySpace space, boolean json, StoreSource source) {
    this.out = out;
    this.space = space;
    this.json = json;
    this.source = source;
  }

  /**
   * Prints changes and flushes them.
   *
   * @param version no other change at or below it will follow; 0 = unknown
   * @return false if the program that reads the output has ended, such as {@code head}. Only a write shows that
   */
  boolean print(List<Change> changes, long version) {
    for (Change change : changes) {
      out.print((json ? JsonTrees.line(ChangeText.describe(space, change)) : text(change)) + "\n");
      out.flush(); // One write for each line, so that a kill leaves no half one.
    }
    if (json) printResolved(!changes.isEmpty(), version);
    return !out.checkError();
  }

  private void printResolved(boolean changed, long version) {
    long now = System.nanoTime();
    resolved &= !changed && now - resolvedNanos < IDLE_INTERVAL.toNanos();
    if (resolved || version == 0) return;
    resolved = true;
    resolvedNanos = now;
    var line = new LinkedHashMap<String, Object>();
    line.put("resolved", String.valueOf(version));
    line.put(StoreSource.FIELD, source.json());
    out.print(JsonTrees.line(line) + "\n");
  }

  private String text(Change change) {
    byte[] value = change.value();
    byte[] previous = change.previous();
    return change.version() + "  " + (value == null ? "delete" : "put   ") + "  "
        + space.formatKey(change.key()) + (value == null ? "" : "  " + shorten(value))
        + (previous == null ? "" : "  (was " + shorten(previous) + ")");
  }

  private String shorten(byte[] value) {
    return EntryPrinter.shorten(space, MemorySegment.ofArray(value));
  }
}
