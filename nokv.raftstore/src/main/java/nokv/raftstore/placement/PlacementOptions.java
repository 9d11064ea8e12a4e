package nokv.raftstore.placement;

import java.time.Duration;
import java.util.List;
import nokv.api.ConfigException;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.internal.TxnOptions;

/**
 * Options of the placement service. Those of the store that runs it apply.
 *
 * @param report interval between the reports of a store
 * @param lease time for which a client's read timestamp is protected after its report
 * @param maxSnapshotAge age at which a reader no longer holds the safe point back; zero = never
 * @param keepVersions time for which overwritten and deleted versions are kept without a reader
 * @param feedHistory time for which a feed can hold old versions
 * @param interval minimum time between two moves of the safe point
 * @param goneAfter a store that is silent for this long is regarded as lost
 * @param replicas number of peers of each region; 0 for the greatest number that any config file had
 */
public record PlacementOptions(Duration report, Duration lease, Duration maxSnapshotAge, Duration keepVersions,
    Duration feedHistory, Duration interval, Duration goneAfter, int replicas) {
  private static final Duration DEFAULT_LEASE = Duration.ofSeconds(10);

  /** The options that the provider declares. */
  public static final List<Option> DECLARED = List.of(
      Option.of("report_interval", Option.Type.DURATION, "2s",
          "Interval at which a store reports to the placement service and receives the safe point.").within("10ms", ""),
      Option.of("client_lease", Option.Type.DURATION, "10s", "Time for which a client's read timestamp is protected "
          + "after its report; clients report at least three times in that time. Old versions are kept "
          + "at least this long. Longer: clients can be disconnected for longer without losing their snapshots. Use "
          + "one value in all processes.").within("10ms", ""),
      Option.of("safe_point_interval", Option.Type.DURATION, "1m", "Interval at which the safe point moves, below "
          + "which compaction drops old versions. Shorter: versions are dropped sooner, but every region is searched "
          + "for locks each time. While a store's disk is full, the interval is at most half of client_lease.")
          .within("10ms", ""),
      Option.of("store_gone_after", Option.Type.DURATION, "30m", "Time without a report after which a store is "
          + "regarded as lost and its regions get new peers on other stores. Shorter: better protection from the "
          + "next loss. Longer: no data are copied for a store that is only being repaired."),
      Option
          .of("replicas", Option.Type.INTEGER, "0", "Number of peers of each region; 0 = the greatest number that any "
              + "region of a config file has had. Set it to lower that number. Use one value on all stores.")
          .within("0", ""));

  /** Returns the lease on which a client relies. While the option is being changed, placement may have another. */
  public Duration assumedLease() {
    return lease.compareTo(DEFAULT_LEASE) < 0 ? lease : DEFAULT_LEASE;
  }

  /** Returns the shorter interval of reports and decisions while regions are being changed. */
  Duration earlyReport() {
    return Duration.ofNanos(report.toNanos() / 20);
  }

  /**
   * Reads and validates the options of a config block.
   *
   * @param where the config block, for error messages
   */
  public static PlacementOptions of(String where, Options options, TxnOptions txn) {
    var checked = new PlacementOptions(options.duration("report_interval"), options.duration("client_lease"),
        txn.maxSnapshotAge(), txn.keepVersions(), txn.feedHistory(), options.duration("safe_point_interval"),
        options.duration("store_gone_after"), (int) Math.min(options.integer("replicas"), Integer.MAX_VALUE));
    if (checked.goneAfter.compareTo(checked.report.multipliedBy(5)) < 0) {
      throw new ConfigException(where + ".store_gone_after is " + checked.goneAfter
          + ", expected at least five times report_interval (" + checked.report + ")");
    }
    if (!checked.maxSnapshotAge.isZero() && checked.maxSnapshotAge.compareTo(checked.lease.multipliedBy(2)) < 0) {
      throw new ConfigException(where + ".client_lease is " + checked.lease
          + ", expected at most half of txn.max_snapshot_age (" + checked.maxSnapshotAge + ")");
    }
    return checked;
  }
}
