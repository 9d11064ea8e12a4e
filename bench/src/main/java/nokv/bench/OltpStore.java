package nokv.bench;

import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.Codec;
import nokv.api.KeyRange;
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

    /** Adds to a number without reading it, and so without a conflict with other additions. */
    void add(Tuple key, long amount);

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

}
