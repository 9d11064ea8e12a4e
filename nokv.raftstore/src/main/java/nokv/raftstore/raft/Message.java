package nokv.raftstore.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Messages between nodes, and from storage to its own node. They may be lost, duplicated, delayed and reordered. */
public sealed interface Message {
  long from();

  long to();

  /** Returns the sender's term; 0 = the message belongs to no term. */
  long term();

  /** Returns true if the message stays within its node. */
  default boolean isLocal() {
    return from() == to();
  }

  /**
   * Entries of the leader that follow {@code previousIndex}, where the logs must match.
   *
   * @param commit the leader's commit index
   */
  record Append(long from, long to, long term, long previousIndex, long previousTerm, List<LogEntry> entries,
      long commit)
      implements
        Message {}

  /**
   * Response to {@link Append} and {@link InstallSnapshot}.
   *
   * @param index the last index up to which the logs are known to match; if rejected, the {@code previousIndex} of the
   *     request
   * @param hint if rejected, an index at or above the last one at which the logs may match
   * @param hintTerm the term at {@code hint} in the sender's log; 0 = unknown
   */
  record AppendResponse(long from, long to, long term, long index, boolean rejected, long hint, long hintTerm)
      implements
        Message {
    static AppendResponse accepted(long from, long to, long term, long index) {
      return new AppendResponse(from, to, term, index, false, 0, 0);
    }

    /** Returns true for the response to a message of an earlier term, which says nothing about the sender's log. */
    boolean onlyAnnouncesTerm() {
      return !rejected && index == 0;
    }
  }

  /**
   * Announces that the leader is alive.
   *
   * @param commit the commit index, limited to the entries that the receiver is known to have
   * @param round number of the leader's broadcast; the response returns it
   */
  record Heartbeat(long from, long to, long term, long commit, long round) implements Message {
  }

  /** Response to {@link Heartbeat}. */
  record HeartbeatResponse(long from, long to, long term, long round) implements Message {}

  /**
   * Request for a vote.
   *
   * @param pre true for a pre-vote: only asks whether the vote would be granted; {@code term} is the term that the
   *     candidate would start
   * @param transfer true if the leader itself requested this election, so that its lease is ignored
   */
  record VoteRequest(long from, long to, long term, boolean pre, long lastIndex, long lastTerm, boolean transfer)
      implements
        Message {}

  /** Response to {@link VoteRequest}. If granted, it carries the term of the request. */
  record VoteResponse(long from, long to, long term, boolean pre, boolean rejected) implements Message {}

  /** Replaces the receiver's state by a snapshot, because the entries it needs are no longer in the log. */
  record InstallSnapshot(long from, long to, long term, SnapshotMetadata snapshot) implements Message {}

  /**
   * Asks a peer to start an election immediately; the last step of a leadership transfer.
   *
   * @param lastIndex a peer with a later entry ignores the message, because the transfer was aborted; 0 = no limit
   */
  record TimeoutNow(long from, long to, long term, long lastIndex) implements Message {
    /** Creates the message without a limit. */
    public TimeoutNow(long from, long to, long term) {
      this(from, to, term, 0);
    }
  }

  /** A follower's request for a read index from the leader. */
  record ReadIndex(long from, long to, long context) implements Message {
    @Override
    public long term() {
      return 0;
    }
  }

  /** Response to {@link ReadIndex}. */
  record ReadIndexResponse(long from, long to, long term, long context, long index) implements Message {}

  /**
   * Reports that the node's own storage is durable up to an entry, and includes the snapshot if there was one.
   *
   * @param term the node's term when the entries were handed out; if it has changed since, they may have been replaced
   * @param index 0 = no entries
   */
  record Stored(long to, long term, long index, long logTerm, @Nullable SnapshotMetadata snapshot) implements Message {
    @Override
    public long from() {
      return to;
    }
  }

  /** Reports that the application has applied these entries. */
  record Applied(long to, List<LogEntry> entries) implements Message {
    @Override
    public long from() {
      return to;
    }

    @Override
    public long term() {
      return 0;
    }
  }
}
