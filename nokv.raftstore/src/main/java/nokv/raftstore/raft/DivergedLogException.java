package nokv.raftstore.raft;

/** The stored log of a peer contradicts what its group has committed. A restart does not repair it. */
public final class DivergedLogException extends IllegalStateException {
  private static final long serialVersionUID = 1L;

  DivergedLogException(String message) {
    super(message);
  }
}
