package nokv.raftstore.raft;

/**
 * Options of a node. Times are in ticks, whose length the driver defines.
 *
 * @param id this node's id; not 0
 * @param electionTicks time without messages of a leader after which a follower starts an election; a random part of up
 *     to the same length is added
 * @param heartbeatTicks interval of a leader's heartbeats; much shorter than {@code electionTicks}
 * @param preVote true if a candidate first asks whether it would be elected, so that a returning node does not depose a
 *     working leader (thesis 9.6)
 * @param checkQuorum true if a leader steps down when no majority responds for {@code electionTicks}, and nodes grant
 *     no vote within that time of a leader's last message (thesis 6.2, 4.2.3)
 * @param leaseReads true if the leader answers reads without a heartbeat round while its lease is valid; requires
 *     {@code checkQuorum}, and clocks whose speeds differ by less than an eighth
 * @param asyncStorage see {@link Ready}
 * @param stepDownOnRemoval true if a removed or demoted leader becomes a follower immediately, instead of leading until
 *     another is elected
 * @param validateChanges true if proposed configuration changes that the current configuration does not allow become
 *     empty entries
 * @param maxMessageBytes limit for the entries of one append; one entry always fits
 * @param maxApplyBytes limit for entries handed out to be applied and not yet applied
 * @param maxUncommittedBytes limit for uncommitted data in a leader's log; further proposals are refused
 * @param maxInflightMessages limit for appends in flight to one peer
 * @param maxInflightBytes limit for the data of these appends; 0 = unlimited
 */
public record RaftOptions(long id, int electionTicks, int heartbeatTicks, boolean preVote, boolean checkQuorum,
    boolean leaseReads, boolean asyncStorage,
    boolean stepDownOnRemoval, boolean validateChanges, long maxMessageBytes, long maxApplyBytes,
    long maxUncommittedBytes, int maxInflightMessages, long maxInflightBytes) {

  public RaftOptions {
    if (id == 0) throw new IllegalArgumentException("raft node id must not be 0");
    if (heartbeatTicks <= 0 || electionTicks <= heartbeatTicks) {
      throw new IllegalArgumentException(
          "election ticks " + electionTicks + " must be greater than heartbeat ticks " + heartbeatTicks
              + ", and those greater than 0");
    }
    if (leaseReads && !checkQuorum)
      throw new IllegalArgumentException("leaseReads requires checkQuorum, which makes nodes respect the lease");
    if (maxInflightMessages <= 0) throw new IllegalArgumentException("maxInflightMessages must be greater than 0");
  }

  /** Returns the options that a store uses. */
  public static RaftOptions of(long id) {
    return new RaftOptions(id, 10, 2, true, true, true, true, false, true, 1 << 20, 16 << 20, 64 << 20, 256, 16 << 20);
  }

  /**
   * Returns the number of ticks after a heartbeat round in which the confirming majority cannot elect another leader.
   * The margin covers partial ticks at both ends and clock drift.
   */
  public int leaseTicks() {
    return electionTicks - 2 - electionTicks / 8;
  }
}
