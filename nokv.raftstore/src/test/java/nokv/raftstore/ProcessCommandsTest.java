package nokv.raftstore;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import nokv.raftstore.proto.StoreStatus;
import org.junit.jupiter.api.Test;

final class ProcessCommandsTest {
  @Test
  void aSlowStoreIsListedAndASilentOneIsNamed() {
    StoreStatus status = StoreStatus.getDefaultInstance();
    var answers = List.of(Map.of(1L, status), Map.of(2L, status)).iterator();
    Map<String, Object> result = ProcessCommands.list(answers::next, () -> List.of(1L, 2L, 3L));
    assertEquals(List.of(1L, 2L),
        ((List<?>) result.get("processes")).stream().map(row -> ((Map<?, ?>) row).get("store")).toList());
    assertEquals(List.of(3L), result.get("stores_that_do_not_answer"));
  }
}
