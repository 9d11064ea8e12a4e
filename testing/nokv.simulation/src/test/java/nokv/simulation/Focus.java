package nokv.simulation;

import java.util.List;
import nokv.simulation.Client.Operation;
import nokv.simulation.Operator.Change;

/**
 * A mechanism on which a seed concentrates. Its states need several rare events in a row, which independent draws
 * almost never combine. The lists are added to those that the seed has drawn.
 */
enum Focus {
  NONE(List.of(), List.of(), List.of(), List.of()),
  /** Stores fall behind a short log. */
  SNAPSHOTS(List.of(Fault.ISOLATION_FROM_STORES, Fault.ISOLATION_FROM_STORES, Fault.KILL, Fault.HELD_APPENDS),
      List.of(Operation.PUT, Operation.PIPELINE), List.of(),
      List.of(Probe.LEADER_ELECTED, Probe.SNAPSHOT_SENT, Probe.SNAPSHOT_INSTALLING)),
  /** Stores miss splits, merges and moves. */
  REGIONS(List.of(Fault.ISOLATION, Fault.KILL, Fault.POWER_CUT), List.of(),
      List.of(Change.SPLIT, Change.SPLIT, Change.MERGE, Change.MERGE, Change.MERGE, Change.MOVE_PEER),
      List.of(Probe.REGION_SPLIT, Probe.MERGE_BEGINS, Probe.MERGE_STEP, Probe.PEERS_CHANGED)),
  /** Transactions over several regions outlast their locks, and then go on. */
  LOCKS(List.of(), List.of(Operation.TRANSACTION, Operation.BATCH, Operation.READ_TOGETHER), List.of(), List.of()),
  /** The server of timestamps loses its lease without noticing. */
  TIMESTAMPS(List.of(Fault.PAUSE, Fault.PAUSE, Fault.STALLED_THREADS, Fault.STALLED_DISK),
      List.of(Operation.TIMESTAMP), List.of(),
      List.of(Probe.TIMESTAMP_LEASE_BEGINS, Probe.TIMESTAMP_CONFIRMED));

  final List<Fault> faults;
  final List<Operation> operations;
  final List<Change> changes;
  /** The faults of this focus aim at these, again and again. */
  final List<Probe> targets;

  Focus(List<Fault> faults, List<Operation> operations, List<Change> changes, List<Probe> targets) {
    this.faults = faults;
    this.operations = operations;
    this.changes = changes;
    this.targets = targets;
  }
}
