package nokv.raftstore.store;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.TxnStatus;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.RaftNode;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.LeaseDefects;
import nokv.raftstore.store.peer.RegionAccess;
import nokv.raftstore.store.region.RegionState;
import nokv.runtime.lease.LeaseClock;
import nokv.spi.EngineBatch;

/**
 * Faulty replacements for calls in the product, inserted by {@link DefectInjector}. The receiver of the original call
 * is the first argument. If a method takes one more argument than the call has, the last one is the caller. Types that
 * are not accessible here are passed as {@code Object}.
 */
public final class InjectedDefects {
  private InjectedDefects() {}

  /** Sends a vote before it is stored. */
  public static boolean voteAtOnce(List<Object> later, Object message, Object outbox) {
    return (message instanceof Message.VoteResponse vote && !vote.isLocal() ? messages(outbox) : later).add(message);
  }

  /** Acknowledges entries before they are stored. */
  public static boolean acknowledgeAtOnce(List<Object> later, Object message, Object outbox) {
    return (message instanceof Message.AppendResponse answer && !answer.isLocal() ? messages(outbox) : later)
        .add(message);
  }

  @SuppressWarnings("unchecked")
  private static List<Object> messages(Object outbox) {
    try {
      var field = outbox.getClass().getDeclaredField("messages");
      field.setAccessible(true);
      return (List<Object>) field.get(outbox);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Accepts a peer regardless of the directory that contained its data. */
  public static boolean anyDirectory(StoreIdentity identity, Peer peer) {
    return true;
  }

  /** Makes the lease practically unlimited. */
  public static void forEver(Object progress, long from, int ticks) {
    set(progress, "leaseEnd", (long) Integer.MAX_VALUE);
  }

  private static void set(Object owner, String name, Object value) {
    try {
      var field = owner.getClass().getDeclaredField(name);
      field.setAccessible(true);
      field.set(owner, value);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Takes the leader's own lease, whatever the follower grants. */
  public static void notLimited(RaftNode node, long peer, int ticks) {}

  /** Forgets the lease that the store granted before its restart. */
  public static byte[] noRecord(Object engine, String name) {
    return null;
  }

  /** Leaves the leaps of the wall clock out. */
  public static long monotonic(LeaseClock clock) {
    return clock.nanos() - clock.leapNanos();
  }

  public static boolean never(Object any) {
    return false;
  }

  public static long zero(Object any) {
    return 0;
  }

  public static void nothing(Object any) {}

  public static void neverWithdrawn(Lease lease, long end) {
    LeaseDefects.neverWithdrawn(lease, end);
  }

  public static boolean leadsForEver(RegionAccess regions, Object region, long term) {
    return true;
  }

  /** Lets no time pass for a leader while it sleeps. */
  public static void notSkipped(Object leader, int ticks) {}

  /** Believes every peer that claims to lead. */
  public static boolean anyLeader(Object answers, Object leader) {
    return true;
  }

  /** Confirms all pending reads with a single heartbeat response. */
  public static void byAnyAnswer(Object reads, long round, Object answer) {
    try {
      Method confirmed = Arrays.stream(reads.getClass().getDeclaredMethods())
          .filter(each -> each.getName().equals("confirmed")).findFirst().orElseThrow();
      confirmed.setAccessible(true);
      confirmed.invoke(reads, Long.MAX_VALUE, answer);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Treats entries and nodes as if they were all of one term. */
  public static long sameTerm(RaftNode node) {
    return 1;
  }

  public static long sameTermOfEntry(Object log, long index) {
    return 1;
  }

  /** Stores an applied index that is one too high. */
  public static void ahead(RegionState state, EngineBatch batch, byte[] descriptor) {
    state.withApplied(state.appliedIndex() + 1, state.appliedTerm()).addTo(batch, descriptor);
  }

  /** Treats all epochs as equal. */
  public static long sameEpoch(Epoch epoch) {
    return 0;
  }

  public static long sameEpochOfCommand(Object command) {
    return 0;
  }

  /** Ignores the timestamp from the oracle. */
  public static void notRaised(Object timestamps, long timestamp) {}

  /** Leaves no record of a rollback. */
  public static void noOutcome(List<?> writes, Object key, long start, Object outcome) {}

  /** Treats an expired lock as rolled back. */
  public static TxnStatus.State expired(TxnStatus status) {
    return status.getState() == TxnStatus.State.COMMITTED ? TxnStatus.State.ROLLED_BACK : status.getState();
  }
}
