package nokv.raftstore.raft;

/** What a peer has last reported about taking over the leadership. */
public enum Readiness {
  /** It has reported nothing, so it may not obey {@link Message.TimeoutNow#lastIndex}. */
  UNKNOWN,
  READY,
  DECLINES
}
