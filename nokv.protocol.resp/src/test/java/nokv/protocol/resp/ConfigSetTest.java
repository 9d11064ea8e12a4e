package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a setting that is answered with OK holds. */
@Tag("extended")
final class ConfigSetTest {
  private static final String OK = "+OK\r\n";

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aChangeThatWouldBeIgnoredIsRefusedWithTheOthersOfItsCommand(boolean cluster) throws IOException {
    try (var served = TestServer.inMemory(cluster); RawClient client = served.client()) {
      String before = client.call("CONFIG GET *");
      for (String change : List.of("save '60 1'", "dir other", "dbfilename other.rdb", "tcp-keepalive 60",
          "loglevel debug", "shutdown-timeout 99", "slave-serve-stale-data no", "replica-ignore-maxmemory no",
          "replica-announce-ip other", "replica-announce-port 1", "repl-diskless-load swapdb",
          "aof-timestamp-enabled yes", "proto-max-bulk-len 1gb", "client-query-buffer-limit 5gb")) {
        assertTrue(client.call("CONFIG SET hz 20 " + change).startsWith("-ERR CONFIG SET failed"), change);
      }
      assertEquals(before, client.call("CONFIG GET *"));
      assertEquals(!cluster, client.call("CONFIG SET replica-priority 0").equals(OK));
      assertEquals(OK, client.call("CONFIG SET save '' loglevel notice hz 20 lazyfree-lazy-expire yes appendonly no"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theLimitsOfRequestsApplyToOpenConnectionsToo(boolean cluster) throws IOException {
    try (var served = TestServer.inMemory(cluster);
        RawClient first = served.client();
        RawClient second = served.client()) {
      assertEquals(OK, second.call("SET k v"));
      assertEquals(OK, first.call("CONFIG SET proto-max-bulk-len 1mb"));
      assertTrue(second.call("SETRANGE k 1048576 v").contains("proto-max-bulk-len"));
      assertTrue(second.call("SETBIT k 8388608 1").startsWith("-ERR"));
      second.send("*2\r\n$4\r\nECHO\r\n$1048577\r\n");
      assertTrue(second.reply().contains("invalid bulk length"));

      assertEquals(OK, first.call("CONFIG SET proto-max-bulk-len 4mb client-query-buffer-limit 1mb"));
      assertEquals(":1048577\r\n", first.call("SETRANGE k 1048576 v"));
      first.send("*2\r\n$4\r\nECHO\r\n$1048577\r\n");
      assertTrue(first.reply().contains("request is larger than 1048576 bytes"));
    }
  }

  @Test
  void noEvictSparesAClientThatExceedsMaxmemoryClients() throws IOException {
    String name = "x".repeat(900_000);
    String request = "*3\r\n$6\r\nCLIENT\r\n$7\r\nSETNAME\r\n$900000\r\n" + name + "\r\n";
    try (var served = TestServer.inMemory(); RawClient client = served.client()) {
      client.call("CONFIG SET maxmemory-clients 2mb");
      assertEquals(OK, client.call("CLIENT NO-EVICT ON"));
      assertTrue(client.call("CLIENT INFO").contains(" flags=e "));
      client.send(request);
      assertEquals(OK, client.reply());
      assertEquals("+PONG\r\n", client.call("PING"));
      assertEquals(OK, client.call("CLIENT NO-EVICT OFF"));
      assertTrue(client.reply().startsWith("-OOM"));
    }
  }
}
