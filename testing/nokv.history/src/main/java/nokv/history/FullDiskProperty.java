package nokv.history;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.BusyException;
import nokv.api.ChangeBatch;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;

/**
 * The promise for full disks: whatever has filled them, and whichever single store restarts meanwhile, half of the data
 * can be removed. New data are then accepted again, without an operator, and the other half is intact. Not thread-safe.
 */
public final class FullDiskProperty {
  /** Holds all data of this check. */
  public static final ColumnFamily FAMILY = new ColumnFamily(77, "filler");
  /** The longest time for which a removal may be refused, or its space may be missing. */
  private static final int TIMEOUT_SECONDS = 150;
  /** The disks count as full after refusals for this long: the first ones only make the stores free their logs. */
  private static final int FULL_SECONDS = 4;
  private static final int ITEMS_PER_BATCH = 40;
  private static final int OVERWRITTEN_KEYS = 16;
  /** Longer than any filling takes. */
  private static final Duration LIFETIME = Duration.ofSeconds(100);
  private static final byte[] COUNTER = {0};

  /** What fills the disks, and how half of it goes. */
  public enum Load {
    /** Written and deleted in random order. */
    SMALL_VALUES(150),
    /** Every other one is deleted. */
    LARGE_VALUES(6000),
    /** The oldest items go, and each batch also writes a counter. */
    QUEUE(150),
    /** Every other one expires. */
    EXPIRY(300),
    /** A feed keeps the old versions of a few keys, until it acknowledges them. */
    FEED(3000);

    private final int valueBytes;

    Load(int valueBytes) {
      this.valueBytes = valueBytes;
    }
  }

  /** The node or cluster under test. */
  public interface Rig {
    /** Runs a blocking call, and returns its result. */
    <T> T call(Function<KvStore, T> work);

    /** Lets time pass. */
    void pass(Duration time);

    /** Called after each accepted batch of the filling, with the size of all so far. Another program may act here. */
    void onFilled(long bytes);

    /** Called once the disks are full. */
    void onFull();

    /** Called twice during the removal. A store may leave at the first call, and must be back after the second. */
    void onRemoving(boolean isFirst);
  }

  private final Rig rig;
  private final Load load;
  private final SplittableRandom random;
  /** The keys in the order of their writes, and by key the seed of its value. */
  private final List<Long> order = new ArrayList<>();
  private final TreeMap<Long, Long> expected = new TreeMap<>();
  private final List<Long> versions = new ArrayList<>();
  private long expiryMillis;
  private long filledBytes;

  /** Prepares one run. */
  public FullDiskProperty(Rig rig, Load load, long seed) {
    this.rig = rig;
    this.load = load;
    random = new SplittableRandom(seed);
  }

  /**
   * Fills the disks, removes half of the data, and writes again.
   *
   * @throws AssertionError the promise is broken
   */
  public void check() {
    expiryMillis = insist("a read of the time", KvStore::now) + LIFETIME.toMillis();
    if (load == Load.FEED) acknowledge(0);
    fill();
    rig.onFull();
    removeHalf();
    long written = 0;
    // The rest of the freed space may be needed for the tombstones, and for the margin of a full disk.
    while (written < filledBytes / 16) {
      WriteBatch batch = next();
      versions.add(insist("a write after the removal", store -> store.write(batch)));
      written += batch.byteSize();
    }
    compare();
  }

  private void fill() {
    for (int refusals = 0; refusals < FULL_SECONDS;) {
      var before = new TreeMap<>(load == Load.FEED ? expected : new TreeMap<Long, Long>());
      int count = order.size();
      WriteBatch batch = next();
      long version = insist("a write", store -> {
        try {
          return store.write(batch);
        } catch (DiskFullException e) {
          return 0L;
        }
      });
      if (version != 0) {
        refusals = 0;
        versions.add(version);
        filledBytes += batch.byteSize();
        rig.onFilled(filledBytes);
        continue;
      }
      while (order.size() > count) expected.remove(order.removeLast());
      expected.putAll(before);
      refusals++;
      rig.pass(Duration.ofSeconds(1));
    }
  }

