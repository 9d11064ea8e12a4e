package nokv.raftstore.store.peer;

/** The injected defects that change a lease, which only this package can do. */
public final class LeaseDefects {
  private LeaseDefects() {}

  public static void neverWithdrawn(Lease lease, long end) {
    if (end != Lease.NONE) lease.setEnd(end);
  }
}
