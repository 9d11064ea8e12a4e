package nokv.protocol.resp.replication.primary;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.Entry;
import nokv.protocol.resp.commands.data.ChangesName;
import nokv.protocol.resp.commands.data.ElementIterator;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.commands.data.RedisHash;
import nokv.protocol.resp.commands.data.RedisKey;
import nokv.protocol.resp.commands.data.SortedSet;
import nokv.protocol.resp.commands.data.StringValue;
import nokv.protocol.resp.commands.data.WrittenRecords;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/*
 * How a commit becomes commands for replicas
 *
 * Redis sends its replicas the commands that it has executed, with those rewritten that would have another effect
 * there. Here the commands follow from the records that the commit writes. So no command has to be known: a script, an
 * EXEC, a blocked client that was served and a command that Redis does not have all become SET, HSET, SREM and the
 * like. What a commit costs on the way to a replica is proportional to what it costs in the store's log.
 *
 * Each changed key is compared with its state before the commit:
 * - If its elements have the same element version as before, only the changed elements are sent.
 * - Otherwise the key was created or replaced, and the commit has written all of it: it is sent as a whole, after a
 *   DEL. The DEL is needed even if the key did not exist: it may have expired, which a replica learns later.
 *
 * The commands of a commit are one transaction. A commit may consist of commands of many clients; their order does not
 * matter, because no replica sees a state between them.
 */
final class CommitEncoder {
  /** Elements in one command; more are divided. */
  static final int MAX_ARGUMENTS = 1024;
  /** A change of a larger string is sent as SETRANGE if that is shorter. */
  private static final int MIN_RANGE_BYTES = 256;
  private static final byte[] ZERO = {0};

  /** One element record of a changed key. */
  record ElementChange(byte kind, long version, byte[] element, WrittenRecords.Write write) {}

  /**
   * A changed key.
   *
   * @param record its metadata record
   * @param elements in byte order by kind; the versions may differ
   */
  record KeyChange(int database, byte[] key, byte[] encoded, WrittenRecords.Write record,
      List<ElementChange> elements) {
    Entry after() {
      return new Entry(encoded, Objects.requireNonNull(record.value), 0, record.expiryMillis);
    }

    /** Returns the metadata record before the commit if the key has kept its type and elements, otherwise null. */
    @Nullable
    Entry sameElementsBefore() {
      Entry before = record.before;
      byte[] after = record.value;
      return before != null && after != null && Metadata.type(before.value()) == Metadata.type(after)
          && Metadata.hasElements(before.value()) && Metadata.hasElements(after)
          && Metadata.elementVersion(before.value()) == Metadata.elementVersion(after) ? before : null;
    }

    /** Returns the written element records of a kind that belong to the key after the commit. */
    List<ElementChange> elements(byte kind) {
      long version = Metadata.elementVersion(Objects.requireNonNull(record.value));
      return elements.stream().filter(each -> each.kind == kind && each.version == version).toList();
    }
  }

  final CommandWriter out = new CommandWriter();
  private long aheadMillis;

  /**
   * Writes the commands of a commit to {@link #out}.
   *
   * @param keys reads the state after the commit, which has not happened yet
   */
  void encode(WrittenRecords records, Keyspace keys) {
    out.begin();
    aheadMillis = keys.view.clockOffsetMillis();
    if (records.isAllFlushed()) out.command("FLUSHALL", 0);
    records.flushedDatabases().stream().forEach(database -> {
      out.select(database);
      out.command("FLUSHDB", 0);
    });
    libraries(records);
    if (records.copy() instanceof WrittenRecords.Copy copy) copy(copy);
    int selected = keys.database();
    for (KeyChange change : changes(records)) {
      if (ChangesName.isOne(change.key)) continue; // refers to the history of this store
      out.select(change.database);
      keys.database(change.database);
      encode(change, keys);
    }
    keys.database(selected);
    out.end();
  }