  /** Returns the next batch of new data, and counts it as written. */
  private WriteBatch next() {
    var batch = new WriteBatch();
    for (int i = Math.max(1, ITEMS_PER_BATCH * Load.QUEUE.valueBytes / load.valueBytes); i > 0; i--) {
      long key = switch (load) {
        case SMALL_VALUES -> random.nextLong(Long.MAX_VALUE);
        case FEED -> order.size() % OVERWRITTEN_KEYS;
        case LARGE_VALUES, QUEUE, EXPIRY -> order.size();
      };
      long seed = random.nextLong();
      batch.put(FAMILY, encode(key), value(seed), load == Load.EXPIRY && key % 2 == 0 ? expiryMillis : 0);
      order.add(key);
      expected.put(key, seed);
    }
    return load == Load.QUEUE ? batch.put(FAMILY, COUNTER, encode(order.size())) : batch;
  }

  private void removeHalf() {
    if (load == Load.EXPIRY || load == Load.FEED) {
      rig.onRemoving(true);
      if (load == Load.FEED) acknowledge(versions.get(versions.size() / 2));
      else awaitExpiry();
      rig.onRemoving(false);
      return;
    }
    var keys = new ArrayList<>(order);
    if (load == Load.SMALL_VALUES) Collections.shuffle(keys, random);
    if (load == Load.LARGE_VALUES) keys.removeIf(key -> key % 2 == 1);
    else keys.subList(keys.size() / 2, keys.size()).clear();
    int batches = Math.ceilDiv(keys.size(), ITEMS_PER_BATCH);
    int leaves = random.nextInt(batches);
    int returns = random.nextInt(leaves, batches);
    for (int i = 0; i < batches; i++) {
      if (i == leaves) rig.onRemoving(true);
      var batch = new WriteBatch();
      for (long key : keys.subList(i * ITEMS_PER_BATCH, Math.min(keys.size(), (i + 1) * ITEMS_PER_BATCH))) {
        batch.delete(FAMILY, encode(key));
        expected.remove(key);
      }
      if (load == Load.QUEUE) batch.put(FAMILY, COUNTER, encode(i));
      insist("removal " + i + " of " + batches, store -> store.write(batch));
      if (i == returns) rig.onRemoving(false);
    }
  }

  private void awaitExpiry() {
    rig.pass(Duration.ofMillis(Math.max(0, expiryMillis - insist("a read of the time", KvStore::now))));
    while (insist("a read of the time", KvStore::now) <= expiryMillis) rig.pass(Duration.ofSeconds(1));
    expected.keySet().removeIf(key -> key % 2 == 0);
    expiryMillis = 0;
  }

  /** Reads the feed, and acknowledges the changes up to a version. */
  private void acknowledge(long version) {
    insist("the acknowledgement of a feed", store -> {
      try (Feed feed = store.feed("filler", FAMILY, KeyRange.ALL)) {
        ChangeBatch batch;
        do {
          batch = feed.next();
          feed.acknowledge(batch);
        } while (batch.resolved() < Math.max(1, version));
        return batch;
      }
    });
  }

  private void compare() {
    var found = insist("a scan", store -> {
      var all = new TreeMap<Long, byte[]>();
      for (Entry entry : store.entries(FAMILY, KeyRange.ALL)) {
        if (entry.key().length == Long.BYTES) all.put(ByteBuffer.wrap(entry.key()).getLong(), entry.value());
      }
      return all;
    });
    require(found.keySet().equals(expected.keySet()), () -> found.size() + " keys are left of " + expected.size());
    expected.forEach((key, seed) -> require(Arrays.equals(value(seed), found.get(key)), () -> key + " has changed"));
  }

  /** Repeats a call while the disks are full, or a store is away. Each call may be executed twice. */
  private <T> T insist(String what, Function<KvStore, T> work) {
    for (int seconds = 0;; seconds++) {
      try {
        return rig.call(work);
      } catch (DiskFullException | BusyException | UnavailableException | OutcomeUnknownException e) {
        giveUpIfLate(what, seconds, e);
        rig.pass(Duration.ofSeconds(1));
      }
    }
  }

  private void giveUpIfLate(String what, int seconds, NoKVException failure) {
    require(seconds < TIMEOUT_SECONDS, () -> what + " fails for " + seconds + " s: " + failure);
  }

  private void require(boolean holds, Supplier<String> problem) {
    if (!holds) throw new AssertionError(load + " of " + filledBytes + " bytes: " + problem.get());
  }

  private static byte[] encode(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }

  private byte[] value(long seed) {
    var value = new byte[load.valueBytes];
    new SplittableRandom(seed).nextBytes(value);
    return value;
  }
}
