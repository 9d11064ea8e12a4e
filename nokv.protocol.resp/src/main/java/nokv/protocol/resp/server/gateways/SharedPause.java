package nokv.protocol.resp.server.gateways;

import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Makes CLIENT PAUSE and UNPAUSE hold at all gateways. Each pause has a version above all that its gateway knows, and
 * UNPAUSE names the version that it ends. So a gateway that was disconnected neither revives an ended pause nor ends a
 * later one. Thread-safe.
 */
public final class SharedPause {
  private record Request(long gateway, long version) {}

  private final LinkManager links;
  /** Each completes with true when its gateway has confirmed, or with false when a link to it is lost. */
  private final Map<Request, CompletableFuture<Boolean>> unconfirmed = new ConcurrentHashMap<>();
  /** The newest versions that have begun and ended. Written under the lock. */
  private volatile long begun;
  private volatile long ended;

  SharedPause(LinkManager links) {
    this.links = links;
  }

  /** Pauses all gateways. Completes when each has finished its writes, and fails if one cannot confirm that. */
  public CompletionStage<?> begin(Pause pause) {
    return links.settled().thenCompose(linked -> beginNow(pause));
  }

  private synchronized CompletionStage<Void> beginNow(Pause pause) {
    long version = Math.max(begun + 1, links.millis()); // a gateway that has just started knows no version
    begun = version;
    var all = new ArrayList<CompletableFuture<?>>();
    all.add(links.listener().onPaused(pause).toCompletableFuture());
    for (Gateway other : links.othersWithClients()) all.add(expectConfirmation(other, version));
    links.sendToAll(message(version, pause, true));
    return CompletableFuture.allOf(all.toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<?> expectConfirmation(Gateway other, long version) {
    var request = new Request(other.instance(), version);
    var reply = new CompletableFuture<Boolean>();
    unconfirmed.put(request, reply);
    if (!links.confirmsPauses(other.instance())) reply.complete(false);
    return reply.thenAccept(confirmed -> {
      unconfirmed.remove(request);
      if (!confirmed) throw LinkManager.unconfirmed(other);
    });
  }

  /** Ends the pause at all gateways. Completes when each has ended it, or is stalled. */
  public synchronized CompletionStage<?> end() {
    ended = begun;
    links.sendToAll(LinkMessage.of(LinkMessage.Type.UNPAUSE, ended));
    links.listener().onUnpaused();
    return links.processed();
  }

  /** Throws the reply to a command that a gateway without a link has missed. */
  public void requireLinks() {
    for (Gateway other : links.othersWithClients()) {
      if (links.linkTo(other) == null) throw LinkManager.unconfirmed(other);
    }
  }

  private static LinkMessage message(long version, Pause pause, boolean isNew) {
    return LinkMessage.of(LinkMessage.Type.PAUSE, version, pause.millis(), pause.writesOnly() ? 1 : 0, isNew ? 1 : 0);
  }

  /** Sends the state over a new link. Takes no lock: the clients that {@link #end} resumes need the caller's. */
  void greet(GatewayLink link) {
    long version = begun;
    if (ended != 0) link.send(LinkMessage.of(LinkMessage.Type.UNPAUSE, ended));
    if (links.listener().pause() instanceof Pause pause) link.send(message(version, pause, false));
  }

  synchronized void onPause(long gateway, LinkMessage message) {
    long version = message.number(1);
    boolean isNew = message.integer(4) == 1;
    // Concurrent pauses add up, but a repeated one must not start its time again.
    boolean applies = version > (isNew ? ended : begun);
    begun = Math.max(begun, version);
    CompletionStage<?> drained = applies
        ? links.listener().onPaused(new Pause(message.number(2), message.integer(3) == 1))
        : CompletableFuture.completedStage(null);
    if (isNew) drained.thenRun(() -> links.sendTo(gateway, LinkMessage.of(LinkMessage.Type.PAUSED, version)));
  }

  synchronized void onUnpause(long version) {
    ended = Math.max(ended, version);
    if (version < begun) return;
    begun = version;
    links.listener().onUnpaused();
  }

  void onConfirmed(long gateway, long version) {
    if (unconfirmed.get(new Request(gateway, version)) instanceof CompletableFuture<Boolean> reply)
      reply.complete(true);
  }

  void onLinkLost(long gateway) {
    unconfirmed.forEach((request, reply) -> {
      if (request.gateway == gateway) reply.complete(false);
    });
  }
}