  /** The commit lacks the elements of a large copy, so the replica makes it too. */
  private void copy(WrittenRecords.Copy copy) {
    byte[] source = RedisKey.userKey(copy.from());
    byte[] target = RedisKey.userKey(copy.to());
    int from = RedisKey.db(copy.from(), RedisKey.terminator(copy.from()));
    int to = RedisKey.db(copy.to(), RedisKey.terminator(copy.to()));
    out.select(to);
    out.command("DEL", 1).add(target);
    out.select(from);
    if (!copy.moves()) out.command("COPY", 4).add(source).add(target).add("DB").add(to);
    else if (from == to) out.command("RENAME", 2).add(source).add(target);
    else out.command("MOVE", 2).add(source).add(to);
  }

  /** Deletes changed libraries before it loads any, because a function may have moved from one to another. */
  private void libraries(WrittenRecords records) {
    var libraries = records.libraries();
    libraries.forEach((name, library) -> {
      boolean replaces = libraries.size() == 1 && library.length > 0;
      if (!replaces && !records.createdLibraries().contains(name)) {
        out.command("FUNCTION", 2).add("DELETE").add(name);
      }
    });
    libraries.forEach((name, library) -> {
      if (library.length > 0) {
        out.command("FUNCTION", 3).add("LOAD").add("REPLACE").add(library, 1, library.length - 1);
      }
    });
  }

  private static List<KeyChange> changes(WrittenRecords records) {
    var changes = new ArrayList<KeyChange>();
    KeyChange current = null;
    for (Map.Entry<byte[], WrittenRecords.Write> each : records.writes().entrySet()) {
      byte[] encoded = each.getKey();
      int terminator = RedisKey.terminator(encoded);
      byte kind = RedisKey.kind(encoded, terminator);
      if (kind == RedisKey.KIND_METADATA) {
        current = new KeyChange(RedisKey.db(encoded, terminator), RedisKey.userKey(encoded, terminator), encoded,
            each.getValue(), new ArrayList<>());
        changes.add(current);
      } else
        if (current != null && Arrays.equals(encoded, 0, terminator + 3, current.encoded, 0,
            current.encoded.length - 1)) {
              int version = terminator + 4;
              current.elements.add(new ElementChange(kind, ByteBuffer.wrap(encoded).getLong(version),
                  Arrays.copyOfRange(encoded, version + Long.BYTES, encoded.length), each.getValue()));
            }
    }
    changes.sort(Comparator.comparingInt(KeyChange::database));
    return changes;
  }

  private void encode(KeyChange change, Keyspace keys) {
    byte[] record = change.record.value;
    if (record == null) {
      out.command("DEL", 1).add(change.key);
      return;
    }
    switch (Metadata.type(record)) {
      case STRING -> string(change, keys);
      case HASH -> hash(change, keys);
      case SET -> set(change);
      case ZSET -> sortedSet(change);
      case LIST -> new ListEncoder(this, change, keys).encode();
      case STREAM -> new StreamEncoder(this, change, keys).encode();
      case MODULE -> new ModuleEncoder(this, change, keys).encode();
    }
  }

  /**
   * Deletes the old value at the replica, unless the key has kept its elements. Returns true if it has.
   */
  boolean keepsElements(KeyChange change) {
    if (change.sameElementsBefore() != null) return true;
    out.command("DEL", 1).add(change.key);
    return false;
  }

  /** Sends the expiry if the replica has another one. */
  void expiry(KeyChange change, boolean kept) {
    long before = kept ? Metadata.expiryMillis(Objects.requireNonNull(change.record.before)) : 0;
    long after = Metadata.expiryMillis(change.after());
    if (after == before) return;
    if (after == 0) out.command("PERSIST", 1).add(change.key);
    else out.command("PEXPIREAT", 2).add(change.key).add(machineMillis(after));
  }

  /** Converts the store's time to that of the machine, which replicas share. */
  long machineMillis(long storeMillis) {
    return storeMillis - aheadMillis;
  }

