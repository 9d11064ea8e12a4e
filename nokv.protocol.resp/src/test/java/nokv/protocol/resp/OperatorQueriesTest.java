package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.Stream;
import nokv.api.InvalidArgumentException;
import nokv.runtime.text.Keys;
import org.junit.jupiter.api.Test;

final class OperatorQueriesTest {
  private static Object query(TestServer served, String... words) {
    return served.frontend().query(0, Stream.of(words).map(Keys::parse).toList());
  }

  /** The server has a password, which the operator does not need: the caller has checked the access. */
  @Test
  void anOperatorReadsAllTypesWithoutALogin() throws Exception {
    try (var served = TestServer.inMemory("requirepass", "p"); var client = served.client()) {
      for (String line : List.of("AUTH p", "SET s v", "HSET h f \"a b\"", "RPUSH l 1 2", "SET \"\\xff=\" x")) {
        client.call(line);
      }
      assertEquals("string", query(served, "TYPE", "s"));
      assertEquals(List.of("0", List.of("f", "a b")), query(served, "HSCAN", "h", "0"));
      assertEquals(List.of("1", "2"), query(served, "LRANGE", "l", "0", "-1"));
      assertEquals(null, query(served, "GET", "none"));
      assertEquals(-1L, query(served, "TTL", "s"));
      assertTrue(query(served, "CLIENT", "LIST").toString().contains("cmd=set"));
      var keys = (List<?>) ((List<?>) query(served, "SCAN", "0")).get(1);
      assertTrue(keys.contains("hex:ff3d"), keys.toString());
      assertEquals("x", query(served, "GET", "hex:ff3d"));
    }
  }

  @Test
  void everythingElseIsRefused() {
    try (var served = TestServer.inMemory()) {
      for (String command : List.of("SET k v", "DEL k", "FLUSHALL", "SHUTDOWN", "CONFIG SET maxclients 1",
          "CLIENT KILL x",
          "EVAL_RO return 0", "XREAD STREAMS s 0", "SLOWLOG RESET", "MULTI", "SUBSCRIBE c", "AUTH p", "NOTHING",
          "GET")) {
        assertThrows(InvalidArgumentException.class, () -> query(served, command.split(" ")), command);
      }
      assertThrows(InvalidArgumentException.class, () -> served.frontend().query(0, List.of()));
    }
  }
}
