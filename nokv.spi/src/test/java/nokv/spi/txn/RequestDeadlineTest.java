package nokv.spi.txn;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Objects;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.UnavailableException;
import nokv.spi.Clock;
import org.junit.jupiter.api.Test;

/** Goal: without progress, the calls for a request end at one deadline, and those of a pipeline soon after it. */
class RequestDeadlineTest implements Clock {
  private static final long LIMIT = 10_000;

  private long millis = 5;

  @Override
  public long millis() {
    return millis;
  }

  @Override
  public long nanos() {
    return millis * 1_000_000;
  }

  /** Returns the time that a call has which begins now, in milliseconds. */
  private long remaining() {
    return Objects.requireNonNull(RequestDeadline.current()).nanos(LIMIT * 1_000_000) / 1_000_000 - millis;
  }

  private void read(long from, long to) {
    Objects.requireNonNull(RequestDeadline.current()).onPromptAnswer(from * 1_000_000, to * 1_000_000);
  }

  @Test
  void conflictsDoNotExtendTheTime() {
    RequestDeadline.run(this, () -> {
      millis += 4_000;
      RequestDeadline.onFailure(new ConflictException("again"));
      assertEquals(6_000, remaining());
      assertEquals(4_000, RequestDeadline.elapsedMillis());
    });
    assertNull(RequestDeadline.current());
    assertEquals(0, RequestDeadline.elapsedMillis());
  }

  @Test
  void promptReadsExtendTheTimeOnceEvenIfTheyRunInParallel() {
    RequestDeadline.run(this, () -> {
      for (int i = 0; i < 1_000; i++) {
        millis += 100;
        read(millis - 100, millis);
        read(millis - 50, millis);
      }
      assertEquals(LIMIT, remaining());
      RequestDeadline.onFailure(new ConflictException("again"));
      assertTrue(remaining() < 0, "the reads were in vain");
    });
  }

  @Test
  void aPipelineEndsSoonAfterItsFirstRequestHasFailed() {
    RequestDeadline.run(this, () -> {
      for (int i = 0; i < 100; i++) {
        assertTrue(remaining() > 0, "no time to try request " + i);
        millis += remaining();
        RequestDeadline.onFailure(new UnavailableException("no majority"));
      }
      assertTrue(millis < 2 * LIMIT, "took " + millis + " ms");
    });
    RequestDeadline.run(this, () -> {
      millis += 9_000;
      RequestDeadline.onFailure(new DiskFullException("no space"));
      assertEquals(LIMIT, remaining(), "the store has answered");
    });
  }

  @Test
  void aLongAttemptIsRepeatedAfterAConflictButNotForEver() {
    long lastFailure = nanos();
    RequestDeadline.run(this, () -> {
      RequestDeadline deadline = Objects.requireNonNull(RequestDeadline.current());
      for (int attempts = 4; attempts > 0; attempts--) {
        millis += 60_000;
        deadline.beginCall(LIMIT * 1_000_000, lastFailure);
        assertEquals(attempts * LIMIT / 4, remaining());
        RequestDeadline.onFailure(new ConflictException("again"));
      }
      assertEquals(0, remaining());
    });
  }

  @Test
  void aShorterLimitAppliesInsteadOfTheStores() {
    RequestDeadline.run(this, Duration.ofSeconds(2), () -> assertEquals(2_000, remaining()));
    RequestDeadline.run(this, Duration.ofSeconds(20), () -> assertEquals(LIMIT, remaining()));
  }
}