  /**
   * Writes a command with any number of elements, as several ones if they are many.
   *
   * @param arguments elements, or elements with their values in turn
   */
  void elements(String command, byte[] key, List<byte[]> arguments) {
    for (int from = 0; from < arguments.size(); from += MAX_ARGUMENTS) {
      List<byte[]> part = arguments.subList(from, Math.min(from + MAX_ARGUMENTS, arguments.size()));
      out.command(command, 1 + part.size()).add(key);
      for (byte[] each : part) out.add(each);
    }
  }

  // ---- strings

  private void string(KeyChange change, Keyspace keys) {
    byte[] after = Objects.requireNonNull(change.record.value);
    Entry before = change.record.before;
    if (Metadata.hasElements(after)) {
      boolean kept = keepsElements(change);
      if (kept) pieces(change);
      else wholeString(change, Objects.requireNonNull(StringValue.find(keys, change.key)));
      expiry(change, kept);
    } else
      if (before == null || Metadata.type(before.value()) != Type.STRING || Metadata.hasElements(before.value())
          || !range(change.key, before.value(), after)) {
            boolean expires = change.record.expiryMillis != 0;
            out.command("SET", expires ? 4 : 2).add(change.key)
                .add(after, Metadata.STRING_OFFSET, Metadata.stringLength(after));
            if (expires) out.add("PXAT").add(machineMillis(change.record.expiryMillis));
          } else {
            expiry(change, true);
          }
  }

  /**
   * Sends the changed part of a string stored whole. Returns false if SET is better.
   *
   * @param before the metadata record, like {@code after}
   */
  private boolean range(byte[] key, byte[] before, byte[] after) {
    int first = Arrays.mismatch(before, after);
    if (first < 0) return true;
    int end = after.length;
    if (before.length == end) while (before[end - 1] == after[end - 1]) end--;
    if (after.length < Math.max(before.length, MIN_RANGE_BYTES) || end - first > after.length / 2) return false;
    out.command("SETRANGE", 3).add(key).add(first - Metadata.STRING_OFFSET).add(after, first, end - first);
    return true;
  }

  /** Sends the changed part of each changed piece. */
  private void pieces(KeyChange change) {
    long length = StringValue.length(change.after());
    long end = StringValue.length(Objects.requireNonNull(change.record.before));
    for (ElementChange piece : change.elements(RedisCollection.STRING_PIECE)) {
      // without their trailing zeros, which are not stored
      byte[] before = piece.write.before == null ? new byte[0] : piece.write.before.value();
      byte[] after = piece.write.value == null ? new byte[0] : piece.write.value;
      int size = Math.max(before.length, after.length);
      byte[] old = Arrays.copyOf(before, size);
      byte[] now = Arrays.copyOf(after, size);
      int first = Arrays.mismatch(old, now);
      if (first < 0) continue;
      int last = size;
      while (old[last - 1] == now[last - 1]) last--;
      long offset = StringValue.pieceOffset(piece.element) + first;
      out.command("SETRANGE", 3).add(change.key).add(offset).add(now, first, last - first);
      end = Math.max(end, offset + last - first);
    }
    if (end < length) out.command("SETRANGE", 3).add(change.key).add(length - 1).add(ZERO);
  }

  private void wholeString(KeyChange change, StringValue string) {
    // first, so that the replica allocates all of it at once
    out.command("SETRANGE", 3).add(change.key).add(string.length() - 1).add(ZERO);
    string.read(0, string.length(), (offset, bytes, from, count) -> {
      out.command("SETRANGE", 3).add(change.key).add(offset).add(bytes, from, count);
      return true;
    });
  }

  // ---- hashes, sets, sorted sets

