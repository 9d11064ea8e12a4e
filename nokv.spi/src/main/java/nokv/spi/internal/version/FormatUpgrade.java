package nokv.spi.internal.version;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.spi.UnfinishedMark;
import nokv.spi.standby.StandbyRecord;
import nokv.spi.standby.StandbyStore;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;

/** Raises the {@link FormatLevel} of a store, unless a process is known that could not read it. All methods block. */
public final class FormatUpgrade {
  /**
   * What an embedded store offers through {@link KvStore#unwrap}.
   *
   * @param isNew true if nothing was written before the store was opened
   */
  public record Origin(boolean isNew) {}

  /**
   * What a cluster offers through {@link KvStore#unwrap}.
   *
   * @param levels asks each store for the newest level of its release; 0 = it does not answer
   */
  public record Stores(Supplier<Map<Long, Integer>> levels) {}

  private FormatUpgrade() {}

  /** Gives a new store the newest level, and returns the level of any store. Call it before the first write. */
  public static int begin(KvStore store) {
    byte[] stored = store.get(ColumnFamily.STANDBY, FormatLevel.key());
    if (stored != null) return FormatLevel.decode(stored);
    if (store.unwrap(Origin.class).map(Origin::isNew).orElseGet(() -> isEmpty(store))
        && storeLevels(store).values().stream().allMatch(level -> level == 0 || level >= FormatLevel.NEWEST)
        && olderStandbys(store).isEmpty()) {
      store.putIfAbsent(ColumnFamily.STANDBY, FormatLevel.key(), FormatLevel.atLeast(FormatLevel.NEWEST, null));
    }
    // Another gateway may have been first.
    return FormatLevel.read(store);
  }

  /** The first gateway of any release leaves a record for good, so a cluster that was emptied does not pass. */
  private static boolean isEmpty(KvStore store) {
    try (Snapshot now = store.snapshot()) {
      if (!Stages.await(firstEntry(now, ColumnFamily.REDIS_SYSTEM.id())).isEmpty()) return false;
      if (UnfinishedMark.ofCluster(now) != null) return false;
      var scans = IntStream.range(0, 256)
          .filter(id -> !Limits.isInternal(id) && id != ColumnFamily.FEED.id() && id != ColumnFamily.STANDBY.id())
          .mapToObj(id -> firstEntry(now, id)).toList();
      return scans.stream().allMatch(scan -> Stages.await(scan).isEmpty());
    }
  }

  private static CompletionStage<List<Entry>> firstEntry(Snapshot state, int family) {
    return state.scanAsync(new ColumnFamily(family, ""), KeyRange.ALL, Direction.FORWARD, 1);
  }

  /**
   * Raises the level to the newest, and returns the previous one.
   *
   * @throws InvalidArgumentException if the store is a standby, or a process may run an older release
   */
  public static int raise(KvStore served) {
    KvStore store = served.unwrap(StandbyStore.class).map(StandbyStore::unguarded).orElse(served);
    byte[] stored = store.get(ColumnFamily.STANDBY, FormatLevel.key());
    int level = FormatLevel.decode(stored);
    if (level == FormatLevel.NEWEST) return level;
    if (StandbyRecord.unpromoted(stored) instanceof StandbyRecord standby) {
      throw new InvalidArgumentException("a standby gets its format level from its source; raise that of "
          + standby.source());
    }
    Map<Long, Integer> stores = storeLevels(store);
    var obstacles = new ArrayList<>(olderProcesses(stores, store));
    stores.forEach((id, newest) -> {
      if (newest == 0) obstacles.add("store " + id + " does not answer: start or remove it");
    });
    for (String feed : olderStandbys(store)) {
      obstacles.add("the standby with the feed " + feed + " last ran an older release: upgrade and start it, or run "
          + "nokv-launcher feed drop " + feed);
    }
    if (!obstacles.isEmpty()) {
      throw new InvalidArgumentException("the format level stays " + level + "; " + String.join("; ", obstacles));
    }
    served.transact(transaction -> transaction.put(ColumnFamily.STANDBY, FormatLevel.key(),
        FormatLevel.atLeast(FormatLevel.NEWEST, transaction.get(ColumnFamily.STANDBY, FormatLevel.key()))));
    return level;
  }

  /** Returns a sentence for each running store or gateway that cannot read the newest level. */
  public static List<String> olderProcesses(KvStore store) {
    return olderProcesses(storeLevels(store), store);
  }

  private static List<String> olderProcesses(Map<Long, Integer> stores, KvStore store) {
    var older = new ArrayList<String>();
    stores.forEach((id, newest) -> {
      if (newest != 0 && newest < FormatLevel.NEWEST) older.add("store " + id + " runs an older release: upgrade it");
    });
    GatewayLevels.read(store).forEach((address, newest) -> {
      if (newest < FormatLevel.NEWEST) older.add("gateway " + address + " runs an older release: upgrade it");
    });
    return older;
  }

  private static Map<Long, Integer> storeLevels(KvStore store) {
    return store.unwrap(Stores.class).map(stores -> stores.levels.get()).orElse(Map.of());
  }

  private static List<String> olderStandbys(KvStore store) {
    return StandbyLevels.read(store).entrySet().stream().filter(standby -> standby.getValue() < FormatLevel.NEWEST)
        .map(Map.Entry::getKey).toList();
  }
}
