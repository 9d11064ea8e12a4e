package nokv.simulation;

import static nokv.simulation.Versions.FAMILY;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.commit.BatchWriter;
import nokv.simulation.Versions.Commit;
import nokv.simulation.Versions.Key;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;
import nokv.spi.Oracle;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.CommitDeadline;
import nokv.spi.txn.LoopScope;
import nokv.spi.txn.RequestDeadline;
import nokv.standby.SimulatedStandby;
import org.jspecify.annotations.Nullable;

/**
 * A thread of an application, in the process of a store or a client. It reports all results to {@link Versions}. A
 * fault of its process abandons its transaction wherever that is.
 */
final class Client {
  private static final int MAX_KEYS = 5;
  private static final int MAX_BURST = 8;
  /** Above the sizes from which a message has its own connection, and from which an entry travels ahead. */
  private static final List<Integer> LARGE_BYTES = List.of(100 << 10, 300 << 10, 300 << 10, 2200 << 10);
  private static final int LARGE_VALUE_ONE_IN = 40;
  private static final int BACKUP_ONE_IN = 3;

  enum Operation {
    GET, READ_TOGETHER, SNAPSHOT, TIMESTAMP, PUT, LARGE_PUT, DELETE, BATCH, DELETE_RANGE, PIPELINE, TRANSACTION,
    SERIALIZABLE_TRANSACTION, RENEW, BACKUP, BURST, INCREMENT, COMPARE_AND_SET, ADD, READ_SUMS
  }

  private final Cluster cluster;
  private final Machine machine;
  private final World world;
  private final Versions versions;
  private final KvStore store;
  private final Oracle oracle;
  private final Backups backups;
  private final Adder adder;
  /** True once the present operation has sent a write. A read has no unknown outcome. */
  private boolean writes;

  Client(Cluster cluster, Machine machine) {
    this.cluster = cluster;
    this.machine = machine;
    world = cluster.world;
    versions = cluster.versions;
    store = machine.store;
    oracle = machine.node.oracle();
    backups = new Backups(world, cluster.settings);
    adder = new Adder(cluster, machine);
  }

  /** Runs a random operation. */
  void step() {
    Operation operation = cluster.any(cluster.settings.operations);
    attempt(operation, () -> run(operation));
  }

  private void run(Operation operation) {
    switch (operation) {
      case GET -> get(anyKey());
      case READ_TOGETHER -> readTogether();
      case SNAPSHOT -> readSnapshot();
      case TIMESTAMP -> versions.onTimestamp(versions.past(), await(oracle::next));
      case PUT -> put(anyKey());
      case LARGE_PUT -> write(anyKey(),
          world.oneIn(LARGE_VALUE_ONE_IN) ? versions.newValue(cluster.any(LARGE_BYTES)) : value());
      case DELETE -> write(anyKey(), null);
      case BATCH -> write(fill(new Commit(0), someKeys()));
      case DELETE_RANGE -> deleteRange();
      case PIPELINE -> pipeline();
      case TRANSACTION -> transact(TransactionOptions.READ_WRITE);
      case SERIALIZABLE_TRANSACTION -> transact(TransactionOptions.SERIALIZABLE);
      case RENEW -> renew(anyKey());
      case BURST -> burst();
      case INCREMENT -> changeSums(adder::increment);
      case COMPARE_AND_SET -> changeSums(adder::compareAndSet);
      case ADD -> changeSums(adder::add);
      case READ_SUMS -> {
        try (Snapshot snapshot = snapshot()) {
          adder.readAll(snapshot);
        }
      }
      case BACKUP -> {
        if (machine.role == Machine.Role.CLIENT && world.oneIn(BACKUP_ONE_IN)) backUp();
        else readSnapshot();
      }
    }
  }

  /** Returns the error with which the work has failed, or null. It must be one that an application has to expect. */
  @Nullable
  NoKVException attempt(Object what, Runnable work) {
    writes = false;
    try {
      work.run();
      cluster.tally.operations++;
      return null;
    } catch (NoKVException e) {
      world.detail(machine, what + " fails: " + e);
      switch (e) {
        case SnapshotTooOldException _ -> cluster.reach(Probe.SNAPSHOT_TOO_OLD, machine);
        case OutcomeUnknownException _ when writes -> cluster.reach(Probe.OUTCOME_UNKNOWN, machine);
        case ConflictException _,UnavailableException _,BusyException _,DiskFullException _,ReadOnlyException _ -> {}
        default -> {
          boolean lacksSpace = what == Operation.BACKUP && Causes.isLackOfSpace(e);
          if (!lacksSpace && !machine.mayFail()) world.fail(what + " on " + machine + " fails with " + e, e);
        }
      }
      return e;
    }
  }

