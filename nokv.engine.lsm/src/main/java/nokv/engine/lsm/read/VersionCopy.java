package nokv.engine.lsm.read;

import nokv.engine.lsm.table.IteratorEntry;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import nokv.spi.ValuePointer;
import org.jspecify.annotations.Nullable;

/** A copy of the iterator's current version, which stays valid when the iterator advances. */
record VersionCopy(long version, long sequence, Kind kind, long startTimestamp, long expiryMillis, byte[] inline,
    @Nullable ValuePointer pointer) {
  private static final byte[] NOTHING = {};

  static VersionCopy from(IteratorEntry entry, ValueHeader header) {
    entry.header(header);
    boolean separate = header.isPointer();
    return new VersionCopy(entry.version(), entry.sequence(), header.kind(), header.startTimestamp(),
        header.expiryMillis(), separate ? NOTHING : header.value(), separate ? header.pointer() : null);
  }

  static VersionCopy delete(long version, long sequence) {
    return new VersionCopy(version, sequence, Kind.DELETE, 0, 0, NOTHING, null);
  }

  boolean isFinal() {
    return kind == Kind.PUT || kind == Kind.DELETE;
  }

  byte[] value(PointReader reader) {
    return pointer != null ? reader.values().readOnce(pointer) : inline.clone();
  }
}
