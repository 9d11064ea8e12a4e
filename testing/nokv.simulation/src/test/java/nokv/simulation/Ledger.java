package nokv.simulation;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.LongStream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one writer on a single node, and all states that they have had. Each commit stores its number with its
 * changes, so a reader knows which state it must find. A transaction also adds one to a sum that all writers share.
 */
final class Ledger {
  static final String SUM = "sum";
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final int MAX_CHANGES = 5;

  /**
   * @param values by key; null = it has none
   * @param additions to the sum, up to this state
   */
  record State(long number, byte[] @Nullable [] values, long additions) {}

  private final World world;
  private final Settings settings;
  private final String name;
  /** By number. Only the last one may be above {@link #known}. */
  private final TreeMap<Long, State> states = new TreeMap<>();
  /** The last state that was acknowledged or read. No later read may find an earlier one. */
  private State known;
  private long lastNumber;

  Ledger(World world, Settings settings, String name) {
    this.world = world;
    this.settings = settings;
    this.name = name;
    known = new State(0, new byte[settings.keys][], 0);
    states.put(0L, known);
  }

  State known() {
    return known;
  }

  private String key(int index) {
    return name + (100 + index);
  }

  private static byte[] bytes(String key) {
    return key.getBytes(ISO_8859_1);
  }

  private static byte[] encode(long number) {
    return Codec.LONG.encode(number);
  }

  static long decode(byte @Nullable [] value) {
    return value == null ? 0 : Codec.LONG.decode(value);
  }

  /** Commits a random change. After an {@link OutcomeUnknownException}, only a restart tells the state. Blocks. */
  void write(KvStore store) {
    boolean adds = world.oneIn(3);
    var next = new State(++lastNumber, known.values.clone(), known.additions + (adds ? 1 : 0));
    states.put(next.number, next);
    try {
      if (adds) transact(store, next);
      else writeBatch(store, next);
    } catch (OutcomeUnknownException e) {
      throw e;
    } catch (NoKVException e) {
      if (known.number == next.number) world.fail("commit " + next.number + " of " + name + " was read, but has " + e);
      states.remove(next.number);
      throw e;
    }
    world.detail(name, "has committed " + next.number);
    known = next;
  }

  private void writeBatch(KvStore store, State next) {
    var batch = new WriteBatch().put(FAMILY, bytes(name), encode(next.number));
    if (world.oneIn(10)) {
      int from = world.random.nextInt(settings.keys);
      int to = from + (int) world.between(1, settings.keys - from);
      batch.deleteRange(FAMILY, new KeyRange(bytes(key(from)), bytes(key(to))));
      Arrays.fill(next.values, from, to, null);
    } else {
      change(next, (key, value) -> {
        if (value == null) batch.delete(FAMILY, key);
        else batch.put(FAMILY, key, value);
      });
    }
    if (world.oneIn(2)) store.write(batch);
    else Fiber.await(store.writeAsync(batch));
  }

  private void transact(KvStore store, State next) {
    try (Transaction transaction = store.begin(TransactionOptions.READ_WRITE)) {
      if (world.oneIn(2)) transaction.add(FAMILY, bytes(SUM), 1);
      else transaction.increment(FAMILY, bytes(SUM), 1);
      transaction.put(FAMILY, bytes(name), encode(next.number));
      change(next, (key, value) -> {
        if (value == null) transaction.delete(FAMILY, key);
        else transaction.put(FAMILY, key, value);
      });
      transaction.commit();
    }
  }

  /** Overwrites a key of its own without waiting, and then adds to it. */
  void burst(KvStore store) {
    String key = name + " burst";
    var writes = LongStream.range(0, MAX_CHANGES)
        .mapToObj(number -> store.writeAsync(new WriteBatch().put(bytes(key), encode(number)))).toList();
    long result = store.increment(FAMILY, bytes(key), 1);
    var order = new ThreadOrder<String>(world);
    for (var write : writes) order.onCommitted(List.of(key), Fiber.await(write));
    if (result != MAX_CHANGES) world.fail("an increment of " + key + " has overtaken a write, and returns " + result);
  }

  private void change(State next, BiConsumer<byte[], byte @Nullable []> write) {
    for (int left = 1 + world.random.nextInt(MAX_CHANGES); left > 0; left--) {
      int index = world.random.nextInt(settings.keys);
      byte[] value = world.oneIn(5) ? null : new byte[(int) world.between(1, settings.valueBytes)];
      if (value != null) new SplittableRandom(world.random.nextLong()).nextBytes(value);
      next.values[index] = value;
      write.accept(bytes(key(index)), value);
    }
  }

  /**
   * Checks what one snapshot has of these keys, and returns its state.
   *
   * @param floor was known before the snapshot
   */
  State check(Map<String, byte[]> found, State floor) {
    long number = decode(found.get(name));
    if (number < floor.number || !(states.get(number) instanceof State state)) {
      world.fail(name + " has commit " + number
          + (number < floor.number ? ", but has had commit " + floor.number : ", which was refused or was absent"));
      return floor;
    }
    for (int i = 0; i < settings.keys; i++) {
      if (!Arrays.equals(state.values[i], found.get(key(i)))) world.fail(key(i) + " differs from commit " + number);
    }
    if (number > known.number) known = state;
    return state;
  }

  /** Called after the first read of a new process: a commit that it has not found must never appear. */
  void forgetUnknown() {
    states.tailMap(known.number, false).clear();
  }
}
