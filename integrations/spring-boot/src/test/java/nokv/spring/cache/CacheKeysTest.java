package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.net.URI;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Date;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.cache.interceptor.SimpleKey;

/** Goal: keys have the same bytes exactly if they are equal, in every process and release. */
final class CacheKeysTest {
  record Page(int number, int size) {}

  private static String stored(Object key) {
    return new String(CacheKeys.encode("prices", key), UTF_8);
  }

  @Test
  void keysHaveTheDocumentedBytes() {
    assertEquals("16:prices3:tea", stored("tea"));
    assertEquals("16:prices(3:tea,Integer=1:3,null)", stored(new SimpleKey("tea", 3, null)));
    assertEquals("16:prices()", stored(SimpleKey.EMPTY));
    assertEquals("16:pricesList(java.time.DayOfWeek=6:MONDAY,LocalDate=10:2026-01-02,bytes=2:ff)",
        stored(List.of(DayOfWeek.MONDAY, LocalDate.of(2026, 1, 2), new byte[] {-1})));
    assertEquals("16:pricesnokv.spring.cache.CacheKeysTest$Page[number,size](Integer=1:1,Integer=2:20)",
        stored(new Page(1, 20)));
    assertTrue(stored("x".repeat(100_000)).matches("16:prices#[0-9a-f]{64}"));
  }

  @Test
  void equalKeysHaveEqualBytesWhateverTheirOrderAndIdentity() {
    String same = "a";
    assertEquals(stored(new SimpleKey(same, same)), stored(new SimpleKey(same, String.valueOf('a'))));
    assertEquals(stored(new LinkedHashSet<>(List.of(1, 2))), stored(new LinkedHashSet<>(List.of(2, 1))));
    var map = new LinkedHashMap<String, Integer>();
    map.put("a", 1);
    map.put("b", null);
    assertEquals(stored(map), stored(map.reversed()));
  }

  @Test
  void keysThatPrintAlikeHaveDifferentBytes() {
    List<Object> keys = List.of(1, 1L, "1", '1', 1.0, 1f, BigDecimal.ONE, new BigDecimal("1.0"), List.of(1), Set.of(1),
        new int[] {1}, Optional.of(1), Map.of(1, 1), new SimpleKey(1, 1), new SimpleKey("a,b", "c"),
        new SimpleKey("a", "b,c"), new SimpleKey("a,1:b"), new SimpleKey("a", "b"), List.of("null"),
        Arrays.asList((Object) null), List.of(List.of(), List.of()), List.of(List.of(List.of())), "", "?", "\ud800",
        "\ud801", "\\d800", "x".repeat(2000), "x".repeat(2000) + "y", Map.of(1, 1).values(), new Date(1),
        new java.sql.Date(2), new Timestamp(3),
        Timestamp.from(Instant.ofEpochSecond(0, 1_000_001)));
    var seen = new HashMap<String, Object>();
    for (Object key : keys) assertEquals(null, seen.put(stored(key), key), stored(key));
    assertFalse(new String(CacheKeys.encode("prices2", ""), UTF_8).startsWith("16:prices"));
  }

  @Test
  void urisDatesAndLocalesHaveEqualBytesExactlyIfTheyAreEqual() {
    var keys = new ArrayList<Object>(List.of(new Date(5), new java.sql.Date(5), new Time(5), new Time(6), Locale.ROOT,
        Locale.of("", "", "x"), Locale.forLanguageTag("und-Latn"), Locale.forLanguageTag("x-a"), Locale.of("a", "1"),
        Locale.of("a_1"), Locale.forLanguageTag("zh-Hant"), Locale.of("zh", "", "#Hant"), Locale.US));
    Stream.of("http://a/%2f", "HTTP://A/%2F", "http://a:/%2F", "http://a:80/%2F", "http://a:080/%2F", "http://u@a/",
        "http://U@a/", "http://a/B", "http://a/b", "http://a/b?", "http://a/b#", "http://a_b/", "http://A_b/",
        "file:/a", "file:///a", "file://a", "file:////a", "mailto:a@b", "MAILTO:a@b", "mailto:A@b", "a", "")
        .map(URI::create).forEach(keys::add);
    for (Object one : keys) {
      for (Object other : keys) assertEquals(one.equals(other), stored(one).equals(stored(other)), one + " " + other);
    }
    assertEquals("16:pricesList(URI=12:http://a/b?c,Locale=5:en_US,Date=20:1970-01-01T00:00:00Z)",
        stored(List.of(URI.create("http://a/b?c"), Locale.US, new Timestamp(0))));
  }

  @Test
  void keysWithoutAStableFormAreRefused() {
    var refusal = assertThrows(IllegalArgumentException.class, () -> stored(new SimpleKey("a", new Object())));
    assertTrue(refusal.getMessage().startsWith("a key of cache \"prices\" contains a java.lang.Object"));
    var inner = new ArrayList<Object>();
    inner.add(List.of(inner));
    assertThrows(IllegalArgumentException.class, () -> stored(inner));
  }
}
