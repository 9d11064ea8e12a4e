package nokv.spi.txn;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.TransactionOptions;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Method: a tree map is the model. It gets runs of writes and removals in either order, also while views are open. */
final class WriteSetTest {
  private static final int KEYS = 1500;
  private static final int[] FAMILIES = {ColumnFamily.REDIS.id(), ColumnFamily.DEFAULT.id()};

  private final Random random = new Random(1);
  private final WriteSet writes = new WriteSet();
  private final TreeMap<FamilyKey, WriteSet.Write> model = new TreeMap<>();

  private static byte[] bytes(int number) {
    return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
  }

  private static String text(WriteSet.@Nullable Write write) {
    return write == null ? "absent" : Arrays.toString(write.value()) + write.expiryMillis();
  }

  private void changeRun() {
    int family = FAMILIES[random.nextInt(2)];
    int step = new int[] {1, 1, -1, 0, 7, 611}[random.nextInt(6)];
    boolean removes = random.nextInt(3) == 0;
    for (int left = random.nextInt(200), at = random.nextInt(KEYS); left > 0; left--, at += step) {
      var key = new FamilyKey(family, bytes(Math.floorMod(at, KEYS)));
      if (random.nextBoolean()) assertEquals(text(model.get(key)), text(writes.get(family, key.key())));
      if (removes) {
        model.remove(key);
        writes.remove(key);
        continue;
      }
      WriteSet.Write write = random.nextInt(4) == 0
          ? WriteSet.Write.DELETE
          : new WriteSet.Write(Arrays.copyOf(bytes(random.nextInt()), left % 3), random.nextInt(50) == 0 ? left : 0);
      model.put(key, write);
      writes.set(key, write);
    }
  }

  private void checkViews(int count) {
    int family = FAMILIES[random.nextInt(2)];
    int from = random.nextInt(KEYS);
    var range = new KeyRange(bytes(from), random.nextBoolean() ? null : bytes(from + random.nextInt(300)));
    boolean forward = random.nextBoolean();
    var expected = new TreeMap<>(model);
    expected.keySet().removeIf(key -> key.family() != family || !range.contains(key.key()));
    SortedWrites.View view = writes.openView(family, range, forward ? Direction.FORWARD : Direction.REVERSE);
    if (random.nextBoolean()) changeRun();
    if (count > 1) checkViews(count - 1);
    if (random.nextBoolean()) changeRun();
    (forward ? expected : expected.reversed()).forEach((key, write) -> {
      assertArrayEquals(key.key(), view.next());
      assertEquals(text(write), text(view.write()));
    });
    assertNull(view.next());
    writes.closeView(view);
  }

  @Test
  void readsSeeTheLastWritesAndViewsThoseAtTheirOpening() {
    for (int round = 0; round < 500; round++) {
      changeRun();
      checkViews(1 + random.nextInt(3));
      var keys = new ArrayList<FamilyKey>();
      writes.forEach((key, _) -> keys.add(key));
      assertEquals(List.copyOf(model.keySet()), keys);
      assertEquals(model.size(), writes.size());
      assertEquals(model.values().stream().map(WriteSet.Write::value)
          .mapToLong(value -> WriteSet.OVERHEAD_BYTES + Integer.BYTES + (value == null ? 0L : value.length)).sum(),
          writes.byteSize());
      if (round % 25 != 0) continue;
      writes.clear();
      model.clear();
    }
  }

  @Test
  void theMapOfAllWritesShowsLaterChanges() {
    for (int i = 0; i < 5; i++) changeRun();
    NavigableMap<FamilyKey, WriteSet.Write> all = writes.all();
    for (int i = 0; i < 20; i++) changeRun();
    assertEquals(model.keySet(), all.keySet());
    model.forEach((key, write) -> assertEquals(text(write), text(all.get(key))));
  }

  @Test
  void asynchronousReadsFindTheirWritesAndAreAllValidated() {
    var footprint = new Footprint(TransactionOptions.SERIALIZABLE, Long.MAX_VALUE);
    int count = 50_000;
    for (int i = 0; i < count; i++) footprint.put(FAMILIES[1], bytes(i), bytes(i), 0);
    IntStream.range(0, count).parallel().forEach(i -> {
      footprint.read(FAMILIES[1], bytes(i));
      assertArrayEquals(bytes(i), Objects.requireNonNull(footprint.writes().get(FAMILIES[1], bytes(i))).value());
    });
    assertEquals(count, Objects.requireNonNull(footprint.reads()).keys().size());
  }
}
