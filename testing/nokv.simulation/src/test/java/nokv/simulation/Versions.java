package nokv.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.raftstore.store.region.RegionState;
import nokv.simulation.world.World;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.jspecify.annotations.Nullable;

/*
 * How the clients' results are checked
 *
 * A checker that sees only replies has to search for an order that explains them, at the end of the history. Here the
 * order is known: this class sees each version when the first store applies it, and each value is unique. So every
 * reply and every new version is checked at once, also if the outcome of some commits is unknown to their clients.
 *
 * Invariants:
 * - A version belongs to a commit that a client has sent and that was not refused. A commit has one version number.
 * - A read at a timestamp returns the last version at or below it, and no version appears there afterwards.
 * - No version of a key lies between the start and the commit of a transaction that writes it. For a serializable
 *   transaction the same holds for the keys that it has read.
 * - Timestamps, versions and reads without a timestamp follow real time. A read that finds a value expired counts as
 *   a read at its expiry, so no later timestamp or commit may be before that.
 * - A range delete takes effect at most once at each key.
 * - In the end, a commit that was acknowledged or applied anywhere has all its versions.
 */

/** The versions of the clients' keys. */
final class Versions {
  static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int LONG_KEY_BYTES = 4100;

  /** A key of the workload. */
  static final class Key {
    final byte[] bytes;
    private final String name;
    /** Begins with a deletion at 0. */
    private final TreeMap<Long, Version> versions = new TreeMap<>(Map.of(0L, new Version(0, null, 0, null)));
    /** The greatest version or expiry that a client has seen. */
    private long seen;
    /** Deletes outside of transactions, which cannot be told apart: those sent and not refused, minus those applied. */
    private int openDeletes;
    /** The same for range deletes, of which a part may take effect after any error. */
    private int openRangeDeletes;

    private Key(String name, int length) {
      this.name = name;
      bytes = (name + "-".repeat(length - name.length())).getBytes(ISO_8859_1);
    }

    long seen() {
      return seen;
    }

    private Version at(long timestamp) {
      return versions.floorEntry(timestamp).getValue();
    }

    @Override
    public String toString() {
      return name;
    }
  }

  private static final class Version {
    final long number;
    final byte @Nullable [] value;
    /** 0 = none. */
    final long expiryMillis;
    final @Nullable Commit commit;
    /** The greatest timestamp at which a read has returned it. */
    long readAt;
    /** A state of a region that includes it. */
    @Nullable
    RegionState appliedBy;

    Version(long number, byte @Nullable [] value, long expiryMillis, @Nullable Commit commit) {
      this.number = number;
      this.value = value;
      this.expiryMillis = expiryMillis;
      this.commit = commit;
    }

    byte @Nullable [] valueAt(long timestamp) {
      return Timestamp.expired(expiryMillis, timestamp) ? null : value;
    }

    boolean isIn(RegionState replica) {
      if (appliedBy == null) return false;
      return replica.region().getId() == appliedBy.region().getId()
          ? replica.appliedIndex() >= appliedBy.appliedIndex()
          : replica.region().getEpoch().getVersion() > appliedBy.region().getEpoch().getVersion();
    }

    @Override
    public String toString() {
      return describe(value) + " of version " + number + (expiryMillis == 0 ? "" : " until " + expiryMillis);
    }
  }

  /** Writes that take effect together. */
  static final class Commit {
    /** A null value deletes. */
    final Map<Key, byte @Nullable []> writes = new LinkedHashMap<>();
    /** Those that must not change until the commit. */
    final List<Key> validatedReads = new ArrayList<>();
    /** Of all its values; 0 = none. */
    long expiryMillis;
    /** The expiry that it renews, and must precede; 0 = none. */
    long deadlineMillis;
    /** 0 = outside of a transaction. */
    private final long start;
    /** Its version is above this one. */
    private long floor;
    private long version;
    private boolean refused;

    Commit(long start) {
      this.start = start;
    }

    @Override
    public String toString() {
      var text = new StringBuilder(start == 0 ? "the write of" : "the transaction " + start + " of");
      writes.forEach((key, value) -> text.append(' ').append(key).append('=').append(describe(value)));
      return text.toString();
    }
  }

  final List<Key> keys = new ArrayList<>();
  private final World world;
  private final Runnable onExpirySeen;
  private final Map<ByteBuffer, Key> byBytes = new HashMap<>();
  private final List<Commit> commits = new ArrayList<>();
  private final Map<Long, Commit> byValue = new HashMap<>();
  private final Map<Long, Commit> byStart = new HashMap<>();
  /** By timestamp: when its request began. */
  private final TreeMap<Long, Long> requestNanos = new TreeMap<>();
  /** The new versions of the present batch, until the state of their region. */
  private final List<Map.Entry<Key, Version>> added = new ArrayList<>();
  private long values;
  /** The greatest timestamp, and the greatest timestamp or version, that a client has received. */
  private long lastTimestamp;
  private long present;
  private long newestApplied;

