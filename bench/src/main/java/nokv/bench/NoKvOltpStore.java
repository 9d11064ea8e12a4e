package nokv.bench;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import nokv.api.Codec;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Tuple;
import org.jspecify.annotations.Nullable;

/** The tables as named maps. */
final class NoKvOltpStore implements OltpStore {
  private final KvStore store;
  private final Map<String, NamedMap<Tuple, ?>> maps = new ConcurrentHashMap<>();

  NoKvOltpStore(KvStore store) {
    this.store = store;
  }

  @SuppressWarnings("unchecked") // a name has one relation
  private <V> NamedMap<Tuple, V> map(Relation<V> relation) {
    return (NamedMap<Tuple, V>) maps.computeIfAbsent(relation.name(),
        name -> store.map("oltp." + name, Codec.TUPLE, relation.values()));
  }

  @Override
  public <V> void load(Relation<V> relation, List<Map.Entry<Tuple, V>> rows) {
    map(relation).load(rows);
  }

  @Override
  public void transact(Consumer<Session> work) {
    store.transact(transaction -> work.accept(new Session() {
      @Override
      public <V> Rows<V> rows(Relation<V> relation) {
        return new MapRows<>(map(relation).in(transaction));
      }
    }));
  }

  private record MapRows<V>(NamedMap<Tuple, V> map) implements Rows<V> {
    @Override
    public V get(Tuple key) {
      return Objects.requireNonNull(map.get(key));
    }

    @Override
    public List<@Nullable V> multiGet(List<Tuple> keys) {
      return map.multiGet(keys);
    }

    @Override
    public void put(Tuple key, V value) {
      map.put(key, value);
    }

    @Override
    public void add(Tuple key, long amount) {
      map.add(key, amount);
    }

    @Override
    public void delete(Tuple key) {
      map.delete(key);
    }

    @Override
    public List<Map.Entry<Tuple, V>> list(KeyRange range) {
      return map.stream(range, Direction.FORWARD).toList();
    }

    @Override
    public @Nullable Tuple firstKey(Tuple from, Tuple to) {
      Map.Entry<Tuple, V> first = map.asMap().subMap(from, to).firstEntry();
      return first == null ? null : first.getKey();
    }

    @Override
    public V last(KeyRange range) {
      return map.stream(range, Direction.REVERSE).findFirst().orElseThrow().getValue();
    }
  }
}
