package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.spi.EventLog;
import nokv.spi.internal.version.FormatLevel;
import nokv.spi.internal.version.GatewayLevels;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("extended")
final class KnownFormatLevelTest {
  private static boolean writesCompactLayouts(TestServer server) {
    return ((RespFrontend) server.frontend()).components().writingKeyspaces().get().unobserved().writesCompactLayouts();
  }

  @Test
  void aNewStoreHasTheNewestLevelBeforeItsFirstCommand() {
    try (var server = TestServer.inMemory()) {
      assertTrue(writesCompactLayouts(server));
      assertEquals(FormatLevel.NEWEST, FormatLevel.read(server.store()));
    }
  }

  @Test
  void anUpgradedStoreSaysThatItWaitsUntilItIsRaised() {
    try (var server = TestServer.atFirstLevel()) {
      assertFalse(writesCompactLayouts(server));
      assertEquals(Map.of("level", 1, "notice", FormatLevel.notice(1)),
          ((Map<?, ?>) server.frontend().stats().get("resp")).get("format"));
      server.raiseLevel();
      assertTrue(writesCompactLayouts(server));
      assertEquals(Map.of("level", FormatLevel.NEWEST),
          ((Map<?, ?>) server.frontend().stats().get("resp")).get("format"));
      assertEquals(List.of("format-waiting", "format-raised"), server.threads().environment().events().after(0).stream()
          .map(EventLog.Event::kind).filter(kind -> kind.startsWith("format")).toList().reversed());
    }
  }

  @Test
  @Timeout(60)
  void anOlderGatewayPreventsTheRaiseAndTheOthersNoticeIt() {
    try (var server = TestServer.atFirstLevel(); var other = server.startAnother()) {
      byte[] old = {4, 0, 0, 0, 0, 0, 0, 0, 7};
      byte[] addresses = "\001127.0.0.1:0 127.0.0.1:0 ".getBytes(StandardCharsets.UTF_8);
      server.store().write(new WriteBatch().put(ColumnFamily.REDIS_SYSTEM, old, addresses)
          .put(ColumnFamily.REDIS_SYSTEM, GatewayLevels.key(7), new byte[] {1}));
      assertEquals("the format level stays 1; gateway 127.0.0.1:0 runs an older release: upgrade it",
          assertThrows(InvalidArgumentException.class, server::raiseLevel).getMessage());
      assertFalse(writesCompactLayouts(other));

      server.store().write(new WriteBatch().delete(ColumnFamily.REDIS_SYSTEM, old));
      server.raiseLevel();
      while (!writesCompactLayouts(other) && !Thread.interrupted()) LockSupport.parkNanos(10_000_000);
    }
  }
}
