package nokv.spring.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class CacheValuesTest {
  private final CacheValues values = new CacheValues("", getClass().getClassLoader());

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
}
