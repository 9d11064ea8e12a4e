package nokv.simulation;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.raftstore.key.LockKey;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.Store;
import nokv.raftstore.store.region.RegionState;
import nokv.simulation.Versions.Key;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.World;
import nokv.spi.EngineBatch;
import nokv.spi.EngineCursor;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/**
 * Reads the engines of the stores, because clients rarely read a follower or an old version. Replicas with the same
 * applied index must be equal, and each must have the past of its keys down to its safe point, and no
 * lock that the safe point should have waited for.
 */
final class Replicas {
  private static final List<ColumnFamily> COMPARED = List.of(ColumnFamily.DEFAULT, ColumnFamily.LOCK,
      ColumnFamily.REGISTER, ColumnFamily.REDIS);

  private record Position(long region, long version, long index) {}

  private record Contents(Machine machine, long hash) {}

  private record Lock(ByteBuffer key, long start) {
    private static final int START_OFFSET = 3;

    /** Returns null for the other records of the family. */
    static @Nullable Lock of(byte[] key, byte[] value) {
      if (LockKey.decode(key).start() != 0) return null;
      return new Lock(ByteBuffer.wrap(key),
          ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getLong(START_OFFSET));
    }
  }

  private final Cluster cluster;
  /** When each was first applied. */
  private final Map<Lock, Long> lockNanos = new HashMap<>();
  private final Map<Position, Contents> compared = new HashMap<>();
  private final Map<SimulatedDisk, Long> safePoints = new HashMap<>();

  Replicas(Cluster cluster) {
    this.cluster = cluster;
  }

  void onApplied(EngineBatch batch) {
    for (EngineBatch.Entry entry : batch.entries()) {
      if (entry.family() != ColumnFamily.LOCK.id() || entry.kind() != Kind.PUT) continue;
      if (Lock.of(entry.key(), entry.value()) instanceof Lock lock) lockNanos.putIfAbsent(lock, cluster.world.now());
    }
  }

  /** Checks each running store as soon as its process gets a processor. */
  void check() {
    for (Machine machine : cluster.stores) inspect(machine, engine -> check(machine, engine));
  }

  private static void inspect(Machine machine, Consumer<StorageEngine> check) {
    if (!machine.isUp()) return;
    machine.process.start(Fiber.Kind.PLATFORM, () -> {
      try {
        if (machine.isUp()) Fiber.observe(() -> check.accept(machine.node.engine()));
      } catch (NoKVException e) {
        if (!machine.mayFail()) throw e;
      }
    });
  }

  private void check(Machine machine, StorageEngine engine) {
    checkSafePoint(machine);
    for (Region region : machine.raft.regionAccess().ledRegions()) {
      long safePoint = machine.raft.safePoint().get();
      Lease lease = machine.raft.regionAccess().leaseOf(region.getStartKey().toByteArray());
      if (lease == null || !lease.isValid()) continue;
      try (var pin = engine.pin()) {
        if (!lease.hasEnded()) checkLocks(engine, pin, lease.keys(), safePoint);
      }
    }
    checkData(machine, machine.raft, engine);
  }

  void checkData(Machine machine, Store store, StorageEngine engine) {
    for (RegionState listed : RegionState.loadAll(engine)) {
      try (var pin = engine.pin()) {
        RegionState state = RegionState.load(engine, listed.region().getId(), pin);
        if (state == null || state.status() != RegionState.Status.NORMAL || state.appliedIndex() == 0) continue;
        compare(machine, engine, pin, state);
        checkValues(machine, store, engine, pin, state);
      }
    }
  }

  private void checkSafePoint(Machine machine) {
    long now = machine.raft.safePoint().get();
    long before = safePoints.getOrDefault(machine.disk, 0L);
    if (now < before) cluster.world.fail("the safe point of " + machine + " goes back from " + before + " to " + now);
    safePoints.put(machine.disk, now);
    if (now > before) cluster.world.after(0, () -> cluster.reach(Probe.SAFE_POINT_RAISED, machine));
  }

  /**
   * Placement resolves the locks below a safe point before it publishes that, and begins at a timestamp that is one
   * lease later. A lock that came afterwards may remain.
   */
  private void checkLocks(StorageEngine engine, StorageEngine.Pin pin, KeyRange range, long safePoint) {
    long sweep = cluster.versions
        .timeBefore(safePoint + Timestamp.of(cluster.settings.clientLeaseNanos / World.MILLI, 0));
    int family = ColumnFamily.LOCK.id();
    try (var cursor = engine.scan(family, RegionState.rangeInFamily(range, family), Direction.FORWARD, Timestamp.MAX,
        pin)) {
      while (cursor.next()) {
        Lock lock = Lock.of(cursor.key(), cursor.value());
        if (lock == null || lock.start >= safePoint || lockNanos.getOrDefault(lock, sweep) >= sweep) continue;
        cluster.world.fail("the safe point " + safePoint + " has passed the lock of transaction " + lock.start);
      }
    }
  }

