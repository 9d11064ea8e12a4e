package nokv.protocol.resp.replication.primary;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.InlineElements;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.CommandWriter;
import nokv.protocol.resp.commands.type.hash.FieldExpiryScript;
import nokv.protocol.resp.commands.type.hash.RedisHash;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How new replicas get the expiry of hash fields
 *
 * Redis 7.0 and 7.2 reject an RDB file with such expiries, so the file has the fields without them. The stream sets
 * them afterwards, see `FieldExpiryScript`. The commands cannot go to the new replica alone: its offset counts every
 * byte of the stream, and must mean the same at all replicas. So all of them receive the expiries, and these are read
 * from the state at the end of the stream, not from that of the file.
 *
 * There may be more expiries than fit into memory. So they are sent in parts, and each follows when the replicas have
 * executed the one before. A background scan finds the hashes of a part; only these are read while the stream waits.
 */

/** Sends the expiries of all hash fields to the replicas, in parts. Thread-safe. */
final class FieldExpirySender {
  private static final Logger LOG = LoggerFactory.getLogger(FieldExpirySender.class);
  private static final int PART_BYTES = 256 << 10;
  /** Approximate bytes that a hash takes besides its key and fields, and a field besides its name. */
  private static final int HASH_BYTES = 300;
  private static final int FIELD_BYTES = 30;
  private static final byte[] START = {};

  /**
   * Where a part begins.
   *
   * @param pass number of the pass over all keys; each new replica starts one
   * @param key the encoded key of a hash, or one before it
   * @param element the first {@link ElementKind#FIELD_EXPIRY} element of the hash at this key
   */
  private record Position(long pass, byte[] key, byte[] element) {
    Position at(byte[] otherKey, byte[] otherElement) {
      return new Position(pass, otherKey, otherElement);
    }
  }

  /**
   * Hashes whose expiries are sent together.
   *
   * @param hashes their encoded keys
   * @param end null = there are no more hashes
   */
  private record Part(Position start, List<byte[]> hashes, @Nullable Position end) {}

  private final ReplicationServer server;
  private final Supplier<Keyspace> keyspaces;
  private final Executor io;
  private long passes;
  /** Null = everything was sent. */
  private @Nullable Position next;
  /** End of the stream after the last part. */
  private long sentOffset;
  /** True while a part is prepared. */
  private boolean busy;

  /** @param keyspaces create views of the newest state */
  FieldExpirySender(ReplicationServer server, Supplier<Keyspace> keyspaces, Executor io) {
    this.server = server;
    this.keyspaces = keyspaces;
    this.io = io;
  }

  /** Sends all expiries, again if some were sent before, as soon as no replica is being sent a file. */
  synchronized void start() {
    next = new Position(++passes, START, START);
    busy = false;
  }

  /** Returns true if replicas lack some expiries. */
  synchronized boolean isPending() {
    return next != null;
  }

  /** Sends the next part if the replicas are ready for it. Called after acknowledgements, and once a second. */
  synchronized void proceed() {
    Position start = next;
    if (start == null || busy || !server.isExecuted(sentOffset)) return;
    busy = true;
    try {
      io.execute(() -> prepare(start));
    } catch (RejectedExecutionException e) {
      LOG.debug("the server has stopped before all expiries of hash fields were sent");
    }
  }

  private synchronized void retry(Position start, NoKVException cause) {
    LOG.debug("the expiries of hash fields cannot be read for replicas, will retry: {}", cause.getMessage());
    if (isCurrent(start)) busy = false;
  }

  private synchronized boolean isCurrent(Position position) {
    return position.pass == passes;
  }

  /** Finds the hashes of a part. */
  private void prepare(Position start) {
    var hashes = new ArrayList<byte[]>();
    long bytes = 0;
    try (var iterator = keyspaces.get().allKeys(KeyRange.from(start.key))) {
      while (bytes < PART_BYTES && iterator.next()) {
        if (!Metadata.hasExpiringFields(iterator.record())) continue;
        hashes.add(iterator.encodedKey());
        bytes += HASH_BYTES + iterator.encodedKey().length;
      }
    } catch (NoKVException e) {
      retry(start, e);
      return;
    }
    byte[] last = hashes.isEmpty() ? START : hashes.getLast();
    Position end = bytes < PART_BYTES ? null : start.at(Arrays.copyOf(last, last.length + 1), START);
    server.runAtEndOfStream(keys -> send(new Part(start, hashes, end), keys));
  }

  /** Appends a part, or as much of it as fits, to the stream, whose end describes the state that {@code keys} reads. */
  private void send(Part part, Keyspace keys) {
    if (!isCurrent(part.start)) return;
    var out = new CommandWriter();
    Position end = null;
    try {
      keys.prefetch(part.hashes);
      for (int i = 0; i < part.hashes.size() && end == null; i++) {
        byte[] hash = part.hashes.get(i);
        Position start = Arrays.equals(hash, part.start.key) ? part.start : part.start.at(hash, START);
        end = out.length() < PART_BYTES ? write(out, start, keys) : start;
      }
    } catch (NoKVException e) {
      retry(part.start, e);
      return;
    }
    out.end();
    if (!out.isEmpty()) server.append(out);
    synchronized (this) {
      if (!isCurrent(part.start)) return;
      next = end == null ? part.end : end;
      busy = false;
      sentOffset = server.offset();
    }
    server.append("REPLCONF", "GETACK", "*");
  }

  /** Writes the expiries of a hash. Returns where to continue if they do not fit into a part, otherwise null. */
  private static @Nullable Position write(CommandWriter out, Position start, Keyspace keys) {
    byte[] key = RedisKey.userKey(start.key);
    keys.database(RedisKey.db(start.key));
    Entry entry = keys.entry(key);
    if (entry == null || !Metadata.hasExpiringFields(entry.value())) return null;
    var hash = RedisHash.of(keys, key, entry);
    var script = new FieldExpiryScript();
    Position end = null;
    long aheadMillis = keys.view.clockOffsetMillis();
    if (hash.isInline()) {
      // Also those that have expired: the file has them if this server was a replica then.
      try (ElementIterator iterator = new InlineElements(entry.value()).iterator()) {
        while (iterator.next()) {
          if (iterator.expiryMillis() != 0) script.add(iterator.element(), iterator.expiryMillis(), aheadMillis);
        }
      }
    } else {
      end = addFields(script, hash, start, keys);
    }
    out.select(keys.database());
    script.write(out, key);
    return end;
  }

  /** Adds fields of a large hash, like {@link #write}. */
  private static @Nullable Position addFields(FieldExpiryScript script, RedisCollection hash, Position start,
      Keyspace keys) {
    long aheadMillis = keys.view.clockOffsetMillis();
    try (ElementIterator iterator = hash.iterator(ElementKind.FIELD_EXPIRY, KeyRange.from(start.element),
        Direction.FORWARD)) {
      for (long bytes = 0; iterator.next(); bytes += FIELD_BYTES + iterator.element().length) {
        byte[] element = iterator.element();
        if (bytes >= PART_BYTES) return start.at(start.key, element);
        long millis = ByteBuffer.wrap(element).getLong();
        // a field that has expired may have been set again
        if (millis > keys.expiredUntilMillis()) script.add(RedisKey.expiringField(element), millis, aheadMillis);
      }
    }
    return null;
  }
}
