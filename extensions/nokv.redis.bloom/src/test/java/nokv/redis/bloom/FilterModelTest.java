package nokv.redis.bloom;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import nokv.redis.CommandException;
import nokv.redis.RedisValue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Filters on a map of records, compared with the items that they were given. */
@Tag("extended")
final class FilterModelTest {
  private final Map<ByteBuffer, byte[]> records = new HashMap<>();
  private final List<String> calls = new ArrayList<>();
  private final RedisValue value = (RedisValue) Proxy.newProxyInstance(getClass().getClassLoader(),
      new Class<?>[] {RedisValue.class}, (_, method, args) -> answer(method.getName(), args));

  private Object answer(String method, Object[] args) {
    calls.add(method);
    return switch (method) {
      case "get" -> records.get(ByteBuffer.wrap((byte[]) args[0]));
      case "put" -> records.put(ByteBuffer.wrap((byte[]) args[0]), (byte[]) args[1]) == null;
      case "remove" -> records.remove(ByteBuffer.wrap((byte[]) args[0])) != null;
      default -> null;
    };
  }

  private Pages pages() {
    return new Pages(value, bytes -> assertTrue(bytes >= 0));
  }

  private static List<byte[]> items(int from, int count) {
    return IntStream.range(from, from + count).mapToObj(i -> ("item:" + i).getBytes(StandardCharsets.UTF_8)).toList();
  }

  /** Allows three standard deviations of the sample. */
  private void assertRate(double promised, Filter filter) {
    long positives = Arrays.stream(filter.counts(pages(), items(-100_000, 100_000))).filter(n -> n > 0).count();
    assertTrue(positives <= promised * 100_000 + 3 * Math.sqrt(promised * 100_000), positives + " of 100,000");
  }

  @ParameterizedTest
  @CsvSource({"0.01,30000,false", "0.001,30000,false", "0.01,30000,true", "0.01,2000,true"})
  void aFullBloomFilterHasEveryItemAndKeepsItsRate(double error, int capacity, boolean scales) {
    var filter = BloomFilter.create(capacity, error, 2, scales);
    for (int from = 0; from < 30_000; from += 300) {
      Pages pages = pages();
      filter.add(pages, items(from, 300));
      pages.save(filter.header(), null);
      filter = BloomFilter.parse(filter.header());
    }
    assertEquals(30_000, Arrays.stream(filter.counts(pages(), items(0, 30_000))).sum());
    assertRate(error, filter);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void aCuckooFilterLosesNoItemAndKeepsItsRate(int expansion) {
    var random = new Random(expansion);
    var filter = CuckooFilter.create(256, 3, 20, expansion);
    int[] copies = new int[1500];
    for (int step = 0; step < 10_000; step++) {
      Pages pages = pages();
      int number = random.nextInt(copies.length);
      var item = filter.prepare(pages, items(number, 1)).getFirst();
      assertTrue(filter.count(pages, item) >= copies[number], "step " + step);
      if (copies[number] > 0 && random.nextInt(4) > 0) {
        assertTrue(filter.delete(pages, item));
        copies[number]--;
      } else if (filter.add(pages, item)) {
        copies[number]++;
      }
      if (step % 500 == 0) filter.compact(pages, random.nextBoolean());
      pages.save(filter.header(), null);
      filter = CuckooFilter.parse(filter.header());
    }
    assertEquals(Arrays.stream(copies).sum(), filter.items);
    assertRate(2.0 * filter.bucketSize * filter.layers() / 255, filter);
  }

  private List<String> callsOfAnAdd(BloomFilter filter) {
    calls.clear();
    Pages pages = pages();
    filter.add(pages, items(0, 1));
    pages.save(filter.header(), null);
    return List.copyOf(calls);
  }

  @Test
  void anAddTo100MegabytesTouchesAsManyRecordsAsOneTo100Kilobytes() {
    var large = BloomFilter.create(73_000_000, 0.01, 2, true);
    assertTrue(large.bytes() > 100_000_000);
    assertEquals(callsOfAnAdd(BloomFilter.create(73_000, 0.01, 2, true)), callsOfAnAdd(large));
  }

  @Test
  void aHeaderWithAnyBitFlippedIsRefusedOrUsable() {
    for (Filter sound : List.of(BloomFilter.create(2, 0.01, 2, true), CuckooFilter.create(8, 2, 20, 2))) {
      for (int bit = 0; bit < 8 * sound.header().length; bit++) {
        byte[] header = sound.header();
        header[bit / 8] ^= (byte) (1 << bit % 8);
        Filter filter;
        try {
          filter = sound instanceof BloomFilter ? BloomFilter.parse(header) : CuckooFilter.parse(header);
        } catch (CommandException _) {
          continue;
        }
        assertArrayEquals(header, filter.header());
        assertArrayEquals(new int[9], filter.counts(pages(), items(0, 9)));
      }
    }
  }
}
