package nokv.raftstore.raft;

import org.jspecify.annotations.Nullable;

/** The leader's {@link Progress} for each member, including itself, ordered by id. */
final class ProgressTracker {
  private final int maxInflight;
  private final long maxInflightBytes;
  private Progress[] all = new Progress[0];

  ProgressTracker(int maxInflight, long maxInflightBytes) {
    this.maxInflight = maxInflight;
    this.maxInflightBytes = maxInflightBytes;
  }

  /**
   * Adapts to a new configuration. Remaining members keep their progress.
   *
   * @param next index from which new members are probed
   * @param active true if new members are initially considered active
   */
  void updateConfiguration(Configuration configuration, long next, boolean active) {
    all = configuration.members().stream().mapToObj(id -> {
      var known = find(id);
      if (known != null) return known;
      var progress = new Progress(id, next, new Inflights(maxInflight, maxInflightBytes));
      progress.recentlyActive(active);
      return progress;
    }).toArray(Progress[]::new);
  }

  /** Returns the progress of all members. The array must not be changed. */
  Progress[] all() {
    return all;
  }

  @Nullable
  Progress find(long id) {
    for (var progress : all) if (progress.id == id) return progress;
    return null;
  }

  /** Returns the index up to which a peer's log is known to match; 0 if the peer is not a member. */
  long match(long id) {
    var progress = find(id);
    return progress == null ? 0 : progress.match();
  }

  /** Returns the last heartbeat round that a peer has answered; 0 = none. */
  long round(long id) {
    var progress = find(id);
    return progress == null ? 0 : progress.answeredRound();
  }

  /** Returns the last tick of the lease that a peer has granted; 0 = none. */
  long leaseEnd(long id) {
    var progress = find(id);
    return progress == null ? 0 : progress.leaseEnd();
  }
}