  /** Like {@link #attempt}, for work that writes keys of the product, such as those of a feed. */
  @Nullable
  NoKVException attemptWrite(Object what, Runnable work) {
    return attempt(what, () -> {
      writes = true;
      work.run();
    });
  }

  /** Half of the calls are made as an event loop makes them, whose messages leave at the end of its turn. */
  private <T> T await(Supplier<CompletionStage<T>> call) {
    if (world.oneIn(2)) return Fiber.await(call.get());
    var stage = new ArrayList<CompletionStage<T>>(1);
    new LoopScope().run(() -> stage.add(call.get()));
    return Fiber.await(stage.getFirst());
  }

  private boolean blocks() {
    return world.oneIn(2);
  }

  /** Some readers outlive their leader, and some their lease at placement. */
  private void mayLinger() {
    if (world.oneIn(8)) cluster.think();
    else if (world.oneIn(12)) Fiber.sleep(cluster.settings.between(MILLI, world.oneIn(6) ? 5 * SECOND : 100 * MILLI));
  }

  /** Prefers the keys of the last commits, which may be in progress. */
  private Key anyKey() {
    return world.oneIn(2) && versions.recentKey() instanceof Key key ? key : cluster.any(versions.keys);
  }

  private List<Key> someKeys() {
    var keys = new ArrayList<Key>();
    for (int left = 1 + world.random.nextInt(MAX_KEYS); left > 0; left--) {
      Key key = anyKey();
      if (!keys.contains(key)) keys.add(key);
    }
    return keys;
  }

  private List<Key> someRange() {
    int from = world.random.nextInt(versions.keys.size());
    return versions.keys.subList(from, from + (int) world.between(1, versions.keys.size() - from));
  }

  private static KeyRange boundsOf(List<Key> range) {
    byte[] last = range.getLast().bytes;
    return new KeyRange(range.getFirst().bytes, Arrays.copyOf(last, last.length + 1));
  }

  private byte[] value() {
    return versions.newValue((int) world.between(Long.BYTES, cluster.settings.valueBytes));
  }

  // Reads

  private byte @Nullable [] get(Key key) {
    long seen = key.seen();
    byte[] value = blocks() ? store.get(FAMILY, key.bytes) : await(() -> store.getAsync(FAMILY, key.bytes));
    versions.onNewestRead(key, seen, value);
    return value;
  }

  private void readTogether() {
    Versions.Past before = versions.past();
    Map<Key, byte[]> found = world.oneIn(2) ? multiGet(store, someKeys()) : scan(store, someRange());
    // A single key may be read without a timestamp.
    if (found.size() > 1) versions.onReadTogether(before, found);
  }

  private void readSnapshot() {
    try (Snapshot snapshot = snapshot()) {
      Reader reader = world.oneIn(2) ? snapshot : snapshot.fromReplicas();
      do read(reader, snapshot.timestamp());
      while (world.oneIn(2));
    }
  }

  Snapshot snapshot() {
    Versions.Past before = versions.past();
    Snapshot snapshot = blocks() ? store.snapshot() : await(store::snapshotAsync);
    versions.onTimestamp(before, snapshot.timestamp());
    return snapshot;
  }

  void readAll(Snapshot snapshot) {
    scan(snapshot, versions.keys).forEach((key, value) -> versions.onRead(key, snapshot.timestamp(), value));
    adder.readAll(snapshot);
  }

  /** Reads all keys of a standby, and returns the version of the cluster that they must have; 0 = it refuses. */
  long readStandby() {
    long[] version = {0};
    attempt("a read of the standby", () -> {
      try (Snapshot snapshot = store.snapshot()) {
        mayLinger();
        long copied = SimulatedStandby.version(snapshot);
        scan(snapshot, versions.keys).forEach((key, value) -> versions.onRead(key, copied, value));
        version[0] = copied;
        cluster.tally.probes[Probe.STANDBY_READ.ordinal()]++;
      }
    });
    return version[0];
  }

  private void backUp() {
    Versions.Past before = versions.past();
    backups.take(store);
    long version = backups.version();
    if (version < before.version()) world.fail("a backup has version " + version + ", but began after " + before);
    backups.restore(machine.disk,
        restored -> scan(restored, versions.keys).forEach((key, value) -> versions.onRead(key, version, value)));
    cluster.reach(Probe.BACKUP_RESTORED, machine);
  }

  /** Returns the keys that it has read. */
  private List<Key> read(Reader reader, long timestamp) {
    mayLinger();
    var found = new LinkedHashMap<Key, byte[]>();
    switch (world.random.nextInt(4)) {
      case 0 -> found.putAll(scan(reader, someRange()));
      case 1 -> found.putAll(multiGet(reader, someKeys()));
      default -> {
        Key key = anyKey();
        found.put(key, blocks() ? reader.get(FAMILY, key.bytes) : await(() -> reader.getAsync(FAMILY, key.bytes)));
      }
    }
    found.forEach((key, value) -> versions.onRead(key, timestamp, value));
    return new ArrayList<>(found.keySet());
  }

