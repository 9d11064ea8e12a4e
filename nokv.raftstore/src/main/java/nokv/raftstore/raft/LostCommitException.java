package nokv.raftstore.raft;

/** The leader lacks an entry that this node knows to be committed, so a majority has lost it. */
public final class LostCommitException extends IllegalStateException {
  private static final long serialVersionUID = 1L;

  LostCommitException(String message) {
    super(message);
  }
}
