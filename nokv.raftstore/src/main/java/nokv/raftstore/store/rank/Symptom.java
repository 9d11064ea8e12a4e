package nokv.raftstore.store.rank;

/** A finding that lowers the rank of a store. The worst come first. Times are election timeouts. */
public enum Symptom {
  FULL(Rank.CANNOT_WRITE, 0, 25, "its disk is full"),
  HANGING(Rank.CANNOT_WRITE, 0, 25, "its disk hangs"),
  FULL_WITHOUT_MAJORITY(Rank.CANNOT_WRITE, 5, 25, "its disk is full, and it hears no majority with space"),
  NEARLY_FULL(Rank.SLOW, 5, 25, "its disk is nearly full"),
  SLOW_LOG(Rank.SLOW, 5, 25, "each sync of its log takes an election timeout or longer"),
  SLOW_FILE(Rank.SLOW, 5, 25, "a sync or a read of a file takes seconds"),
  SLOW_APPLYING(Rank.SLOW, 5, 25, "its engine takes seconds to apply committed entries"),
  // Only a leader can detect these two. After it has handed over, it cannot see them end, so they are kept longer.
  NO_COMMITS(Rank.SLOW, 0, 500, "its followers do not store the entries that it sends"),
  SLOW_READS(Rank.SLOW, 0, 500, "its disk reads much more slowly than the others");

  final Rank rank;
  /** How long it must last before the store hands its leaders over. */
  final int delayElections;
  /** How long it must be absent before the store is sound again. */
  final int recoveryElections;
  final String text;

  Symptom(Rank rank, int delayElections, int recoveryElections, String text) {
    this.rank = rank;
    this.delayElections = delayElections;
    this.recoveryElections = recoveryElections;
    this.text = text;
  }
}
