package example;

import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.KeyRange;
import nokv.api.MapChange;
import nokv.api.NamedMap;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;

/** Keeps a copy of a range. Not thread-safe. */
final class Watch<K, V> implements AutoCloseable {
  private final NamedMap<K, V> map;
  private final KeyRange range;
  private final Map<K, MapChange<K, V>> copy = new HashMap<>();
  /** The copy has all changes up to this version; 0 = it needs the stored entries. */
  private long resolved;
  private ChangeStream stream;

  Watch(NamedMap<K, V> map, KeyRange range) {
    this.map = map;
    this.range = range;
  }

  /** Waits for changes for about a second, and applies them. Returns true if the copy is then a state of the map. */
  boolean poll() {
    try {
      if (stream == null) {
        if (resolved == 0) copy.clear();
        stream = map.changes(range, resolved);
      }
      ChangeBatch batch = stream.next();
      for (Change each : batch.changes()) {
        MapChange<K, V> change = map.decode(each);
        if (change.value() == null) copy.remove(change.key());
        else copy.put(change.key(), change);
      }
      if (batch.resolved() == 0) return false;
      resolved = batch.resolved();
      // An expiry is no change.
      copy.values().removeIf(change -> Timestamp.expired(change.expiryMillis(), resolved));
      return true;
    } catch (UnavailableException _) {
      // The stream continues where it was, after a failover too.
      return false;
    } catch (SnapshotTooOldException _) {
      // The store has dropped versions that the copy lacks, so it begins again with the stored entries.
      close();
      resolved = 0;
      return false;
    }
  }

  Map<K, V> copy() {
    return copy.values().stream().collect(Collectors.toUnmodifiableMap(MapChange::key, MapChange::value));
  }

  /** Closes the stream. A later {@link #poll} resumes after the last resolved version. */
  @Override
  public void close() {
    if (stream != null) stream.close();
    stream = null;
  }
}