  Versions(World world, Settings settings, Runnable onExpirySeen) {
    this.world = world;
    this.onExpirySeen = onExpirySeen;
    // Over the whole alphabet, so that the registers of placement and timestamps lie among them.
    for (int i = 0; i < settings.keys; i++) {
      int place = i * 26 * 10 / settings.keys;
      var key = new Key((char) ('a' + place / 10) + "" + place % 10,
          settings.longKeys != 0 && world.oneIn(settings.longKeys) ? LONG_KEY_BYTES : 2);
      keys.add(key);
      byBytes.put(ByteBuffer.wrap(key.bytes), key);
    }
  }

  @Nullable
  Key key(byte[] bytes) {
    return byBytes.get(ByteBuffer.wrap(bytes));
  }

  /** Returns a value that no other write has. */
  byte[] newValue(int length) {
    var value = new byte[Math.max(Long.BYTES, length)];
    new SplittableRandom(++values).nextBytes(value);
    ByteBuffer.wrap(value).putLong(values);
    return value;
  }

  private static long id(byte[] value) {
    return value.length < Long.BYTES ? 0 : ByteBuffer.wrap(value).getLong();
  }

  private static String describe(byte @Nullable [] value) {
    return value == null ? "nothing" : "#" + id(value);
  }

  // Timestamps

  /** What a request for a timestamp must exceed. */
  record Past(long timestamp, long version, long nanos) {}

  Past past() {
    return new Past(lastTimestamp, present, world.now());
  }

  void onTimestamp(Past before, long timestamp) {
    if (timestamp <= before.timestamp || timestamp < before.version) {
      world.fail("the timestamp " + timestamp + " goes back: a client had " + before + " before the request");
    }
    lastTimestamp = Math.max(lastTimestamp, timestamp);
    present = Math.max(present, timestamp);
    if (requestNanos.put(timestamp, before.nanos) != null) world.fail("two clients get the timestamp " + timestamp);
  }

  /** Returns a time of the world at which no process had received this timestamp or a later one. */
  long timeBefore(long timestamp) {
    return requestNanos.lowerEntry(timestamp) instanceof Map.Entry<Long, Long> earlier ? earlier.getValue() : 0;
  }

  // Writes

  void onSending(Commit commit) {
    commits.add(commit);
    commit.floor = commit.start == 0 ? present : commit.start;
    if (commit.start != 0) byStart.put(commit.start, commit);
    commit.writes.forEach((key, value) -> {
      if (value != null) byValue.put(id(value), commit);
      else if (commit.start == 0) key.openDeletes++;
    });
  }

  void onAcknowledged(Commit commit, long version) {
    setVersion(commit, version);
    for (Key key : commit.writes.keySet()) see(key, version);
  }

  void onRefused(Commit commit, Throwable error) {
    commit.refused = true;
    if (commit.version != 0) world.fail(commit + " has version " + commit.version + ", but its client got " + error);
    commit.writes.forEach((key, value) -> {
      if (value == null && commit.start == 0 && --key.openDeletes < 0) {
        world.fail(commit + " was applied, but its client got " + error);
      }
    });
  }

  /** A range is deleted region by region, so after any error a part of it may be gone. */
  void onDeletingRange(List<Key> range) {
    for (Key key : range) key.openRangeDeletes++;
  }

  void onRangeDeleted(List<Key> range, Past before) {
    for (Key key : range) {
      Version deletion = nextDeletion(key, before.version + 1);
      if (deletion == null) world.fail("a range was deleted after " + before + ", but not its key " + key);
      else see(key, deletion.number);
    }
  }

  private void setVersion(Commit commit, long version) {
    if (commit.refused) world.fail(commit + " takes effect at " + version + " after it was refused");
    if (commit.version != 0 && commit.version != version) {
      world.fail(commit + " has the versions " + commit.version + " and " + version);
    }
    if (version <= commit.floor) world.fail(commit + " has version " + version + ", but began after " + commit.floor);
    if (Timestamp.expired(commit.deadlineMillis, version)) {
      world.fail(commit + " has version " + version + ", but renews an entry that ended at " + commit.deadlineMillis);
    }
    commit.version = version;
  }

  private void see(Key key, long version) {
    key.seen = Math.max(key.seen, version);
    present = Math.max(present, version);
  }

  /** Returns the greatest version that any store has applied so far. */
  long newestApplied() {
    return newestApplied;
  }

