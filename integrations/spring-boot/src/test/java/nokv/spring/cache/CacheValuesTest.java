package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.io.InvalidClassException;
import java.io.NotSerializableException;
import java.io.ObjectInputStream;
import java.io.Serializable;
import java.math.BigDecimal;
import java.net.URI;
import java.sql.Timestamp;
import java.time.DayOfWeek;
import java.time.ZonedDateTime;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.springframework.util.LinkedCaseInsensitiveMap;

final class CacheValuesTest {
  private final CacheValues values = values(null);

  /** Returns those of a process that has just started. */
  private static CacheValues values(CacheSerializer serializer, String... allowed) {
    return new CacheValues("", CacheValuesTest.class.getClassLoader(), new AllowedClasses(List.of(allowed)),
        serializer);
  }

  private Object copy(Object value) throws Exception {
    return values.decode(values.encode(value)).get();
  }

  @Test
  void viewsOfCollectionsAreCachedAsCopies() throws Exception {
    var map = new HashMap<>(Map.of("a", 1, "b", 2));
    for (Object view : List.of(new ArrayList<>(List.of(1, 2, 3)).subList(1, 3), List.of(1, 2, 3).subList(0, 2),
        map.keySet(), map.entrySet(), Map.entry("a", map.keySet()))) {
      assertEquals(view, copy(view));
    }
    assertEquals(List.copyOf(map.values()), List.copyOf((Collection<?>) copy(map.values())));
  }

  @Test
  void copiesOfViewsKeepTheirInterfacesAndOrder() throws Exception {
    var sorted = new TreeMap<String, Integer>(Comparator.reverseOrder());
    sorted.putAll(Map.of("a", 1, "b", 2));
    assertEquals("a", ((NavigableSet<?>) copy(sorted.navigableKeySet())).last());
    assertEquals("a", ((SequencedMap<?, ?>) copy(new LinkedHashMap<>(sorted).reversed())).firstEntry().getKey());
    assertEquals("a", ((Deque<?>) copy(new ArrayDeque<>(sorted.keySet()).reversed())).getFirst());
  }

  private record Line(String article, BigDecimal price) {}

  static class Basket {
    private final List<Line> lines = new ArrayList<>();
    private Set<String> tags = Set.of("a", "b", "c");
    private Map<Long, Basket> saved = Map.of();
    private Optional<String> note;
  }

  static class WithSecret {
    @JsonIgnore
    String secret;
  }

  static class Box<T> {
    T content;
  }

  @Test
  void jacksonCopiesObjectsThatAreNotSerializable() throws Exception {
    var basket = new Basket();
    basket.lines.add(new Line("чай", new BigDecimal("1.50")));
    basket.saved = Map.of(7L, new Basket());
    var copied = (Basket) ((Map<?, ?>) copy(Map.of(1L, basket))).get(1L);
    assertEquals(List.of(basket.lines, basket.tags, Set.of(7L)),
        List.of(copied.lines, copied.tags, copied.saved.keySet()));
  }

  @Test
  void theCopyKeepsTheOrderOfASetAndAnOptionalThatIsNullOrEmpty() throws Exception {
    var basket = new Basket();
    basket.tags = new LinkedHashSet<>(List.of("z", "a", "m"));
    for (Optional<String> note : Arrays.asList(null, Optional.<String>empty(), Optional.of("gift"))) {
      basket.note = note;
      var copied = (Basket) copy(basket);
      assertEquals(List.of("z", "a", "m"), List.copyOf(copied.tags));
      assertEquals(note, copied.note);
    }
  }

  @Test
  void anObjectIsRefusedIfItsJsonLosesSomething() {
    var secret = new WithSecret();
    secret.secret = "set";
    var number = new Box<Long>();
    number.content = 1L;
    var cycle = new Box<Object>();
    cycle.content = cycle;
    var sorted = new Basket();
    sorted.tags = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    var row = new Box<Map<String, String>>();
    row.content = new LinkedCaseInsensitiveMap<>();
    row.content.put("Name", "tea");
    for (Object value : List.of(secret, number, cycle, sorted, row)) {
      assertThrows(NotSerializableException.class, () -> copy(value));
    }
  }

