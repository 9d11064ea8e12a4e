package nokv.raftstore.store.loop;

import java.time.Duration;
import java.util.List;
import nokv.api.ConfigException;
import nokv.raftstore.raft.RaftOptions;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.internal.TxnOptions;

/**
 * The validated options of a store.
 *
 * @param tick duration of a tick of the raft groups
 * @param electionTicks ticks without a message from the leader after which a peer starts an election
 * @param heartbeatTicks ticks between a leader's heartbeats
 * @param entryBytes maximum bytes of proposals in one raft entry
 * @param cacheBytes bytes of raft entries kept in memory
 * @param keepBytes bytes of a region's log kept for slow peers
 * @param pinnedBytes bytes of the log that may be kept for raft alone
 * @param mailboxBytes maximum bytes of events waiting for the store loop
 * @param feedHistoryBytes bytes that may be applied after the position of a feed
 * @param together the option raft.leaders; {@code LeaderPolicy} says what the store does
 * @param leaseReads true if leaders read without asking a majority while they have a lease
 */
public record StoreOptions(Duration tick, int electionTicks, int heartbeatTicks, long entryBytes, long cacheBytes,
    long keepBytes, long pinnedBytes, long mailboxBytes, long feedHistoryBytes, boolean together,
    boolean leaseReads) {
  /** The options that the provider declares. */
  public static final List<Option> DECLARED = List.of(
      Option.oneOf("leaders", "spread", "`spread`: all stores lead regions, for data that outgrow one machine. "
          + "`together`: one store, the primary, leads all regions and issues the timestamps, which is faster if the "
          + "data fit one machine. Use one value on all stores; a change takes effect with the last restart. "
          + "The commands `leaders spread` and `leaders together` need no restart, and override this option from "
          + "then on.", "spread",
          "together"),
      Option.oneOf("reads", "lease", "`lease`: a leader reads, and a timestamp server answers, without asking others "
          + "while its lease lasts. `majority`: both ask a majority first, which costs a round trip but relies on no "
          + "clock. Set it in all processes if a machine can be frozen together with its clocks.", "lease", "majority"),
      Option.of("tick", Option.Type.DURATION, "50ms",
          "The raft groups' unit of time. Longer: fewer elections on slow or distant hosts, but a longer pause when a "
              + "leader is lost. Use one value on all stores; it can be changed store by store.")
          .within("1ms", ""),
      Option.of("election_ticks", Option.Type.INTEGER, "12", "Ticks without a message from the leader after which a "
          + "peer starts an election. A random number of up to as many ticks is added.").within("3", "10000"),
      Option.of("heartbeat_ticks", Option.Type.INTEGER, "3", "Ticks between a leader's heartbeats.").within("1",
          "3333"),
      Option.of("entry_size", Option.Type.SIZE, "1MiB",
          "Maximum size of the commands that are combined into one entry of a region's log."),
      Option.of("entry_cache_size", Option.Type.SIZE, "16MiB", "Size of the cache for log entries of all regions. It "
          + "serves peers that lag slightly; older entries are read from disk."),
      Option.of("log_keep", Option.Type.SIZE, "32MiB",
          "Size of a region's log that is kept for slow peers, or eight times as much while their store is running. "
              + "A peer that lags further receives a snapshot. With "
              + "`leaders = together`, up to a quarter of the store's data is kept while another store is away."),
      Option.of("log_limit", Option.Type.SIZE, "512MiB", "Size of the store's log that may be kept only for raft. "
          + "Above it, the oldest entries are dropped; a store that was away for longer receives snapshots. It "
          + "grows like `log_keep`."),
      Option.of("mailbox_size", Option.Type.SIZE, "8MiB",
          "Maximum size of pending messages and commands. Above it, messages are dropped, which raft tolerates, and "
              + "commands are refused as busy. Those above 256 KiB are counted apart."));

  /**
   * Reads and validates the options of a config block.
   *
   * @param where the config block, for error messages
   */
  public static StoreOptions of(String where, Options options, TxnOptions txn) {
    Duration tick = options.duration("tick");
    if (tick.toDays() > 0) {
      throw new ConfigException(where + ".tick is " + tick.toHours() + "h, expected less than a day: the first "
          + "election would take weeks");
    }
    long election = options.integer("election_ticks");
    long heartbeat = options.integer("heartbeat_ticks");
    if (election < heartbeat * 3) {
      throw new ConfigException(where + ".election_ticks is " + election
          + ", expected at least three times heartbeat_ticks (" + heartbeat + ")");
    }
    return new StoreOptions(tick, (int) election, (int) heartbeat, options.size("entry_size"),
        options.size("entry_cache_size"), options.size("log_keep"), options.size("log_limit"),
        options.size("mailbox_size"), txn.feedHistoryBytes(), options.text("leaders").equals("together"),
        options.text("reads").equals("lease"));
  }

  public RaftOptions raft(long peer) {
    return new RaftOptions(peer, electionTicks, heartbeatTicks, true, true, true, true, false, true, 1 << 20, 16 << 20,
        64 << 20, 256, 16 << 20);
  }
}
