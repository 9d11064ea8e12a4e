package nokv.bench;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import nokv.api.Codec;
import nokv.api.KeyRange;
import nokv.api.NoKVException;
import nokv.api.Tuple;
import org.jspecify.annotations.Nullable;

/** What the {@link OltpWorkload} needs of a store: tables with tuples as keys, under snapshot isolation. */
interface OltpStore {
  /** A table and the format of its values. */
  record Relation<V>(String name, Codec<V> values) {
    Rows<V> in(Session session) {
      return session.rows(this);
    }
  }

  /** One attempt of a transaction. */
  interface Session {
    <V> Rows<V> rows(Relation<V> relation);
  }

  /** A table within a transaction. */
  interface Rows<V> {
    /** Reads a row that exists. */
    V get(Tuple key);

    List<@Nullable V> multiGet(List<Tuple> keys);

    void put(Tuple key, V value);

    void delete(Tuple key);

    List<Map.Entry<Tuple, V>> list(KeyRange range);

    /** Returns the first key from {@code from} and below {@code to}; null = there is none. */
    @Nullable
    Tuple firstKey(Tuple from, Tuple to);

    /** Returns the last value of a range that is not empty. */
    V last(KeyRange range);
  }

  <V> void load(Relation<V> relation, List<Map.Entry<Tuple, V>> rows);

  /** Runs and commits a transaction, and repeats it after conflicts. */
  void transact(Consumer<Session> work);

  /** A common retry loop: 100 attempts, from the fourth after a random pause of up to 2, 4, … 64 ms. */
  static void withRandomPauses(Runnable attempt) {
    for (int number = 1;; number++) {
      try {
        attempt.run();
        return;
      } catch (NoKVException e) {
        if (!e.retryable() || number == 100) throw e;
      }
      if (number <= 3) continue;
      LockSupport.parkNanos(ThreadLocalRandom.current().nextInt((1 << Math.min(number - 3, 6)) + 1) * 1_000_000L);
    }
  }
}