  /** Called whenever a store applies committed entries, also again after a restart. */
  void onApplied(EngineBatch batch) {
    added.clear();
    for (EngineBatch.Entry entry : batch.entries()) {
      if (!added.isEmpty() && isRegionState(entry)) onState(RegionState.decode(entry.value()));
      if (entry.family() != FAMILY.id()) continue;
      long number = batch.versionOf(entry);
      newestApplied = Math.max(newestApplied, number);
      switch (entry.kind()) {
        case PUT ->
          onApplied(entry, new Version(number, entry.value(), entry.expiryMillis(), byValue.get(id(entry.value()))));
        case DELETE -> onApplied(entry, new Version(number, null, 0, byStart.get(entry.startTimestamp())));
        case DELETE_RANGE ->
          onRangeApplied(new KeyRange(entry.key(), entry.value().length == 0 ? null : entry.value()), number, batch);
        case LOCK_ONLY, ROLLBACK -> {}
      }
    }
  }

  /** The state of a region follows the effects of its entries. */
  private void onState(RegionState state) {
    if (state.status() != RegionState.Status.NORMAL) return;
    KeyRange range = RegionState.range(state.region());
    added.removeIf(each -> {
      if (range.contains(each.getKey().bytes)) each.getValue().appliedBy = state;
      return each.getValue().appliedBy != null;
    });
  }

  private static boolean isRegionState(EngineBatch.Entry entry) {
    return entry.family() == ColumnFamily.LOCAL.id()
        && new String(entry.key(), StandardCharsets.ISO_8859_1).startsWith("region");
  }

  private void onRangeApplied(KeyRange range, long number, EngineBatch batch) {
    for (Key key : keys) {
      var deletion = new Version(number, null, 0, null);
      if (!range.contains(key.bytes) || puts(batch, key, number) || isKnown(key, deletion)) continue;
      if (--key.openRangeDeletes < 0) world.fail(key + " is deleted with a range more often than clients have asked");
      add(key, deletion);
    }
  }

  /** A put overrides the range deletes of its own commit. */
  private static boolean puts(EngineBatch batch, Key key, long number) {
    return batch.entries().stream().anyMatch(entry -> entry.kind() == Kind.PUT && entry.family() == FAMILY.id()
        && batch.versionOf(entry) == number && Arrays.equals(entry.key(), key.bytes));
  }

  private void onApplied(EngineBatch.Entry entry, Version version) {
    Key key = key(entry.key());
    if (key == null) world.fail("a store applies a key that no client has: " + new String(entry.key(), ISO_8859_1));
    if (key == null || isKnown(key, version)) return;
    boolean sent = version.commit instanceof Commit commit
        ? commit.writes.containsKey(key) && Arrays.equals(commit.writes.get(key), version.value)
            && (version.value == null || version.expiryMillis == commit.expiryMillis)
        : version.value == null && --key.openDeletes >= 0;
    if (!sent) world.fail(key + " gets " + version + ", which no client has sent or which was refused");
    if (version.commit != null) setVersion(version.commit, version.number);
    add(key, version);
  }

  private boolean isKnown(Key key, Version version) {
    if (!(key.versions.get(version.number) instanceof Version known)) return false;
    if (!Arrays.equals(known.value, version.value)) world.fail(key + " has " + known + " and " + version);
    return true;
  }

  private void add(Key key, Version version) {
    Version before = key.at(version.number);
    if (before.valueAt(version.number) == null && version.value == null) {
      version.readAt = before.readAt;
    } else if (before.readAt >= version.number) {
      world.fail(key + " gets " + version + ", but a read at " + before.readAt + " has returned " + before);
    }
    checkConflict(key, before, version);
    if (key.versions.higherEntry(version.number) instanceof Map.Entry<Long, Version> after) {
      checkConflict(key, version, after.getValue());
    }
    key.versions.put(version.number, version);
    added.add(Map.entry(key, version));
  }

  /** The deletion of a range need not conflict at a key that has no value. */
  private void checkConflict(Key key, Version earlier, Version later) {
    if (later.commit == null || later.commit.start == 0 || earlier.number <= later.commit.start) return;
    if (changes(key, earlier)) world.fail(later.commit + " commits although " + key + " got " + earlier + " meanwhile");
  }

  private static boolean changes(Key key, Version version) {
    return version.value != null || version.commit != null || removes(key, version);
  }

  private static boolean removes(Key key, Version deletion) {
    return key.at(deletion.number - 1).valueAt(deletion.number) != null;
  }

  // Reads

  void onRead(Key key, long timestamp, byte @Nullable [] value) {
    Version expected = key.at(timestamp);
    if (!Arrays.equals(expected.valueAt(timestamp), value)) {
      world.fail("a read of " + key + " at " + timestamp + " returns " + describe(value) + ", expected " + expected);
    }
    expected.readAt = Math.max(expected.readAt, timestamp);
    see(key, value == null ? nextAbsence(key, expected.number) : expected.number);
  }

