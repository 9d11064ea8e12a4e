package nokv.runtime.fetch;

import nokv.api.Snapshot;

/** A store whose snapshots need not wait until its oracle has stored their timestamps. */
public interface PromptSnapshots {
  /**
   * Takes a snapshot without waiting for the disk. Its timestamp must not outlive the process: after a crash, a commit
   * may get a lower one.
   */
  Snapshot promptSnapshot();
}
