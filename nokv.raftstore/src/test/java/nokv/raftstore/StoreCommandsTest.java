package nokv.raftstore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.spi.Command;
import nokv.spi.Environment;
import org.junit.jupiter.api.Test;

final class StoreCommandsTest {
  @Test
  void aCommandOutlastsRequestsThatFailWhilePlacementMovesButNotARefusal() {
    var answers = new ArrayDeque<CompletionStage<String>>(
        List.of(CompletableFuture.failedFuture(new UnavailableException("no leader")),
            CompletableFuture.failedFuture(new OutcomeUnknownException("no answer")),
            CompletableFuture.completedFuture("joined"),
            CompletableFuture.failedFuture(new InvalidArgumentException("no such store"))));
    try (var threads = Environment.system(1, 1 << 20, new MetricRegistry())) {
      var context = new Command.Context(null, threads.environment(), null, null, null);
      assertEquals("joined", StoreCommands.withRetries(context, () -> true, answers::remove));
      assertThrows(InvalidArgumentException.class,
          () -> StoreCommands.withRetries(context, () -> true, answers::remove));
      answers.add(CompletableFuture.failedFuture(new UnavailableException("no store")));
      assertThrows(UnavailableException.class, () -> StoreCommands.withRetries(context, () -> false, answers::remove));
    }
  }
}
