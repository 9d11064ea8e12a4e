package nokv.protocol.resp.server.gateways;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.RequestDeadline;
import nokv.testkit.Await;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The claims of one gateway and of another, whose messages the test makes up. The clock stands still. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class KeyTurnsTest {
  private static final ByteString KEY = new ByteString("key".getBytes(US_ASCII));

  private final ManualClock clock = new ManualClock();
  private final List<LinkMessage> sent = new ArrayList<>();
  private final KeyTurns turns = new KeyTurns(clock.environment(), sent::add);

  private void claimElsewhere(long sinceMillis) {
    turns.onClaim(LinkMessage.of(LinkMessage.Type.CLAIM, 7, sinceMillis, KEY.hashCode()));
  }

  private static Thread startWaiting(Runnable command) {
    Thread thread = Thread.ofPlatform().daemon().start(command);
    Await.until("the command waits", () -> thread.getState() == Thread.State.WAITING || !thread.isAlive());
    assertTrue(thread.isAlive());
    return thread;
  }

  /** Reports a conflict, and lets the time pass that a new claim leaves to the commits under way. */
  private void beginClaim(KeyTurns.Turn turn) {
    int timers = clock.waitingTimers();
    Thread.ofPlatform().daemon().start(() -> {
      Await.until("the command pauses", () -> clock.waitingTimers() > timers);
      clock.advance(Duration.ofMillis(50));
    });
    turn.onConflict();
  }

  @Test
  void aCommandClaimsItsKeysOnlyAfterASecondOfConflicts() {
    RequestDeadline.run(clock, () -> {
      try (KeyTurns.Turn turn = turns.await(List.of(KEY))) {
        clock.advance(Duration.ofMillis(900));
        turn.onConflict();
        assertEquals(List.of(), sent);
        clock.advance(Duration.ofMillis(200));
        beginClaim(turn);
      }
    });
    assertEquals(2, sent.size());
    turns.onClaim(sent.getFirst());
    Thread waiting = startWaiting(() -> turns.await(List.of(KEY)).close());
    turns.await(List.of(new ByteString("other".getBytes(US_ASCII)))).close();
    turns.onClaim(sent.getLast());
    Await.until("the command runs", () -> !waiting.isAlive());
  }

  @Test
  void theClaimOfACrashedGatewayEnds() {
    claimElsewhere(clock.millis());
    Thread waiting = startWaiting(() -> turns.await(List.of(KEY)).close());
    clock.advance(Duration.ofSeconds(5));
    Await.until("the command runs", () -> !waiting.isAlive());
  }

  @Test
  void aRenewedClaimDoesNotProlongTheWait() {
    long since = clock.millis();
    claimElsewhere(since);
    Thread waiting = startWaiting(() -> turns.await(List.of(KEY)).close());
    clock.advance(Duration.ofSeconds(4));
    claimElsewhere(since);
    clock.advance(Duration.ofSeconds(1));
    Await.until("the command runs", () -> !waiting.isAlive());
  }

  @Test
  void ofTwoClaimsTheOlderGoesFirst() {
    long start = clock.millis();
    RequestDeadline.run(clock, () -> {
      try (KeyTurns.Turn turn = turns.await(List.of(KEY))) {
        clock.advance(Duration.ofMillis(1500));
        claimElsewhere(start + 100);
        beginClaim(turn);
        claimElsewhere(start - 100);
        Thread waiting = startWaiting(turn::onConflict);
        clock.advance(Duration.ofSeconds(5));
        Await.until("the command runs", () -> !waiting.isAlive());
      }
    });
  }
}
