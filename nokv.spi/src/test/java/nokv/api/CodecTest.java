package nokv.api;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Goal: encoded values sort like the values and come back unchanged. Method: random values with edge cases. */
class CodecTest {
  private static final String[] TEXTS = {"", "\0", "\0\0", "\0\1", "\1", "a", "a\0", "a\0b", "a\1", "ab", "b", "é",
      "\uffff",
      "\ud83d\ude00"};
  private static final long[] LONGS = {Long.MIN_VALUE, -256, -1, 0, 1, 255, 256, Long.MAX_VALUE};
  private static final double[] DOUBLES = {Double.NEGATIVE_INFINITY, -1e300, -1.5, -Double.MIN_VALUE, -0.0, 0.0,
      Double.MIN_VALUE, 1.5, 1e300, Double.POSITIVE_INFINITY, Double.NaN};

  private static <T> void assertOrder(Codec<T> codec, List<T> ascending) {
    for (int i = 0; i < ascending.size(); i++) {
      byte[] encoded = codec.encode(ascending.get(i));
      assertEquals(ascending.get(i), codec.decode(encoded));
      if (i == 0) continue;
      byte[] before = codec.encode(ascending.get(i - 1));
      assertTrue(Arrays.compareUnsigned(before, encoded) < 0, ascending.get(i - 1) + " < " + ascending.get(i));
    }
  }

  @Test
  void encodedValuesSortLikeTheValues() {
    assertOrder(Codec.TEXT, Arrays.stream(TEXTS).sorted(Comparator.comparing(
        text -> text.codePoints().toArray(), Arrays::compare)).toList());
    assertOrder(Codec.LONG, Arrays.stream(LONGS).boxed().toList());
    assertOrder(Codec.DOUBLE, Arrays.stream(DOUBLES).boxed().toList());
  }

  @Test
  void tuplesSortPartByPartAndBeforeTheirContinuations() {
    var random = new SplittableRandom(1);
    var tuples = new ArrayList<Tuple>();
    for (int i = 0; i < 300; i++) {
      var parts = new Object[random.nextInt(4)];
      for (int part = 0; part < parts.length; part++) {
        parts[part] = switch (random.nextInt(3)) {
          case 0 -> TEXTS[random.nextInt(TEXTS.length)];
          case 1 -> LONGS[random.nextInt(LONGS.length)];
          default -> DOUBLES[random.nextInt(DOUBLES.length)];
        };
      }
      tuples.add(Tuple.of(parts));
    }
    assertOrder(Codec.TUPLE, tuples.stream().distinct().sorted(CodecTest::compare).toList());
    for (Tuple tuple : tuples) {
      for (Tuple other : tuples) {
        boolean continues = other.size() >= tuple.size() && compare(first(other, tuple.size()), tuple) == 0;
        assertEquals(continues, tuple.range().contains(Codec.TUPLE.encode(other)), tuple + " and " + other);
      }
    }
  }

  private static Object part(Tuple tuple, int index) {
    try {
      return tuple.text(index);
    } catch (ClassCastException notText) {
      try {
        return tuple.integer(index);
      } catch (ClassCastException notWhole) {
        return tuple.decimal(index);
      }
    }
  }

  private static Tuple first(Tuple tuple, int size) {
    var parts = new Object[size];
    Arrays.setAll(parts, i -> part(tuple, i));
    return Tuple.of(parts);
  }

  private static int compare(Tuple left, Tuple right) {
    for (int i = 0; i < Math.min(left.size(), right.size()); i++) {
      Object a = part(left, i);
      Object b = part(right, i);
      int order = a instanceof String x && b instanceof String y
          ? Arrays.compare(x.codePoints().toArray(), y.codePoints().toArray())
          : a instanceof Long x && b instanceof Long y
              ? Long.compare(x, y)
              : a instanceof Double x && b instanceof Double y
                  ? Double.compare(x, y)
                  : Integer.compare(rank(a), rank(b));
      if (order != 0) return order;
    }
    return Integer.compare(left.size(), right.size());
  }

  private static int rank(Object part) {
    return part instanceof String ? 0 : part instanceof Long ? 1 : 2;
  }

  /** These bytes are stored: a change would make keys unreadable. */
  @Test
  void theStoredFormStays() {
    assertEquals("20610001" + "308000000000000011" + "40c004000000000000" + "1000ff0001",
        HexFormat.of().formatHex(Codec.TUPLE.encode(Tuple.of("a", 17, 2.5, new byte[1]))));
    assertEquals("7fffffffffffffff", HexFormat.of().formatHex(Codec.LONG.encode(-1L)));
    assertEquals("3ffbffffffffffff", HexFormat.of().formatHex(Codec.DOUBLE.encode(-2.5)));
    assertArrayEquals(new byte[] {1}, Tuple.of(new byte[] {1}).bytes(0));
  }

  @Test
  void whatACodecCannotRepresentIsRefused() {
    assertThrows(InvalidArgumentException.class, () -> Codec.TEXT.encode("\ud83d"));
    assertThrows(InvalidArgumentException.class, () -> Codec.TEXT.decode(new byte[] {(byte) 0xff}));
    assertThrows(InvalidArgumentException.class, () -> Codec.LONG.decode(new byte[7]));
    assertThrows(InvalidArgumentException.class, () -> Tuple.of(List.of()));
    byte[] whole = Codec.TUPLE.encode(Tuple.of("a\0", 1));
    for (int length = 1; length < whole.length; length++) {
      if (length == 6) continue; // the first part alone
      byte[] cut = Arrays.copyOf(whole, length);
      assertThrows(InvalidArgumentException.class, () -> Codec.TUPLE.decode(cut), length + " bytes");
    }
  }

  @Test
  void uuidsInstantsAndBooleansSortInTheirNaturalOrder() {
    var random = new SplittableRandom(1);
    List<UUID> ids = Stream.generate(() -> new UUID(random.nextLong(-2, 2), random.nextLong())).limit(200).toList();
    List<Instant> times = Stream.concat(Stream.of(Instant.MIN, Instant.MAX),
        Stream.generate(() -> Instant.ofEpochSecond(random.nextLong(-3, 3), random.nextInt(1_000_000_000))).limit(200))
        .toList();
    assertOrder(Codec.TUPLE, Stream.of(ids.stream().sorted(), times.stream().sorted(), Stream.of(false, true))
        .flatMap(parts -> parts.map(part -> Tuple.of(part, "next"))).toList());
    byte[] time = Codec.TUPLE.encode(Tuple.of(Instant.EPOCH));
    assertThrows(InvalidArgumentException.class, () -> Codec.TUPLE.decode(Arrays.copyOf(time, time.length - 1)));
    time[time.length - Integer.BYTES] = 0x7f;
    assertThrows(InvalidArgumentException.class, () -> Codec.TUPLE.decode(time));
  }
}
