package nokv.raftstore.txn.server;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import nokv.spi.Oracle;

/** Asks an oracle for several timestamps. */
public final class Timestamps {
  private Timestamps() {}

  /** Completes with new timestamps, in ascending order. The requests are concurrent, so they share a round trip. */
  public static CompletionStage<long[]> next(Oracle oracle, int count) {
    var requests = Stream.generate(() -> oracle.next().toCompletableFuture()).limit(count).toList();
    return CompletableFuture.allOf(requests.toArray(CompletableFuture<?>[]::new))
        .thenApply(_ -> requests.stream().mapToLong(CompletableFuture::join).sorted().toArray());
  }
}
