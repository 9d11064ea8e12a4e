package nokv.raftstore.store.region;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.TooNewException;
import nokv.raftstore.proto.TermStart;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;

/**
 * The first entries of a region's last terms, which outlast the truncation of its log. A snapshot carries them, so that
 * its receiver notices if it has committed other entries in their place. Each is a version in the family {@code LOCAL}.
 * <pre>
 *  key                                 value
 *  +--------+--------+-----------+     +-----+-------+------+
 *  | "term" | region | term % 32 |     | ver | index | term |
 *  +--------+--------+-----------+     +-----+-------+------+
 * </pre>
 * Big-endian. The blocks that contain it are checksummed. See {@code docs/reference/formats/raft.md}.
 */
public final class TermStarts {
  private static final int KEPT_TERMS = 32;
  private static final byte FORMAT_VERSION = 1;
  private static final int VALUE_BYTES = 1 + 2 * Long.BYTES;
  private static final byte[] PREFIX = "term".getBytes(StandardCharsets.US_ASCII);
  /** All records have the same version; the newest sequence number wins. */
  private static final long ENGINE_VERSION = 1;

  private TermStarts() {}

  /** Adds the first entry of a term to a batch, in place of an earlier one. */
  public static void addTo(EngineBatch batch, long region, TermStart start) {
    byte[] value = ByteBuffer.allocate(VALUE_BYTES).put(FORMAT_VERSION).putLong(start.getIndex())
        .putLong(start.getTerm())
        .array();
    batch.put(ColumnFamily.LOCAL.id(), key(region, start.getTerm()), ENGINE_VERSION, 0, 0, value);
  }

  static void removeFrom(EngineBatch batch, long region) {
    for (int term = 0; term < KEPT_TERMS; term++)
      batch.delete(ColumnFamily.LOCAL.id(), key(region, term), ENGINE_VERSION, 0);
  }

  /** Returns those of a region in a pinned view. Blocks. */
  public static List<TermStart> load(StorageEngine engine, long region, StorageEngine.Pin pin) {
    var starts = new ArrayList<TermStart>();
    var keys = KeyRange.prefix(Arrays.copyOf(key(region, 0), PREFIX.length + Long.BYTES));
    try (var cursor = engine.scan(ColumnFamily.LOCAL.id(), keys, Direction.FORWARD, Timestamp.MAX, pin)) {
      while (cursor.next()) starts.add(decode(cursor.value()));
    }
    return starts;
  }

  private static TermStart decode(byte[] value) {
    if (value.length > 0 && value[0] > FORMAT_VERSION) {
      throw new TooNewException("the start of a term has version " + value[0] + ", this build knows up to "
          + FORMAT_VERSION + "; use the NoKV that wrote it");
    }
    if (value.length != VALUE_BYTES) throw new CorruptException("the start of a term has " + value.length + " bytes");
    var in = ByteBuffer.wrap(value, 1, VALUE_BYTES - 1);
    return TermStart.newBuilder().setIndex(in.getLong()).setTerm(in.getLong()).build();
  }

  private static byte[] key(long region, long term) {
    return ByteBuffer.allocate(PREFIX.length + Long.BYTES + 1).put(PREFIX).putLong(region)
        .put((byte) (term % KEPT_TERMS))
        .array();
  }
}
