package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.util.LinkedMultiValueMap;

/** Goal: a key that only its {@code equals} identifies stays in memory no longer than its entry. */
final class KeyEncoderTest {
  private final AtomicLong nanos = new AtomicLong();
  private final KeyEncoder keys = new KeyEncoder("a", Duration.ofHours(1), true, nanos::get);

  private static Object key(int number) {
    return Map.entry(number, number);
  }

  private String found(int number) {
    return new String(keys.forRead(key(number)), UTF_8);
  }

  @Test
  void aKeyIsForgottenWithItsEntryAndNotKeptForAMiss() {
    String absent = found(0);
    assertEquals(absent, found(1));
    for (Consumer<Object> end : List.<Consumer<Object>>of(keys::forEvict, _ -> keys.clear(),
        _ -> nanos.addAndGet(Duration.ofMinutes(3).toNanos()))) {
      String stored = new String(keys.forLoad(key(1)), UTF_8);
      assertNotEquals(absent, stored);
      nanos.addAndGet(Duration.ofMinutes(59).toNanos());
      keys.forPut(key(1));
      nanos.addAndGet(Duration.ofMinutes(59).toNanos());
      assertEquals(stored, found(1));
      end.accept(key(1));
      assertEquals(absent, found(1));
    }
  }

  private record Email(String address) {
    @Override
    public boolean equals(Object other) {
      return other instanceof Email email && email.address.equalsIgnoreCase(address);
    }

    @Override
    public int hashCode() {
      return address.length();
    }
  }

  private static final class TenantList extends AbstractList<String> {
    private final String tenant;

    TenantList(String tenant) {
      this.tenant = tenant;
    }

    @Override
    public String get(int index) {
      return "same";
    }

    @Override
    public int size() {
      return 1;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof TenantList list && list.tenant.equals(tenant);
    }

    @Override
    public int hashCode() {
      return tenant.hashCode();
    }
  }

  @Test
  void recordsAndCollectionsWithTheirOwnEqualsAreComparedByIt() {
    assertArrayEquals(keys.forPut(List.of(new Email("a@b"))), keys.forEvict(List.of(new Email("A@b"))));
    assertFalse(Arrays.equals(keys.forPut(new TenantList("a")), keys.forRead(new TenantList("b"))));
    var ordinary = new LinkedMultiValueMap<>(Map.of("a", List.of(1)));
    assertArrayEquals(CacheKeys.encode("a", Map.of("a", List.of(1))), keys.forRead(ordinary));

    var ofCluster = new KeyEncoder("a", Duration.ZERO, false, nanos::get);
    assertThrows(IllegalArgumentException.class, () -> ofCluster.forRead(new TenantList("a")));
    assertThrows(IllegalArgumentException.class, () -> ofCluster.forRead(new Email("a@b")));
  }
}
