package nokv.conformance;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/**
 * Compares what a change stream returns with what was committed. The application of the changes is a copy of the range:
 * at each resolved version it must equal the store, and every later version of every key must have arrived, once and in
 * order. A crash of the reader takes the copy back to its last {@link #save}. Not thread-safe.
 */
public final class ChangeChecker {
  private final KeyRange range;
  /** By version, then by key; an empty list is a deletion. */
  private final NavigableMap<Long, Map<String, String>> committed = new TreeMap<>();
  private State state = new State();
  private State saved = new State();

  private static final class State {
    /** The copy, by key: value and version. A deletion has the value null. */
    final Map<String, Copied> copy = new TreeMap<>();
    /** The versions that arrived since the first resolved one. */
    final List<String> arrived = new ArrayList<>();
    long firstResolved;
    long resolved;
    /** Up to here, a copy that has survived a crash may be ahead of the stream. */
    long ahead;

    State copy() {
      var same = new State();
      same.copy.putAll(copy);
      same.arrived.addAll(arrived);
      same.firstResolved = firstResolved;
      same.resolved = resolved;
      same.ahead = ahead;
      return same;
    }
  }

  private record Copied(@Nullable String value, long version) {}

  /** @param range the keys of the stream */
  public ChangeChecker(KeyRange range) {
    this.range = range;
  }

  /** Records a committed write. Null = a deletion. Deletions of absent keys can be recorded, too. */
  public synchronized void committed(long version, byte[] key, byte @Nullable [] value) {
    if (range.contains(key)) committed.computeIfAbsent(version, same -> new TreeMap<>()).put(text(key), text(value));
  }

  private static String text(byte @Nullable [] bytes) {
    return bytes == null ? "deleted" : HexFormat.of().formatHex(bytes);
  }

  /** Applies a batch to the copy. Every commit at or below its resolved version must have been recorded. */
  public synchronized void accept(ChangeBatch batch) {
    for (Change change : batch.changes()) {
      String key = text(change.key());
      Copied before = state.copy.get(key);
      if (before != null && before.version >= change.version()) {
        throw new AssertionError("key " + key + " changed at " + change.version() + " after its change at "
            + before.version);
      }
      state.copy.put(key, new Copied(text(change.value()), change.version()));
      if (change.version() > state.firstResolved) state.arrived.add(change.version() + " " + key);
    }
    if (batch.resolved() != 0) checkResolved(batch.resolved());
  }

  private void checkResolved(long version) {
    if (version < state.resolved) {
      throw new AssertionError("version " + version + " is resolved after " + state.resolved);
    }
    boolean first = state.firstResolved == 0;
    if (first) state.firstResolved = version;
    state.resolved = version;
    var expected = new TreeMap<String, String>();
    var versions = new ArrayList<String>();
    committed.headMap(version, true).forEach((at, writes) -> writes.forEach((key, value) -> {
      boolean deleted = "deleted".equals(value);
      boolean existed = expected.containsKey(key);
      if (deleted) expected.remove(key);
      else expected.put(key, value);
      if (at > state.firstResolved && (!deleted || existed)) versions.add(at + " " + key);
    }));
    var copy = new TreeMap<String, String>();
    state.copy.forEach((key, copied) -> {
      if (!"deleted".equals(copied.value)) copy.put(key, copied.value);
    });
    if (version >= state.ahead && !copy.equals(expected))
      throw new AssertionError("at " + version + ": " + difference(copy, expected));
    if (first) {
      state.arrived.clear();
      return;
    }
    // Deletions of absent keys may arrive or not.
    var arrived = new ArrayList<>(state.arrived);
    arrived.retainAll(new HashSet<>(versions));
    versions.sort(null);
    arrived.sort(null);
    if (!arrived.equals(versions)) {
      versions.removeAll(new HashSet<>(arrived));
      throw new AssertionError("at " + version + ", these versions are missing or came twice: " + versions);
    }
  }

  private static String difference(Map<String, String> copy, Map<String, String> expected) {
    var text = new StringBuilder();
    for (String key : expected.keySet()) {
      if (!Objects.equals(expected.get(key), copy.get(key))) {
        text.append(key).append(" is ").append(copy.get(key)).append(", expected ").append(expected.get(key))
            .append("; ");
      }
    }
    for (String key : copy.keySet()) if (!expected.containsKey(key)) text.append(key).append(" should be absent; ");
    return text.toString();
  }

  /** The application stores its copy, together with its position. */
  public synchronized void save() {
    saved = state.copy();
  }

  /** The application crashes and continues with the stored copy. */
  public synchronized void crash() {
    state = saved.copy();
  }

  /** The application crashes, but its copy, which it does not store together with the position, has survived. */
  public synchronized void crashWithoutCopy() {
    State before = state;
    state = saved.copy();
    state.copy.clear();
    for (var copied : before.copy.entrySet()) {
      state.copy.put(copied.getKey(), new Copied(copied.getValue().value, 0));
      state.ahead = Math.max(state.ahead, copied.getValue().version);
    }
    state.ahead = Math.max(state.ahead, before.ahead);
  }

  /** The version up to which the copy equals the store; 0 = none yet. */
  public synchronized long resolved() {
    return state.resolved;
  }
}
