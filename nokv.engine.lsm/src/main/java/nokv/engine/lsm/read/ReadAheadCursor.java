package nokv.engine.lsm.read;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Map;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import nokv.spi.internal.MemoryOnly;
import org.jspecify.annotations.Nullable;

/**
 * Reads the large values of an {@link AllVersionsCursor} in parallel. They lie in the order of their writes, so a
 * pass in key order would wait for the disk once for each. The window starts small, for readers that stop early.
 */
public final class ReadAheadCursor implements EngineCursor {
  private static final int MAX_VERSIONS = 256;
  private static final long MAX_BYTES = 1 << 20;

  private record KeyedVersion(byte[] key, VersionCopy copy) {}

  private final AllVersionsCursor source;
  /** Begins with the current version. The source is at the last one, unless it is exhausted. */
  private final ArrayDeque<KeyedVersion> window = new ArrayDeque<>();
  /** Null until a separated value of the window is needed. */
  private @Nullable Map<ValuePointer, byte[]> values;
  private int windowVersions = 1;

  /** Takes ownership of the source. */
  public ReadAheadCursor(AllVersionsCursor source) {
    this.source = source;
  }

  @Override
  public boolean next() {
    window.poll();
    if (!window.isEmpty()) return true;
    values = null;
    return extend();
  }

  private boolean extend() {
    return source.next() && window.add(new KeyedVersion(source.key(), source.current()));
  }

  @Override
  public void seek(byte[] key) {
    source.seek(key);
    window.clear();
    windowVersions = 1;
  }

  @Override
  public byte[] value() {
    if (current().pointer() instanceof ValuePointer pointer && !MemoryOnly.isActive()) {
      if (values == null) values = readAhead();
      if (values.remove(pointer) instanceof byte[] value) return value;
    }
    return source.valueOf(current());
  }

  private Map<ValuePointer, byte[]> readAhead() {
    var pointers = new ArrayList<ValuePointer>();
    long bytes = 0;
    do {
      KeyedVersion last = window.getLast();
      ValuePointer pointer = last.copy.pointer();
      bytes += last.key.length + (pointer == null ? last.copy.inline().length : pointer.length());
      if (pointer != null && bytes < MAX_BYTES && !source.reader.values().isMedium(pointer)) pointers.add(pointer);
    } while (bytes < MAX_BYTES && window.size() < windowVersions && extend());
    windowVersions = Math.min(MAX_VERSIONS, 2 * windowVersions);
    return source.reader.values().readMissing(pointers);
  }

  private VersionCopy current() {
    return window.getFirst().copy;
  }

  @Override
  public byte[] key() {
    return window.getFirst().key.clone();
  }

  @Override
  public long version() {
    return current().version();
  }

  @Override
  public Kind kind() {
    return current().kind();
  }

  @Override
  public long startTimestamp() {
    return current().startTimestamp();
  }

  @Override
  public long expiryMillis() {
    return current().expiryMillis();
  }

  @Override
  public void close() {
    source.close();
  }
}
