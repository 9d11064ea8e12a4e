package nokv.raftstore.store.identity;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/*
 * How a store verifies the identity of other stores
 *
 * A directory gets a random id when it is created. Stores greet each other at start, and each one durably records the
 * directory id of every other store. Raft messages carry the directory id of the sender. A store ignores messages from
 * a directory that is not the recorded one, and messages to a peer whose data were in another directory than its own.
 * Therefore neither the directory of another cluster nor a peer that has lost its disk can take part in a group.
 *
 * An empty directory belongs either to the first start of a cluster, or to a store that has lost its disk, together
 * with votes and entries that other stores rely on. To distinguish the two, the store asks the other stores. A store
 * that answers "you may be the first" records the directory id durably before answering, and gives this answer to no
 * other directory of that store afterwards. The new store starts as a voter only if the stores that have not answered,
 * together with a possible earlier directory of its own, could not form a majority of any of its regions. This is the
 * recovery rule for replicas in Viewstamped Replication Revisited (Liskov and Cowling 2012): an earlier directory had
 * to ask as many stores, so at least one store that answers now would remember it. If one does, the store joins as a
 * new one. Its former peers are dead: the leaders of their regions remove them (see {@code Membership}), and placement
 * assigns new peers, which vote when they have the data.
 *
 * A directory that has gone back to an old copy is as dangerous as an empty one. It finds that out when a leader names
 * an entry that it has acknowledged and lacks, and takes a new id. Its peers are then dead too. They keep their data
 * until their regions have removed them, which notes tell them.
 *
 * The recorded directory of a store changes only on an answer from the store's own address. A second process that was
 * started with the id of a running store therefore cannot displace it.
 */

/**
 * Identity of this store's directory and the recorded identities of other stores. Used by the store loop only, except
 * for the methods marked as thread-safe.
 */
