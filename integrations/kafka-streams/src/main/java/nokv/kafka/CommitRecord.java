package nokv.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.api.TooNewException;
import org.apache.kafka.common.TopicPartition;

/**
 * The last commit of a store, see {@code docs/reference/formats/kafka-streams.md}.
 * <pre>
 *  0         1      2        3               4         12            20
 *  +---------+------+--------+---------------+---------+-------------+---------+----------+
 *  | version | kind | format |   guarantee   | segment |   unused    | offsets | position |
 *  +---------+------+--------+---------------+---------+-------------+---------+----------+
 * </pre>
 * Little-endian. Both lists are a count (4), then for each partition the length of the topic (2), the topic, the
 * partition (4) and the offset (8).
 *
 * @param guarantee that of the writes after this commit
 * @param offsets how far the store has the records of its changelog
 * @param position how far the store has the effects of its task's input
 */
record CommitRecord(Layout layout, Guarantee guarantee, Map<TopicPartition, Long> offsets,
    Map<TopicPartition, Long> position) {
  private static final byte FORMAT_VERSION = 1;
  private static final int HEADER_BYTES = 20;
  private static final long UNUSED = -1;
  /** The index in each of these lists is stored. */
  private static final List<Layout.Kind> KINDS = List.of(Layout.Kind.KEY_VALUE, Layout.Kind.WINDOW,
      Layout.Kind.SESSION);
  private static final List<ValueFormat> FORMATS = List.of(ValueFormat.PLAIN, ValueFormat.TIMESTAMPED,
      ValueFormat.HEADERS);
  private static final List<Guarantee> GUARANTEES = List.of(Guarantee.AT_LEAST_ONCE, Guarantee.EXACTLY_ONCE,
      Guarantee.TRANSACTIONAL);

  static CommitRecord empty(Layout layout, Guarantee guarantee) {
    return new CommitRecord(layout, guarantee, Map.of(), Map.of());
  }

  CommitRecord with(Guarantee changed) {
    return new CommitRecord(layout, changed, offsets, position);
  }

  byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + bytes(offsets) + bytes(position))
        .order(ByteOrder.LITTLE_ENDIAN);
    out.put(FORMAT_VERSION).put((byte) KINDS.indexOf(layout.kind())).put((byte) FORMATS.indexOf(layout.format()))
        .put((byte) GUARANTEES.indexOf(guarantee)).putLong(layout.segmentMillis()).putLong(UNUSED);
    write(offsets, out);
    write(position, out);
    return out.array();
  }

  static CommitRecord decode(byte[] bytes) {
    ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    int version = Byte.toUnsignedInt(in.get());
    if (version != FORMAT_VERSION) {
      throw new TooNewException("it has format version " + version + ", but this release reads version "
          + FORMAT_VERSION + "; use a newer nokv-kafka-streams");
    }
    Layout.Kind kind = KINDS.get(in.get());
    ValueFormat format = FORMATS.get(in.get());
    Guarantee guarantee = GUARANTEES.get(in.get());
    var layout = new Layout(kind, format, in.getLong());
    in.position(HEADER_BYTES);
    return new CommitRecord(layout, guarantee, read(in), read(in));
  }

  private static int bytes(Map<TopicPartition, Long> offsets) {
    int bytes = Integer.BYTES;
    for (TopicPartition partition : offsets.keySet())
      bytes += Short.BYTES + partition.topic().getBytes(UTF_8).length + Integer.BYTES + Long.BYTES;
    return bytes;
  }

  private static void write(Map<TopicPartition, Long> offsets, ByteBuffer out) {
    out.putInt(offsets.size());
    offsets.forEach((partition, offset) -> {
      byte[] topic = partition.topic().getBytes(UTF_8);
      out.putShort((short) topic.length).put(topic).putInt(partition.partition()).putLong(offset);
    });
  }

  private static Map<TopicPartition, Long> read(ByteBuffer in) {
    var offsets = new HashMap<TopicPartition, Long>();
    for (int left = in.getInt(); left > 0; left--) {
      var topic = new byte[in.getShort()];
      in.get(topic);
      offsets.put(new TopicPartition(new String(topic, UTF_8), in.getInt()), in.getLong());
    }
    return offsets;
  }
}