  /** @param seen of the key when the read began */
  void onNewestRead(Key key, long seen, byte @Nullable [] value) {
    long timestamp = firstWith(key, value, seen);
    if (timestamp < 0) {
      world.fail("a read of " + key + " returns " + describe(value) + ", after one at " + seen + " of " + key.at(seen));
    }
    see(key, timestamp);
  }

  /** Returns the first timestamp from another on at which a key has a value, or -1. */
  private long firstWith(Key key, byte @Nullable [] value, long from) {
    if (value == null) return nextAbsence(key, from);
    if (!(find(key, value) instanceof Version found)) return -1;
    long timestamp = Math.max(from, found.number);
    return Arrays.equals(key.at(timestamp).valueAt(timestamp), value) ? timestamp : -1;
  }

  /** Returns the first timestamp from another on at which a key is deleted or has expired, or -1. */
  private long nextAbsence(Key key, long from) {
    for (Version version : key.versions.tailMap(key.at(from).number).values()) {
      if (version.value != null && version.expiryMillis == 0) continue;
      long timestamp = Math.max(Math.max(from, version.number), Timestamp.of(version.expiryMillis, 0));
      if (key.at(timestamp).number != version.number) continue;
      if (version.value != null) onExpirySeen.run();
      return timestamp;
    }
    return -1;
  }

  /** Checks values that were read together at a timestamp that the client does not know. */
  void onReadTogether(Past before, Map<Key, byte @Nullable []> found) {
    long timestamp = before.version;
    for (long checked = -1; checked != timestamp;) {
      checked = timestamp;
      for (var each : found.entrySet()) {
        timestamp = Math.max(timestamp, firstWith(each.getKey(), each.getValue(), timestamp));
      }
    }
    for (var each : found.entrySet()) onRead(each.getKey(), timestamp, each.getValue());
  }

  private @Nullable Version find(Key key, byte[] value) {
    return byValue.get(id(value)) instanceof Commit commit && key.versions.get(commit.version) instanceof Version found
        && Arrays.equals(found.value, value) ? found : null;
  }

  private static @Nullable Version nextDeletion(Key key, long from) {
    for (Version version : key.versions.tailMap(from).values()) if (version.value == null) return version;
    return null;
  }

  /** Returns the versions above one timestamp and up to another that a feed must deliver. */
  List<Long> changesOf(Key key, long after, long upTo) {
    return key.versions.subMap(after, false, upTo, true).values().stream().filter(version -> changes(key, version))
        .map(version -> version.number).toList();
  }

  /** Returns a key of one of the last commits, or null. */
  @Nullable
  Key recentKey() {
    if (commits.isEmpty()) return null;
    Commit commit = commits.get(commits.size() - 1 - world.random.nextInt(Math.min(3, commits.size())));
    return commit.writes.keySet().stream().skip(world.random.nextInt(commit.writes.size())).findFirst().orElseThrow();
  }

  /** Returns what is wrong with the newest value of a key in a replica, or null. */
  @Nullable
  String difference(Key key, RegionState replica, byte @Nullable [] value) {
    Version least = key.versions.descendingMap().values().stream().filter(version -> version.isIn(replica)).findFirst()
        .orElse(key.at(0));
    // The replica is read at the greatest timestamp, at which every expiry has come.
    boolean isPossible = key.versions.tailMap(least.number).values().stream()
        .anyMatch(version -> Arrays.equals(version.valueAt(Timestamp.MAX), value));
    return isPossible
        ? null
        : key + " is " + describe(value) + " at entry " + replica.appliedIndex() + ", which includes " + least;
  }

  /** Returns the version of a random commit, or 0. */
  long anyVersion() {
    return commits.isEmpty() ? 0 : commits.get(world.random.nextInt(commits.size())).version;
  }

  /** Returns what is wrong with a value that a replica has at a timestamp, or null. */
  @Nullable
  String difference(Key key, long timestamp, byte @Nullable [] value) {
    Version expected = key.at(timestamp);
    return Arrays.equals(expected.valueAt(timestamp), value)
        ? null
        : key + " at " + timestamp + " is " + describe(value) + ", expected " + expected;
  }

  /** Called when all keys have been read after the last write, so that no lock is left. */
  void checkCommits() {
    for (Commit commit : commits) {
      if (commit.version == 0) continue;
      commit.writes.forEach((key, value) -> {
        Version found = key.at(commit.version);
        if (found.number != commit.version || !Arrays.equals(found.value, value)) {
          world.fail(commit + " has version " + commit.version + ", but " + key + " has " + found + " there");
        }
      });
      for (Key key : commit.validatedReads) {
        for (Version other : key.versions.subMap(commit.start, false, commit.version, false).values()) {
          if (other.value == null && !removes(key, other)) continue;
          world.fail(commit + " is not serializable: it has read " + key + ", which got " + other + " meanwhile");
        }
      }
    }
  }
}