public final class StoreIdentities {
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);
  /** Ticks for which an answer counts as current. */
  private static final int FRESH_TICKS = 20;

  private record OwnChange(StoreIdentity identity, EngineBatch batch, Runnable then) {}

  private final StoreLoop loop;
  private final StorageEngine engine;
  private final long storeId;
  private volatile StoreIdentity own;
  /** The identity after all {@link #ownChanges}. */
  private StoreIdentity submitted;
  /** Changes of this store's identity that are not durable yet: at most one of each kind. */
  private final ArrayDeque<OwnChange> ownChanges = new ArrayDeque<>();
  /** By store id; replaced as a whole. Contains only durable entries. */
  private volatile Map<Long, StoreIdentity> known;
  /** Stores that have to identify themselves, again or for the first time. */
  private final Set<Long> unidentified = new HashSet<>();
  /** By store id: the tick of the last greeting answered. */
  private final Map<Long, Long> lastAnswerTicks = new HashMap<>();

  /**
   * @param stored all identities in the directory, including its own
   */
  public StoreIdentities(StoreLoop loop, StorageEngine engine, StoreIdentity own, Map<Long, StoreIdentity> stored) {
    this.loop = loop;
    this.engine = engine;
    this.own = own;
    submitted = own;
    storeId = own.getStoreId();
    var others = new HashMap<>(stored);
    others.remove(IdentityRecord.OWN);
    known = Map.copyOf(others);
  }

  /** Returns the identity of this store, as far as it is known. Thread-safe. */
  public StoreIdentity own() {
    return own;
  }

  // Messages

  /**
   * Returns true if a message comes from the recorded directory of the sender and is a note or addressed to a peer
   * in this directory. Thread-safe.
   */
  public boolean accepts(RaftMessage message) {
    return known.get(message.getFrom().getStoreId()) instanceof StoreIdentity sender
        && sender.getDirectoryId() == message.getFromDirectory()
        && (message.getMessage().isEmpty() || isHere(own, message.getTo()));
  }

  /** Returns true if the data of a peer are in the directory of {@code identity}. */
  private static boolean isHere(StoreIdentity identity, Peer peer) {
    if (peer.getDirectoryId() != 0) return peer.getDirectoryId() == identity.getDirectoryId();
    return identity.getOrigin() == Origin.FIRST || identity.getOrigin() == Origin.UPGRADED;
  }

  // Peers on other stores

  /** Returns true if the data of a peer seem to be lost with their disk. {@link #isLost} verifies it. */
  public boolean mayBeLost(Peer peer) {
    StoreIdentity identity = known.get(peer.getStoreId());
    if (peer.getStoreId() == storeId || identity == null) return false;
    return identity.getOrigin() != Origin.UNDECIDED && !isHere(identity, peer);
  }

  /**
   * Returns true if the data of a peer are lost, as confirmed by its store within the last {@link #FRESH_TICKS} ticks.
   * Otherwise asks the store; its answer wakes the regions with a peer there, which check again.
   */
  public boolean isLost(Peer peer) {
    if (!mayBeLost(peer)) return false;
    Long last = lastAnswerTicks.get(peer.getStoreId());
    if (last != null && loop.ticks() - last <= FRESH_TICKS) return true;
    unidentified.add(peer.getStoreId());
    return false;
  }

  /** Returns true if a store's directory is the recorded one. Thread-safe. */
  public boolean isRecorded(StoreIdentity identity) {
    StoreIdentity recorded = identity.getStoreId() == storeId ? own : known.get(identity.getStoreId());
    return recorded != null && recorded.getDirectoryId() == identity.getDirectoryId();
  }

  /** Returns true if a directory of another store is recorded. Thread-safe. */
  public boolean hasRecord(long other) {
    return known.containsKey(other);
  }

  /**
   * Adds the current directory id of its store to a new peer. Returns null if that id is not known yet, and asks the
   * store for it.
   */
  public @Nullable Peer withDirectory(Peer peer) {
    if (peer.getStoreId() == storeId) return peer.toBuilder().setDirectoryId(own.getDirectoryId()).build();
    StoreIdentity identity = known.get(peer.getStoreId());
    if (identity != null && identity.getOrigin() != Origin.UNDECIDED) {
      return peer.toBuilder().setDirectoryId(identity.getDirectoryId()).build();
    }
    unidentified.add(peer.getStoreId());
    return null;
  }

  // Answers of other stores, see StoreGreeter

  /** Returns the stores that have to identify themselves. The caller may add and remove stores. */
  public Set<Long> unidentified() {
    return unidentified;
  }

  /** Called when a store has identified itself. */
  public void onIdentified(long other) {
    unidentified.remove(other);
    lastAnswerTicks.put(other, loop.ticks());
  }

  /** Returns true if no other directory of a store than this one is recorded. */
  public boolean isOnlyDirectory(StoreIdentity other) {
    StoreIdentity before = known.get(other.getStoreId());
    return before == null || before.getDirectoryId() == other.getDirectoryId();
  }

  /**
   * Returns true if the other store belongs to another cluster: both clusters have an id and the ids differ, or its
   * directory is neither the recorded one nor joined this cluster as its replacement.
   */
  public boolean isForeign(StoreIdentity other) {
    boolean sameCluster = own.getClusterId() == other.getClusterId();
    if (own.getClusterId() != 0 && other.getClusterId() != 0 && !sameCluster) return true;
    boolean joined = other.getOrigin() == Origin.JOINED || other.getOrigin() == Origin.UNDECIDED;
    return !isOnlyDirectory(other) && !joined && (own.getClusterId() == 0 || !sameCluster);
  }

  // Durable changes

  /** Records the identity of a store. Completes when it is durable. */
  public CompletionStage<Void> record(StoreIdentity other) {
    StoreIdentity before = known.get(other.getStoreId());
    if (before != null && before.equals(other)) return CompletableFuture.completedFuture(null);
    var batch = new EngineBatch();
    IdentityRecord.addTo(batch, other.getStoreId(), other);
    return engine.writeAsync(batch).thenAccept(written -> updateKnown(other));
  }

  private synchronized void updateKnown(StoreIdentity other) {
    var changed = new HashMap<>(known);
    changed.put(other.getStoreId(), other);
    known = Map.copyOf(changed);
  }

  /** Returns true if this store still has to learn the id of its cluster. Thread-safe. */
  public boolean needsClusterId() {
    return own.getClusterId() == 0 && !loop.isClosed();
  }

  /** Sets the cluster id that the stores have agreed on. Thread-safe. */
  public void setClusterId(long cluster) {
    loop.post(() -> {
      if (submitted.getClusterId() == 0) {
        writeOwn(submitted.toBuilder().setClusterId(cluster).build(), new EngineBatch(), () -> {});
      }
    });
  }

  /** Sets the origin of this directory, together with its first regions, and runs {@code then} when it is durable. */
  public void setOrigin(Origin origin, List<RegionState> regions, Runnable then) {
    var batch = new EngineBatch();
    regions.forEach(state -> state.addTo(batch));
    writeOwn(submitted.toBuilder().setOrigin(origin).build(), batch, then);
  }

  /** Gives this directory a new id, and runs {@code then} when that is durable. Returns false if it is under way. */
  public boolean replaceDirectory(long directory, Runnable then) {
    if (submitted.getDirectoryId() != own.getDirectoryId()) return false;
    writeOwn(submitted.toBuilder().setDirectoryId(directory).setOrigin(Origin.JOINED).build(), new EngineBatch(), then);
    return true;
  }

  /**
   * Writes one change at a time. Each record contains the changes before it, so a later one that completed first would
   * let this store take part without its first regions.
   */
  private void writeOwn(StoreIdentity changed, EngineBatch with, Runnable then) {
    submitted = changed;
    IdentityRecord.addTo(with, IdentityRecord.OWN, changed);
    ownChanges.add(new OwnChange(changed, with, then));
    if (ownChanges.size() == 1) writeFirstChange();
  }

  /** Retries until there is enough disk space. */
  private void writeFirstChange() {
    engine.writeAsync(ownChanges.getFirst().batch).whenComplete((sequence, error) -> loop.post(() -> {
      if (error == null) onFirstChangeWritten();
      else if (loop.stopReason() == null && !loop.isClosed()) loop.postLater(RETRY_DELAY, this::writeFirstChange);
    }));
  }

  private void onFirstChangeWritten() {
    OwnChange written = ownChanges.remove();
    if (!ownChanges.isEmpty()) writeFirstChange();
    own = written.identity;
    written.then.run();
  }
}