  @Test
  void aLambdaIsRefusedUnlessItIsSerializable() throws Exception {
    var refusal = assertThrows(NotSerializableException.class,
        () -> values.encode(new TreeSet<>(Comparator.comparing(Line::article))));
    assertTrue(refusal.getMessage().startsWith("a lambda of " + getClass().getName()), refusal.getMessage());
    var byLength = new TreeSet<>((Comparator<String> & Serializable) (one, other) -> one.length() - other.length());
    byLength.add("a");
    assertTrue(((Set<?>) copy(byLength)).contains("b"));
  }

  @Test
  void optionalNumbersAreCached() throws Exception {
    var numbers = List.of(OptionalInt.of(1), OptionalInt.empty(), OptionalLong.of(Long.MAX_VALUE), OptionalLong.empty(),
        OptionalDouble.of(-0.0), OptionalDouble.empty());
    assertEquals(numbers, copy(numbers));
  }

  private static final class Foreign implements Serializable {
    static final AtomicInteger READS = new AtomicInteger();

    private void readObject(ObjectInputStream in) {
      READS.incrementAndGet();
    }
  }

  @Test
  void noCodeOfAClassRunsBeforeItIsAllowedOrThisProcessHasCachedIt() throws Exception {
    var foreign = new Foreign();
    for (Object value : List.of(foreign, new Foreign[] {foreign}, Map.of(1, Optional.of(foreign)), new Line("a", null),
        new Basket())) {
      byte[] stored = values.encode(value);
      CacheValues restarted = values(null, "other.**");
      int reads = Foreign.READS.get();
      String message = assertThrows(InvalidClassException.class, () -> restarted.decode(stored)).getMessage();
      assertTrue(message.startsWith(getClass().getName() + "$") && message.endsWith("allowed-classes"), message);
      assertEquals(reads, Foreign.READS.get());

      assertEquals(value.getClass(), values(null, "nokv.**").decode(stored).get().getClass());
      restarted.encode(value);
      assertEquals(value.getClass(), restarted.decode(stored).get().getClass());
    }
  }

  @Test
  void aClassOfTheJdkIsNotCreatedFromJson() throws Exception {
    byte[] stored = values.encode(new StoredJson("text"));
    String message = assertThrows(InvalidClassException.class, () -> values.decode(stored)).getMessage();
    assertTrue(message.endsWith("is never stored as JSON"), message);
  }

  @Test
  void valuesAndCollectionsOfTheJdkAreAlwaysRead() throws Exception {
    var all = List.of('c', 1.5, BigDecimal.TEN, ZonedDateTime.parse("2020-01-01T00:00+01:00[Europe/Paris]"),
        new Timestamp(1), UUID.randomUUID(), URI.create("a:b"), Locale.FRANCE, EnumSet.of(DayOfWeek.MONDAY), int.class,
        new ConcurrentHashMap<>(Map.of(1, Set.of(2))), Collections.unmodifiableList(Arrays.asList(1, null)),
        new TreeSet<>(String.CASE_INSENSITIVE_ORDER), Optional.of(OptionalInt.of(1)));
    assertEquals(all, values(null).decode(values.encode(all)).get());
  }

  static class TextSerializer implements CacheSerializer {
    @Override
    public byte[] serialize(Object value) {
      return value.toString().getBytes(UTF_8);
    }

    @Override
    public Object deserialize(byte[] bytes) {
      return new String(bytes, UTF_8);
    }
  }

  @Test
  void aSerializerReadsOnlyItsOwnValues() throws Exception {
    var own = values(new TextSerializer());
    assertEquals("\2\0\0\0\60" + TextSerializer.class.getName() + "\1tea", new String(own.encode("tea"), UTF_8));
    assertEquals("tea", own.decode(own.encode("tea")).get());
    assertNull(own.decode(own.encode(null)).get());
    assertNull(own.decode(values.encode("tea")));
    assertNull(values.decode(own.encode("tea")));
    assertNull(values(new TextSerializer() {}).decode(own.encode("tea")));
  }
}