  private void hash(KeyChange change, Keyspace keys) {
    var after = RedisHash.of(keys, change.key, change.after());
    Entry entry = change.record.before;
    var before = entry == null || Metadata.type(entry.value()) != Type.HASH
        ? null
        : RedisHash.of(keys, change.key, entry);
    boolean kept = before != null && before.isInline() && after.isInline() || keepsElements(change);
    if (!after.isInline()) {
      written(change, RedisCollection.HASH_FIELD, "HSET", "HDEL");
      if (kept) elements("HDEL", change.key, expiredFields(change, after));
      writtenExpiries(change);
    } else {
      difference(change.key, after, kept ? before : null);
      if (kept) {
        List<byte[]> stored = RedisHash.storedFields(Objects.requireNonNull(entry).value());
        elements("HDEL", change.key, after.missing(stored));
      }
    }
    expiry(change, kept);
  }

  /** Sends the fields of a small hash that another one does not have, or has with another value or expiry. */
  private void difference(byte[] key, RedisHash hash, @Nullable RedisHash other) {
    var fields = new ArrayList<byte[]>();
    var expiries = new FieldExpiryScript();
    try (ElementIterator iterator = hash.iterator(RedisCollection.HASH_FIELD)) {
      while (iterator.next()) {
        byte[] field = iterator.element();
        byte[] value = iterator.value();
        long expiry = iterator.expiryMillis();
        long otherExpiry = other == null ? 0 : other.fieldExpiryMillis(field);
        // HSET also removes the expiry
        boolean set = other == null || !Arrays.equals(value, other.get(RedisCollection.HASH_FIELD, field))
            || expiry == 0 && otherExpiry != 0;
        if (set) {
          fields.add(field);
          fields.add(value);
        }
        if (expiry != 0 && (set || expiry != otherExpiry)) expiries.add(field, expiry, aheadMillis);
      }
    }
    elements("HSET", key, fields);
    expiries.write(out, key);
  }

  /** Sends the expiries of the written fields of a large hash. */
  private void writtenExpiries(KeyChange change) {
    var expiries = new FieldExpiryScript();
    for (ElementChange each : change.elements(RedisCollection.HASH_FIELD)) {
      if (each.write.value != null && each.write.expiryMillis != 0) {
        expiries.add(each.element, each.write.expiryMillis, aheadMillis);
      }
    }
    expiries.write(out, change.key);
  }

  /** Returns the fields of a large hash that have expired and are no longer counted after this commit. */
  private static List<byte[]> expiredFields(KeyChange change, RedisHash after) {
    var written = new HashSet<ByteString>();
    for (ElementChange each : change.elements(RedisCollection.HASH_FIELD)) written.add(new ByteString(each.element));
    return after.missing(change.elements(RedisCollection.FIELD_EXPIRY).stream().filter(each -> each.write.value == null)
        .map(each -> RedisHash.expiringField(each.element))
        .filter(field -> !written.contains(new ByteString(field))).toList());
  }

  private void set(KeyChange change) {
    boolean kept = keepsElements(change);
    written(change, RedisCollection.SET_MEMBER, "SADD", "SREM");
    expiry(change, kept);
  }

  private void sortedSet(KeyChange change) {
    boolean kept = keepsElements(change);
    written(change, RedisCollection.ZSET_MEMBER, "ZADD", "ZREM");
    expiry(change, kept);
  }

  /** Sends the written elements of one kind. */
  private void written(KeyChange change, byte kind, String put, String delete) {
    var added = new ArrayList<byte[]>();
    var deleted = new ArrayList<byte[]>();
    for (ElementChange each : change.elements(kind)) {
      byte[] value = each.write.value;
      if (value == null) {
        deleted.add(each.element);
        continue;
      }
      if (kind == RedisCollection.ZSET_MEMBER) {
        added.add(RedisNumbers.formatDouble(SortedSet.score(value)).getBytes(
            java.nio.charset.StandardCharsets.ISO_8859_1));
      }
      added.add(each.element);
      if (kind == RedisCollection.HASH_FIELD) added.add(value);
    }
    elements(put, change.key, added);
    if (change.sameElementsBefore() != null) elements(delete, change.key, deleted);
  }
}
