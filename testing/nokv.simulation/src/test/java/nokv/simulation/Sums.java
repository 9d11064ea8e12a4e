package nokv.simulation;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.simulation.world.World;
import nokv.spi.EngineBatch;
import org.jspecify.annotations.Nullable;

/*
 * How counters are checked
 *
 * Every addition to a counter has a random amount of its own. As in Versions, each version is seen when the first store
 * applies it, so its difference to the one before names the addition. A lost, repeated or misplaced one has a difference
 * that no open addition has.
 *
 * Invariants:
 * - A version adds the amount of one addition that was sent, and neither refused nor applied to this counter before.
 * - A conditional one follows the value that it expects.
 * - An addition to several counters has one version, and in the end it has reached all of them or none.
 * - A read at a timestamp returns the last version at or below it, and no version appears there afterwards.
 */
/** The counters of the clients. They have keys of the workload in a family of their own, so they share its regions. */
final class Sums {
  static final ColumnFamily FAMILY = ColumnFamily.of(70, "sums");
  private static final int COUNTERS = 3;

  static final class Counter {
    final Versions.Key key;
    /** By version. Begins with an absent key, which counts as 0. */
    private final TreeMap<Long, Long> values = new TreeMap<>(Map.of(0L, 0L));
    /** By amount. */
    private final Map<Long, Addition> open = new HashMap<>();
    /** The greatest timestamp at which it was read, and the greatest version that a client has seen. */
    private long readAt;
    private long seen;

    private Counter(Versions.Key key) {
      this.key = key;
    }

    long seen() {
      return seen;
    }

    @Override
    public String toString() {
      return "counter " + key;
    }
  }

  /** Amounts that take effect together. */
  static final class Addition {
    final Map<Counter, Long> amounts = new LinkedHashMap<>();
    /** The value that its only counter must have; null = any. */
    @Nullable
    Long expected;
    private long version;
    private int applied;

    long version() {
      return version;
    }

    @Override
    public String toString() {
      return "the addition " + amounts;
    }
  }

  final List<Counter> counters = new ArrayList<>();
  private final World world;
  private final List<Addition> additions = new ArrayList<>();

  Sums(World world, List<Versions.Key> keys) {
    this.world = world;
    int count = Math.min(COUNTERS, keys.size());
    for (int i = 0; i < count; i++) counters.add(new Counter(keys.get(i * (keys.size() - 1) / Math.max(1, count - 1))));
  }

  static long decode(byte @Nullable [] value) {
    return value == null ? 0 : Codec.LONG.decode(value);
  }

  /** Returns an addition that counts as sent. */
  Addition begin(List<Counter> targets) {
    var addition = new Addition();
    for (Counter counter : targets) addition.amounts.put(counter, 1 + world.random.nextLong(1L << 44));
    addition.amounts.forEach((counter, amount) -> counter.open.put(amount, addition));
    additions.add(addition);
    return addition;
  }

  void onRefused(Addition addition, Object reason) {
    if (addition.applied > 0) world.fail(addition + " has version " + addition.version + ", but has had " + reason);
    addition.amounts.forEach((counter, amount) -> counter.open.remove(amount));
  }

  void onAcknowledged(Addition addition, long version) {
    setVersion(addition, version);
    for (Counter counter : addition.amounts.keySet()) counter.seen = Math.max(counter.seen, version);
  }

  /** Called for an addition to one counter whose client has learned only the new value. */
  void onResult(Addition addition, long result) {
    Counter counter = addition.amounts.keySet().iterator().next();
    if (addition.applied == 0 || counter.values.get(addition.version) != result) {
      world.fail(addition + " returns " + result + ", which it has not written");
    }
    onAcknowledged(addition, addition.version);
  }

  private void setVersion(Addition addition, long version) {
    if (addition.version != 0 && addition.version != version) {
      world.fail(addition + " has the versions " + addition.version + " and " + version);
    }
    addition.version = version;
  }

  /** Called whenever a store applies committed entries, also again after a restart. */
  void onApplied(EngineBatch batch) {
    for (EngineBatch.Entry entry : batch.entries()) {
      if (entry.family() != FAMILY.id()) continue;
      for (Counter counter : counters) {
        if (Arrays.equals(counter.key.bytes, entry.key())) add(counter, batch.versionOf(entry), decode(entry.value()));
      }
    }
  }

  private void add(Counter counter, long version, long value) {
    if (counter.values.get(version) instanceof Long known) {
      if (known != value) world.fail(counter + " has " + known + " and " + value + " at " + version);
      return;
    }
    Map.Entry<Long, Long> last = counter.values.lastEntry();
    if (version <= Math.max(last.getKey(), counter.readAt)) {
      world.fail(counter + " gets version " + version + " after " + last + " and a read at " + counter.readAt);
    }
    counter.values.put(version, value);
    if (!(counter.open.remove(value - last.getValue()) instanceof Addition addition)) {
      world.fail(counter + " goes from " + last + " to " + value + ", by an amount that is not open");
      return;
    }
    if (addition.expected instanceof Long expected && !expected.equals(last.getValue())) {
      world.fail(addition + " expects " + expected + ", but follows " + last);
    }
    addition.applied++;
    setVersion(addition, version);
  }

  void onRead(Counter counter, long timestamp, long value) {
    Map.Entry<Long, Long> expected = counter.values.floorEntry(timestamp);
    if (expected.getValue() != value) world.fail(counter + " is " + value + " at " + timestamp + ", not " + expected);
    counter.readAt = Math.max(counter.readAt, timestamp);
    counter.seen = Math.max(counter.seen, expected.getKey());
  }

  /** @param seen of the counter when the call began */
  void onNewestRead(Counter counter, long seen, long value) {
    if (!counter.values.tailMap(seen).containsValue(value)) {
      world.fail(counter + " is " + value + ", which it has not had since version " + seen);
    }
  }

  /** Called when all counters have been read after the last write, so that no lock is left. */
  void checkAdditions() {
    for (Addition each : additions) {
      if (each.version != 0 && each.applied < each.amounts.size()) world.fail(each + " has missed a counter");
    }
  }
}