  private Map<Key, byte[]> multiGet(Reader reader, List<Key> keys) {
    List<byte[]> asked = keys.stream().map(key -> key.bytes).toList();
    List<byte[]> values = blocks() ? reader.multiGet(FAMILY, asked) : await(() -> reader.multiGetAsync(FAMILY, asked));
    var found = new LinkedHashMap<Key, byte[]>();
    for (int i = 0; i < keys.size(); i++) found.put(keys.get(i), values.get(i));
    return found;
  }

  private Map<Key, byte[]> scan(Reader reader, List<Key> range) {
    Direction direction = world.oneIn(2) ? Direction.FORWARD : Direction.REVERSE;
    List<Entry> entries = new ArrayList<>();
    if (blocks()) {
      try (Cursor cursor = reader.scan(FAMILY, boundsOf(range), direction)) {
        while (cursor.next()) entries.add(cursor.entry());
      }
    } else {
      entries = await(() -> reader.scanAsync(FAMILY, boundsOf(range), direction, range.size() + 1));
    }
    var found = new LinkedHashMap<Key, byte[]>();
    int next = 0;
    for (Key key : direction == Direction.FORWARD ? range : range.reversed()) {
      boolean listed = next < entries.size() && key.equals(versions.key(entries.get(next).key()));
      found.put(key, listed ? entries.get(next++).value() : null);
    }
    if (next < entries.size()) world.fail("a scan of " + range + " returns a key out of order, twice, or out of range");
    return found;
  }

  // Writes

  private Commit fill(Commit commit, List<Key> keys) {
    for (Key key : keys) commit.writes.put(key, world.oneIn(5) ? null : value());
    commit.expiryMillis = drawExpiry();
    return commit;
  }

  /** Most lives end within a few operations. Without a timestamp so far, the time is unknown. */
  private long drawExpiry() {
    long now = Timestamp.physicalMillis(versions.past().version());
    if (!cluster.settings.expires || now == 0 || world.oneIn(8)) return 0;
    return now + world.between(1, 20 * Math.max(1, cluster.settings.thinkNanos / MILLI));
  }

  void put(Key key) {
    write(key, value());
  }

  /** On slow disks, a commit can take longer than a request: it may wait for two log writes of four syncs each. */
  void putOrFindLater(Key key) {
    byte[] value = value();
    var commit = new Commit(0);
    commit.writes.put(key, value);
    try {
      write(commit);
    } catch (OutcomeUnknownException e) {
      Fiber.sleep(cluster.settings.shorten(10 * SECOND));
      if (!Arrays.equals(value, get(key))) throw e;
    }
  }

  private void write(Key key, byte @Nullable [] value) {
    var commit = new Commit(0);
    commit.writes.put(key, value);
    commit.expiryMillis = drawExpiry();
    write(commit);
  }

  private void write(Commit commit) {
    versions.onSending(commit);
    finish(commit, () -> blocks() ? store.write(batchOf(commit)) : await(() -> store.writeAsync(batchOf(commit))));
  }

  private static WriteBatch batchOf(Commit commit) {
    var batch = new WriteBatch();
    commit.writes.forEach((key, value) -> {
      if (value == null) batch.delete(FAMILY, key.bytes);
      else batch.put(FAMILY, key.bytes, value, commit.expiryMillis);
    });
    return batch;
  }

  /** Only one error leaves the outcome open, except in a process that fails or stops. */
  private void finish(Commit commit, LongSupplier result) {
    writes = true;
    try {
      long version = result.getAsLong();
      world.detail(machine, new Done(commit, version));
      versions.onAcknowledged(commit, version);
    } catch (NoKVException e) {
      if (!(e instanceof OutcomeUnknownException) && !machine.isStopping()) versions.onRefused(commit, e);
      throw e;
    }
  }

  /** A line of the trace. */
  private record Done(Commit commit, long version) {
    @Override
    public String toString() {
      return commit + " has version " + version;
    }
  }

  private void deleteRange() {
    List<Key> range = someRange();
    Versions.Past before = versions.past();
    versions.onDeletingRange(range);
    writes = true;
    var batch = new WriteBatch().deleteRange(FAMILY, boundsOf(range));
    var commit = new Commit(0);
    if (world.oneIn(2)) {
      await(() -> store.writeAsync(batch));
    } else {
      Key key = world.oneIn(2) ? range.get(world.random.nextInt(range.size())) : someKeys().getFirst();
      byte[] value = value();
      commit.writes.put(key, value);
      versions.onSending(commit);
      finish(commit, () -> await(() -> store.writeAsync(batch.put(FAMILY, key.bytes, value))));
    }
    versions.onRangeDeleted(range.stream().filter(key -> !commit.writes.containsKey(key)).toList(), before);
  }

