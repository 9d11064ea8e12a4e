package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;

/**
 * Names a new primary at a moment when no Sentinel client awaits the reply to a command that runs. Some clients, such
 * as go-redis, close their connections as soon as they learn the name, and send unanswered commands again.
 *
 * <ol>
 *   <li>The former primary answers the commands that it has received from Sentinel clients, and executes no others.
 *   <li>The new one writes its name, and all gateways read it.
 *   <li>The former primary closes these clients. Earlier, a sentinel could have sent them back.
 * </ol>
 *
 * Each step waits for at most a second. Thread-safe.
 */
record PrimarySwitch(LinkManager links, Environment environment) {
  /** A gateway that is silent for so long may be the reason for the failover, and must not delay it further. */
  private static final Duration SILENCE_LIMIT = Duration.ofMillis(250);

  /** Runs the write that names this gateway. Blocks. */
  void run(Runnable naming) {
    Stages.await(request(LinkMessage.Type.SWITCHING));
    try {
      naming.run();
    } finally {
      request(LinkMessage.Type.RECORDS).thenRun(() -> links.sendToAll(LinkMessage.of(LinkMessage.Type.SWITCHED)));
    }
  }

  /** Completes when each gateway has acted on a message, is stalled, or is silent. */
  private CompletionStage<Void> request(LinkMessage.Type type) {
    return links.onAll(link -> {
      CompletableFuture<?> alive = link.sync().toCompletableFuture();
      var silent = new CompletableFuture<Boolean>();
      environment.timer().schedule(SILENCE_LIMIT, () -> {
        if (!alive.isDone()) silent.complete(true);
      });
      link.send(LinkMessage.of(type));
      return CompletableFuture.anyOf(link.syncUnlessStalled(), silent);
    });
  }
}
