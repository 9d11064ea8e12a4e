package nokv.tso;

/**
 * Adapts the length of the lease to the duration of renewals. Only the server's chain uses it.
 *
 * <p>The ceiling must be so far ahead that the next one is stored before the time reaches it. But a takeover starts at
 * the ceiling, so entries would expire early unless it waits as long. After two slow renewals in a row, the holder
 * therefore doubles its lease, up to three times, and halves it again when renewals are quick.
 *
 * <p>Invariant: a renewal at most halves the lease, which stays between the configured one and its last doubling.
 */
final class LeaseLength {
  static final int RENEWALS_PER_LEASE = 3;
  /** How often a lease is doubled at most. By default, a takeover then still ends within the timeout of a caller. */
  static final int MAX_DOUBLINGS = 3;

  private final long leaseNanos;
  private int wantedDoublings;
  /** The duration of the last renewal. */
  private long lastRenewalNanos;

  LeaseLength(long leaseNanos) {
    this.leaseNanos = leaseNanos;
  }

  /** Returns the doublings that the next renewal should have. */
  int wantedDoublings() {
    return wantedDoublings;
  }

  /**
   * Chooses the next lease, which must last for two renewals. A single stall, or one quick write, changes nothing.
   *
   * @param present the doublings of the lease that a renewal has just begun
   */
  void adapt(int present, long renewalNanos) {
    long shorter = Math.min(renewalNanos, lastRenewalNanos);
    long longer = Math.max(renewalNanos, lastRenewalNanos);
    lastRenewalNanos = renewalNanos;
    if (doublingsFor(shorter) > present) wantedDoublings = doublingsFor(longer);
    // A shorter lease is renewed more often, so each renewal may also wait for the sync before its own.
    else wantedDoublings = doublingsFor(2 * longer) < present ? present - 1 : present;
    assert wantedDoublings >= Math.max(0, present - 1) && wantedDoublings <= MAX_DOUBLINGS
        : "a lease is at most halved, and stays within its bounds";
  }

  private int doublingsFor(long renewalNanos) {
    int doublings = 0;
    while (doublings < MAX_DOUBLINGS && Lease.withoutMargin(leaseNanos << doublings) / 2 < renewalNanos) doublings++;
    return doublings;
  }

  /**
   * Returns the time until the next renewal. A ceiling cannot fall, so a lease is halved only after more than half of
   * it has passed.
   */
  long renewalIntervalNanos(int present) {
    long lease = leaseNanos << present;
    return wantedDoublings < present ? lease / 2 + Lease.margin(lease) : lease / RENEWALS_PER_LEASE;
  }
}