  /** Writes a few keys again and again without waiting, and at last with a blocking call. */
  private void burst() {
    List<Key> keys = world.oneIn(2) ? List.of(anyKey()) : someKeys();
    var commits = new ArrayList<Commit>();
    var results = new ArrayList<CompletionStage<Long>>();
    for (int left = 2 + world.random.nextInt(MAX_BURST); left > 0; left--) {
      Commit commit = fill(new Commit(0), world.oneIn(4) ? keys : List.of(cluster.any(keys)));
      commits.add(commit);
      versions.onSending(commit);
      results.add(left > 1 ? store.writeAsync(batchOf(commit)) : writeNow(batchOf(commit)));
    }
    var order = new ThreadOrder<Key>(world);
    for (int i = 0; i < commits.size(); i++) {
      Commit commit = commits.get(i);
      CompletionStage<Long> result = results.get(i);
      attempt(Operation.BURST, () -> {
        finish(commit, () -> Fiber.await(result));
        order.onCommitted(commit.writes.keySet(), Fiber.await(result));
      });
    }
  }

  private CompletionStage<Long> writeNow(WriteBatch batch) {
    try {
      return CompletableFuture.completedFuture(store.write(batch));
    } catch (NoKVException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void changeSums(Runnable change) {
    writes = true;
    change.run();
  }

  /** Writes and then reads some keys as a Redis front does, which combines the commands of its clients. */
  private void pipeline() {
    List<Key> keys = someKeys();
    var commits = new ArrayList<Commit>();
    for (int from = 0, to; from < keys.size(); from = to) {
      to = Math.min(keys.size(), from + 1 + world.random.nextInt(2));
      commits.add(fill(new Commit(0), keys.subList(from, to)));
    }
    commits.forEach(versions::onSending);
    var deadline = RequestDeadline.since(machine.clock, machine.clock.nanos());
    var results = store.unwrap(BatchWriter.class).orElseThrow()
        .writeEach(commits.stream().map(commit -> new BatchWriter.Commit(batchOf(commit), deadline)).toList());
    for (int i = 0; i < commits.size(); i++) {
      Commit commit = commits.get(i);
      CompletionStage<Long> result = results.get(i);
      attempt(Operation.PIPELINE, () -> finish(commit, () -> Fiber.await(result)));
    }
    long[] seen = keys.stream().mapToLong(Key::seen).toArray();
    var values = store.unwrap(BatchReader.class).orElseThrow()
        .getEach(FAMILY, keys.stream().map(key -> key.bytes).toList());
    for (int i = 0; i < seen.length; i++) versions.onNewestRead(keys.get(i), seen[i], Fiber.await(values.get(i)));
  }

  /** Extends the life of a value as a Redis command does, which must not bring it back after its expiry. */
  private void renew(Key key) {
    Versions.Past before = versions.past();
    try (Transaction transaction = store.begin()) {
      versions.onTimestamp(before, transaction.startTimestamp());
      Entry entry = transaction.getEntry(FAMILY, key.bytes);
      versions.onRead(key, transaction.startTimestamp(), entry == null ? null : entry.value());
      if (entry == null || entry.expiryMillis() == 0) return;
      var commit = new Commit(transaction.startTimestamp());
      commit.writes.put(key, value());
      commit.expiryMillis = drawExpiry();
      commit.deadlineMillis = entry.expiryMillis();
      transaction.put(FAMILY, key.bytes, commit.writes.get(key), commit.expiryMillis);
      transaction.unwrap(CommitDeadline.class).orElseThrow().commitBefore(commit.deadlineMillis);
      mayLinger();
      versions.onSending(commit);
      finish(commit, transaction::commit);
      cluster.reach(Probe.RENEWAL_COMMITTED, machine);
    }
  }

  private void transact(TransactionOptions options) {
    Versions.Past before = versions.past();
    try (Transaction transaction = blocks() ? store.begin(options) : await(() -> store.beginAsync(options))) {
      versions.onTimestamp(before, transaction.startTimestamp());
      var commit = new Commit(transaction.startTimestamp());
      List<Key> read = read(transaction, transaction.startTimestamp());
      if (options.serializable()) commit.validatedReads.addAll(read);
      fill(commit, world.oneIn(2) ? someKeys() : read.subList(0, Math.min(MAX_KEYS, read.size())));
      commit.writes.forEach((key, value) -> {
        if (value == null) transaction.delete(FAMILY, key.bytes);
        else transaction.put(FAMILY, key.bytes, value, commit.expiryMillis);
      });
      mayLinger();
      versions.onSending(commit);
      finish(commit, () -> blocks() ? transaction.commit() : await(transaction::commitAsync));
    }
  }
}