  private void compare(Machine machine, StorageEngine engine, StorageEngine.Pin pin, RegionState state) {
    long hash = 0;
    for (ColumnFamily family : COMPARED) {
      KeyRange range = RegionState.rangeInFamily(RegionState.range(state.region()), family.id());
      try (EngineCursor cursor = engine.scan(family.id(), range, Direction.FORWARD, Timestamp.MAX, pin)) {
        while (cursor.next()) {
          hash = ((hash * 31 + Arrays.hashCode(cursor.key())) * 31 + cursor.version()) * 31
              + Arrays.hashCode(cursor.value());
        }
      }
    }
    var position = new Position(state.region().getId(), state.region().getEpoch().getVersion(), state.appliedIndex());
    if (compared.putIfAbsent(position, new Contents(machine, hash)) instanceof Contents other && other.hash != hash) {
      cluster.world.fail(machine + " has other data at " + position + " than " + other.machine + " had");
    }
  }

  /** The versions of a key are applied in their order, so a replica has all below its newest one. */
  private void checkValues(Machine machine, Store store, StorageEngine engine, StorageEngine.Pin pin,
      RegionState state) {
    KeyRange range = RegionState.range(state.region());
    var newest = new HashMap<Key, Long>();
    var values = new HashMap<Key, byte[]>();
    scan(engine, pin, range, Timestamp.MAX, cursor -> {
      newest.put(cluster.versions.key(cursor.key()), cursor.version());
      values.put(cluster.versions.key(cursor.key()), cursor.value());
    });
    for (Key key : cluster.versions.keys) {
      if (!range.contains(key.bytes)) continue;
      report(machine, state, cluster.versions.difference(key, state, values.get(key)));
      // Unlike a scan, this read uses the cache of rows, and fills it.
      byte[] read = engine.get(Versions.FAMILY.id(), key.bytes, Timestamp.MAX);
      if (!Arrays.equals(values.get(key), read) && isCurrent(engine, state)) {
        report(machine, state, "a read of " + key + " differs from a scan");
      }
    }
    long safePoint = store.safePoint().get();
    long last = newest.values().stream().mapToLong(Long::longValue).max().orElse(0);
    if (last <= safePoint) return;
    long timestamp = safePoint == 0 ? cluster.versions.anyVersion() : cluster.world.random.nextLong(safePoint, last);
    var found = new HashMap<Key, byte[]>();
    scan(engine, pin, range, timestamp, cursor -> found.put(cluster.versions.key(cursor.key()), cursor.value()));
    if (store.safePoint().get() > timestamp) return;
    for (Key key : cluster.versions.keys) {
      if (newest.getOrDefault(key, -1L) < timestamp) continue;
      report(machine, state, cluster.versions.difference(key, timestamp, found.get(key)));
    }
  }

  /** The store goes on while an inspection waits for a lock. */
  private static boolean isCurrent(StorageEngine engine, RegionState state) {
    try (var pin = engine.pin()) {
      return RegionState.load(engine, state.region().getId(), pin) instanceof RegionState now
          && now.status() == state.status() && now.appliedIndex() == state.appliedIndex();
    }
  }

  private void report(Machine machine, RegionState state, @Nullable String difference) {
    if (difference != null)
      cluster.world.fail("in region " + state.region().getId() + " on " + machine + ", " + difference);
  }

  private static void scan(StorageEngine engine, StorageEngine.Pin pin, KeyRange range, long timestamp,
      Consumer<EngineCursor> visitor) {
    try (EngineCursor cursor = engine.scan(Versions.FAMILY.id(), range, Direction.FORWARD, timestamp, pin)) {
      while (cursor.next()) visitor.accept(cursor);
    }
  }

  /** Checks that no store has a value outside of its regions, except while it erases or installs one. */
  void checkLeftovers() {
    for (Machine machine : cluster.stores) {
      inspect(machine, engine -> {
        try (var pin = engine.pin()) {
          List<KeyRange> owned = RegionState.loadAll(engine).stream()
              .filter(state -> state.status() != RegionState.Status.TOMBSTONE)
              .map(state -> RegionState.range(state.region())).toList();
          scan(engine, pin, KeyRange.ALL, Timestamp.MAX, cursor -> {
            if (owned.stream().anyMatch(range -> range.contains(cursor.key()))) return;
            cluster.world.fail(machine + " keeps " + cluster.versions.key(cursor.key()) + " outside of its regions"
                + cluster.raft.describe(Cluster.storesOf(cluster.stores)));
          });
        }
      });
    }
  }
}
