package nokv.protocol.resp.server.eviction;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import nokv.api.KvStore;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.data.ChangeSet;
import nokv.protocol.resp.commands.data.KeyScan;
import nokv.protocol.resp.commands.data.KeyScan.ScannedKey;
import nokv.protocol.resp.server.events.ExpiryNotifier;
import nokv.protocol.resp.server.execution.BlockedClients;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.txn.Stages;

/**
 * Deletes evicted keys and notifies blocked, watching and tracking clients, like a DEL. Thread-safe.
 *
 * @param betweenCommands runs a task while no command runs that writes these keys
 */
public record KeyDeleter(KvStore store, BiConsumer<List<ByteString>, Runnable> betweenCommands, ExpiryNotifier notifier,
    BlockedClients blocked, GatewayLinks links) {
  /**
   * A committed deletion.
   *
   * @param elements of large collections, which no key refers to any more
   * @param readMillis the store's time for which the keys were read
   */
  private record Deletion(List<ScannedKey> keys, WriteBatch elements, long readMillis) {}

  /**
   * Deletes those of the keys that were not changed since they were scanned, and returns them. Blocks. On an embedded
   * node no command commits meanwhile, so that subscribers and replicas hear of it in the order of the changes.
   */
  List<ScannedKey> delete(List<ScannedKey> keys) {
    var done = new CompletableFuture<List<ScannedKey>>();
    betweenCommands.accept(List.of(), () -> {
      try {
        done.complete(deleteNow(keys));
      } catch (RuntimeException e) {
        done.completeExceptionally(e);
      }
    });
    return Stages.await(done);
  }

  private List<ScannedKey> deleteNow(List<ScannedKey> keys) {
    Deletion deletion = store.compute(transaction -> {
      var elements = new WriteBatch();
      return new Deletion(KeyScan.deleteUnchanged(transaction, keys, elements), elements,
          Timestamp.physicalMillis(transaction.startTimestamp()));
    });
    var changes = new ArrayList<ChangeSet.Change>();
    for (ScannedKey key : deletion.keys) {
      notifier.evicted(key.database(), key.key());
      blocked.onWritten(key.database(), key.key());
      changes.add(new ChangeSet.Change(key.database(), key.key(), 0, 0));
    }
    links.reportChanges(changes, deletion.readMillis);
    if (!deletion.elements.isEmpty()) store.write(deletion.elements);
    return deletion.keys;
  }
}
