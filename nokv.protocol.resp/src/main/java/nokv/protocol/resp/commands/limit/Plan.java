package nokv.protocol.resp.commands.limit;

/** Where a request runs, and which other writers wait for it. The {@code Planner} chooses. */
public enum Plan {
  /** In a shared batch on an event loop: it waits for nothing, and works on few elements. */
  LOOP,
  /** In a batch on a task: it does not wait for the disk of this process, and works on more elements. */
  BATCH,
  /** On a task without limits. The writers of its keys wait, also at other gateways. */
  ALONE,
  /** Without limits, while no other writer of this process runs. */
  EXCLUSIVE;

  /** Returns true if the requests of several clients may share a commit. */
  public boolean isShared() {
    return this == LOOP || this == BATCH;
  }

  /** Returns the plan whose limits apply on a task: {@link #BATCH} or {@link #ALONE}. */
  public Plan onTask() {
    return isShared() ? BATCH : ALONE;
  }
}
