package nokv.simulation;

import java.util.List;
import nokv.simulation.Client.Operation;
import nokv.simulation.Operator.Change;
import org.jspecify.annotations.Nullable;

/**
 * The mechanism on which a seed concentrates. Its states need several rare events in a row, which independent draws
 * almost never combine. Its operations and changes are added to those that the seed has drawn, and it gets only few of
 * the expensive checks that concern other mechanisms.
 */
enum Focus {
  NONE(List.of(), null, List.of(), List.of()),
  /** Leaders fall behind a short log. */
  SNAPSHOTS(List.of(Fault.ISOLATION_UNDER_LOAD, Fault.ISOLATION_UNDER_LOAD, Fault.KILL), Probe.LEADER_ELECTED,
      List.of(Operation.PUT, Operation.PIPELINE), List.of()),
  /** Stores miss splits, merges and moves. */
  REGIONS(List.of(Fault.ISOLATION, Fault.KILL, Fault.POWER_CUT), Probe.REGION_SPLIT, List.of(),
      List.of(Change.SPLIT, Change.SPLIT, Change.MERGE, Change.MERGE, Change.MERGE, Change.MOVE_PEER)),
  /** Transactions over several regions outlast their locks, and then go on. */
  LOCKS(List.of(), null, List.of(Operation.TRANSACTION, Operation.BATCH, Operation.READ_TOGETHER), List.of()),
  /** Readers and writers keep meeting on a few keys, whose leaders keep changing. */
  CONTENTION(List.of(), null,
      List.of(Operation.TRANSACTION, Operation.SERIALIZABLE_TRANSACTION, Operation.SNAPSHOT, Operation.READ_TOGETHER),
      List.of(Change.TRANSFER)),
  /** The server of timestamps loses its lease without noticing. */
  TIMESTAMPS(List.of(Fault.PAUSE, Fault.PAUSE, Fault.STALLED_THREADS, Fault.STALLED_DISK), Probe.TIMESTAMP_TAKEOVER,
      List.of(Operation.TIMESTAMP), List.of()),
  /** Clients go on deleting while no majority has space. */
  SPACE(List.of(Fault.FULL_DISKS_OF_ALL), null, List.of(Operation.DELETE, Operation.DELETE, Operation.PUT), List.of()),
  /** After a short load, one store after the other stays ill. */
  LIVENESS,
  /** Three stores and a gateway have Redis fronts. */
  REDIS,
  /** A single node follows the cluster. */
  STANDBY,
  /** A single node runs instead of a cluster. */
  NODE,
  NODE_WITH_REDIS;

  /** Consecutive seeds take turns, so that even a short run has each focus. The cheaper ones have more turns. */
  private static final List<Focus> TURNS = List.of(
      REDIS, CONTENTION, NONE, NODE, LIVENESS, NODE, REGIONS, NODE, LOCKS, NODE,
      SNAPSHOTS, CONTENTION, TIMESTAMPS, NODE_WITH_REDIS, LIVENESS, NODE, REGIONS, NODE, LOCKS, NODE,
      STANDBY, CONTENTION, NONE, NODE_WITH_REDIS, LIVENESS, NODE, SNAPSHOTS, NODE, LOCKS, NODE, LIVENESS, NODE,
      SPACE);

  /** One of these after the other strikes the machine that has last reached the target. */
  final List<Fault> faults;
  final @Nullable Probe target;
  final List<Operation> operations;
  final List<Change> changes;

  Focus() {
    this(List.of(), null, List.of(), List.of());
  }

  Focus(List<Fault> faults, @Nullable Probe target, List<Operation> operations, List<Change> changes) {
    this.faults = faults;
    this.target = target;
    this.operations = operations;
    this.changes = changes;
  }

  static Focus of(long seed) {
    return TURNS.get((int) (seed % TURNS.size()));
  }

  boolean isOnNode() {
    return this == NODE || this == NODE_WITH_REDIS;
  }

  boolean hasRedis() {
    return this == REDIS || this == NODE_WITH_REDIS;
  }

  /** Returns the usual number of {@link Trials} in a history. */
  int trials() {
    return this == NONE || this == SNAPSHOTS || this == REGIONS ? 45 : 6;
  }

  /** Returns how often {@link Liveness} makes a store ill. */
  int illnesses() {
    return switch (this) {
      case LIVENESS -> 12;
      case NONE, REGIONS, TIMESTAMPS -> 1;
      default -> 0;
    };
  }
}
