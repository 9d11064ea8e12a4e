package nokv.raftstore;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Test;

class ThrottledHandlerTest {
  private static final Duration DELAY = Duration.ofMillis(100);

  private final ManualClock clock = new ManualClock();
  private final ThrottledHandler handler = new ThrottledHandler(
      request -> CompletableFuture.completedFuture(Response.getDefaultInstance()), bytes -> DELAY, clock, 150_000);

  private CompletableFuture<Response> write(int bytes) {
    var request = Request.newBuilder();
    request.getPrewriteBuilder().addMutationsBuilder().setValue(ByteString.copyFrom(new byte[bytes]));
    return handler.handle(request.build()).toCompletableFuture();
  }

  @Test
  void lightWritesPassHeavyOnesWhichWaitWithinALimit() {
    for (int round = 0; round < 2; round++) {
      var heavy = write(100_000);
      assertTrue(write(1000).isDone());
      assertFalse(write(100_000).isDone());
      assertTrue(write(100_000).isDone(), "beyond the limit");
      assertFalse(heavy.isDone());
      clock.advance(DELAY);
      assertTrue(heavy.isDone());
    }
  }
}
