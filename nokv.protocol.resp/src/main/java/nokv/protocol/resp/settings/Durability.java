package nokv.protocol.resp.settings;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import nokv.api.KvStore;
import nokv.spi.NodeConfig;
import nokv.spi.StorageEngine;

/**
 * What an acknowledged write survives, in Redis's terms. The store's log takes the place of the append-only file.
 *
 * @param appendOnly false if the files are in memory
 * @param appendFsync {@code always}, {@code everysec} or {@code no}: the strongest promise that the store keeps
 * @param syncsWrites false if the engine says that it acknowledges writes before their sync
 */
public record Durability(boolean appendOnly, String appendFsync, boolean syncsWrites) {
  /** Asks the engine of a single node. A cluster syncs each write in its raft log. */
  public static Durability of(NodeConfig config, KvStore store) {
    if (!config.topology().embedded()) return new Durability(true, "always", true);
    Optional<Duration> delay = store.unwrap(StorageEngine.class).flatMap(StorageEngine::maxSyncDelay);
    return new Durability(!isInMemory(config), delay.map(Durability::appendFsync).orElse("no"),
        delay.map(Duration::isZero).orElse(true));
  }

  private static String appendFsync(Duration delay) {
    return delay.isZero() ? "always" : delay.compareTo(Duration.ofSeconds(1)) <= 0 ? "everysec" : "no";
  }

  /** A file system that wraps another names it in its option {@code inner}. */
  private static boolean isInMemory(NodeConfig config) {
    String vfs = config.plugins().vfs();
    for (var seen = new HashSet<String>(); seen.add(vfs);) {
      if (config.blocks().getOrDefault(vfs, Map.of()).get("inner") instanceof String inner) vfs = inner;
    }
    return vfs.equals("mem");
  }

  /** Returns true if the store syncs at least as often as a value of {@code appendfsync} promises. */
  boolean keeps(String promise) {
    List<String> ascending = List.of("no", "everysec", "always");
    return ascending.indexOf(promise) <= ascending.indexOf(appendFsync);
  }

  /** Returns the parameters of CONFIG GET that describe it. */
  Map<String, String> parameters() {
    return Map.of("appendonly", appendOnly ? "yes" : "no", "appendfsync", appendFsync);
  }
}
