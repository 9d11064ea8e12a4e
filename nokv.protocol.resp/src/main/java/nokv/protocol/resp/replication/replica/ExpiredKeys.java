package nokv.protocol.resp.replication.replica;

import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.spi.txn.KeyGroups;

/**
 * The keys and fields that have expired at a primary which sends no DEL or HDEL for them. They are deleted before the
 * next command that uses their key. A scan deletes the other keys.
 *
 * @param millis wall clock time of the primary
 */
record ExpiredKeys(long millis) {
  /**
   * Returns the change that executes a command at this time: it first deletes what has expired of the command's keys.
   *
   * @param positions of the keys in the arguments
   */
  Consumer<Keyspace> execution(Consumer<Keyspace> command, int database, int[] positions, byte[][] args) {
    return keys -> {
      for (int position : positions) delete(keys, database, args[position]);
      keys.setPrimaryMillis(keys.view.toStoreTime(millis));
      try {
        command.accept(keys);
      } finally {
        keys.setPrimaryMillis(0);
      }
    };
  }

  private void delete(Keyspace keys, int database, byte[] key) {
    keys.database(database);
    Entry entry = keys.entry(key);
    if (entry == null) return;
    if (includes(keys, entry.expiryMillis())) keys.remove(key);
    else RedisHash.deleteExpiredFields(keys, key, entry, keys.view.toStoreTime(millis));
  }

  private boolean includes(Keyspace keys, long expiryMillis) {
    return expiryMillis != 0 && expiryMillis <= keys.view.toStoreTime(millis);
  }

  /**
   * Deletes all, in several commits. Reads every key that has an expiry.
   *
   * @param isStopped returns true to end at once
   */
  void deleteAll(ReplicationContext context, ChangeApplier applier, BooleanSupplier isStopped) {
    Keyspace view = context.keyspaces().get();
    try (var iterator = view.allKeys(KeyRange.ALL).only(KeyGroups.EXPIRING)) {
      while (iterator.next() && !isStopped.getAsBoolean()) {
        if (!includes(view, iterator.expiryMillis())) continue;
        int database = iterator.database();
        byte[] key = iterator.key();
        applier.add(key.length, keys -> delete(keys, database, key));
        if (applier.isFull()) applier.commit();
      }
    }
    applier.commit();
  }
}
