package nokv.spi.internal;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;

/**
 * The limits of transactions and of their history. The replicators {@code local} and {@code raft} both read them, so a
 * config keeps its meaning when a store becomes a cluster.
 *
 * @param maxTransactionBytes maximum size of a transaction's writes
 * @param maxSnapshotAge age at which a reader no longer keeps old versions; zero = never
 * @param keepVersions time for which overwritten and deleted versions are kept without a reader
 * @param feedHistory time for which a feed can hold old versions
 * @param feedHistoryBytes bytes that may be written after the position of a feed
 */
public record TxnOptions(long maxTransactionBytes, Duration maxSnapshotAge, Duration keepVersions,
    Duration feedHistory, long feedHistoryBytes) {
  /** The block of the config file. */
  public static final String BLOCK = "txn";
  /** The options of the block. */
  public static final List<Option> DECLARED = List.of(
      Option.of("max_transaction_size", Option.Type.SIZE, "64MiB",
          "Maximum bytes for the writes of one transaction, including the keys it has read if it is serializable, or "
              + "for a batch of several writes. They are held in memory until commit.")
          .within("1KiB", ""),
      Option.of("max_snapshot_age", Option.Type.DURATION, "24h",
          "Age at which an open snapshot or transaction is ended, since it keeps old versions from being dropped. "
              + "0s = never. In a cluster otherwise at least twice `raft.client_lease`, and one value on all stores."),
      Option.of("keep_versions", Option.Type.DURATION, "0s",
          "How long overwritten and deleted versions are kept, so that incremental backups find what has changed and "
              + "earlier states can be read. Set it longer than the time between two backups, such as 25h for daily "
              + "ones. Longer takes more space. Versions dropped under a shorter setting do not come back. In a "
              + "cluster, use one value on all stores."),
      Option.of("feed_history", Option.Type.DURATION, "72h",
          "How long a feed may go without an acknowledgement. Then it ends, so that the versions it holds can be "
              + "dropped. Set it longer than the longest time for which its reader may be away. In a cluster, use one "
              + "value on all stores."),
      Option.of("feed_history_size", Option.Type.SIZE, "10GiB",
          "How much may be written to a store after the position of a feed. Beyond that on any store, the feed ends.")
          .within("1MiB", ""));

  /**
   * Reads and validates the block of a config.
   *
   * @throws nokv.api.ConfigException if an option is unknown or has an invalid value
   */
  public static TxnOptions of(NodeConfig config) {
    return of(Options.parse(config.source() + ": " + BLOCK, DECLARED, config.blocks().getOrDefault(BLOCK, Map.of())));
  }

  /** Takes options that were parsed with {@link #DECLARED}. */
  public static TxnOptions of(Options options) {
    return new TxnOptions(options.size("max_transaction_size"), options.duration("max_snapshot_age"),
        options.duration("keep_versions"), options.duration("feed_history"), options.size("feed_history_size"));
  }
}
