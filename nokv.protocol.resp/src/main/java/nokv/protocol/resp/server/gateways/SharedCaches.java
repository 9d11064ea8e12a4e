package nokv.protocol.resp.server.gateways;

import java.util.concurrent.CompletionStage;
import nokv.protocol.resp.commands.call.CursorTable;
import nokv.protocol.resp.commands.call.CursorTable.Cursor;
import nokv.protocol.resp.commands.call.ScanProgress;
import nokv.protocol.resp.commands.call.SharedCache;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.server.gateways.LinkManager.Peer;
import org.jspecify.annotations.Nullable;

/**
 * Copies scan cursors and scripts to the other gateways. They are sent at once and not on demand, so that they outlive
 * the gateway that has handed them out. Thread-safe.
 */
public final class SharedCaches {
  private static final String CURSORS = "cursors";
  private static final String SCRIPTS = "scripts";
  /** Each cache may fill a new link to its limit divided by this. */
  private static final int GREETING_DIVISOR = 8;

  public final CursorTable cursors = new CursorTable(Math.clamp(HeapGuard.share(64), 4 << 20, 10 << 20),
      new CursorPeers());
  public final SharedCache scripts = new SharedCache(HeapGuard.share(64, 32 << 20),
      (id, value) -> sendAndConfirm(LinkMessage.of(LinkMessage.Type.CACHED, SCRIPTS, id, value)),
      this::clearScripts);
  private final LinkManager links;

  SharedCaches(LinkManager links) {
    this.links = links;
  }

  private final class CursorPeers implements CursorTable.Peers {
    @Override
    public @Nullable CompletionStage<?> sendAdded(long number, Cursor cursor) {
      return links.connected().isEmpty() ? null : sendAndConfirm(message(number, cursor));
    }

    @Override
    public void sendUsed(long number) {
      if (!links.connected().isEmpty()) send(LinkMessage.of(LinkMessage.Type.USED, number));
    }
  }

  private static LinkMessage message(long number, Cursor cursor) {
    ScanProgress progress = cursor.progress();
    return LinkMessage.of(LinkMessage.Type.CACHED, CURSORS, number, cursor.position(), progress.startMillis(),
        progress.asked(), progress.due());
  }

  /** A gateway that misses this would bring the scripts back with its next link. */
  private CompletionStage<?> clearScripts() {
    return links.settled().thenCompose(linked -> {
      scripts.clearHere(); // a link that has opened meanwhile has brought some
      send(LinkMessage.of(LinkMessage.Type.CLEARED, SCRIPTS));
      return links.processedByAll();
    });
  }

  private @Nullable CompletionStage<?> sendAndConfirm(LinkMessage message) {
    if (links.connected().isEmpty()) return null;
    send(message);
    return links.processed();
  }

  private void send(LinkMessage message) {
    boolean optional = message.type() != LinkMessage.Type.CLEARED;
    for (Peer peer : links.connected()) {
      if (!(peer.outgoing instanceof GatewayLink link)) continue;
      // A missing entry causes a search or NOSCRIPT, while a link that overflows loses the messages of subscribers.
      if (!optional || link.unsentBytes() + message.memoryBytes() < links.maxUnsentBytes() / 2) link.send(message);
    }
  }

  /** Sends the entries over a new link, so that they outlast a rolling restart. */
  void greet(GatewayLink link) {
    long bytes = links.maxUnsentBytes() / GREETING_DIVISOR;
    for (var each : cursors.newest(bytes)) link.send(message(each.getKey(), each.getValue()));
    for (var each : scripts.newest(bytes)) {
      link.send(LinkMessage.of(LinkMessage.Type.CACHED, SCRIPTS, each.getKey(), each.getValue()));
    }
  }

  void onCached(LinkMessage message) {
    if (message.text(1).equals(SCRIPTS)) scripts.onAdded(message.text(2), message.bytes(3));
    if (!message.text(1).equals(CURSORS)) return;
    var progress = new ScanProgress(message.number(4), message.number(5), message.number(6));
    cursors.onAdded(message.number(2), new Cursor(message.bytes(3), progress));
  }

  void onCleared(LinkMessage message) {
    if (message.text(1).equals(SCRIPTS)) scripts.clearHere();
  }
}
