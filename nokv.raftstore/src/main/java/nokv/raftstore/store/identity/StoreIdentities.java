package nokv.raftstore.store.identity;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.StoreIdentity;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.proto.StoreMember;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import org.jspecify.annotations.Nullable;

/*
 * Which directory is a store's
 *
 * A directory gets a random id when it is created. The cluster's list of stores names the present directory of each
 * (`StoreRegistry`), and each peer names the one that has its data. Leaders remove the peers that are in another
 * directory than the listed one (`Membership`), and placement adds new ones.
 *
 * Votes and commits do not depend on that list, of which a store may have an old copy. A store ignores the messages of
 * another cluster, and those to a peer that is not in its directory. So a peer that has lost its disk never answers.
 *
 * A directory that has gone back to an old copy is as dangerous as an empty one. It finds that out when a leader names
 * an entry that it has acknowledged and lacks, and takes a new id. Its peers are then lost too. They keep their data
 * until their regions have removed them.
 *
 * The peers of the config file exist before any list, and belong to the first directory of their store. `StoreGreeter`
 * decides whether an empty directory is that one. Until a store is listed, the others know it by that record.
 */

/**
 * The identity of this store's directory, and what it knows of the others. Used by the store loop only, except for the
 * methods marked as thread-safe.
 */
public final class StoreIdentities {
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private record OwnChange(StoreIdentity identity, EngineBatch batch, Runnable then) {}

  private final StoreLoop loop;
  private final StorageEngine engine;
  private final KnownStores stores;
  private final long storeId;
  private volatile StoreIdentity own;
  /** The identity after all {@link #ownChanges}. */
  private StoreIdentity submitted;
  /** Changes of this store's identity that are not durable yet: at most one of each kind. */
  private final ArrayDeque<OwnChange> ownChanges = new ArrayDeque<>();
  /** By store id: the only directory that this store lets found the cluster. An entry never changes. */
  private final Map<Long, StoreIdentity> founders;

  /**
   * @param stored all identities in the directory, including its own
   */
  public StoreIdentities(StoreLoop loop, StorageEngine engine, KnownStores stores, StoreIdentity own,
      Map<Long, StoreIdentity> stored) {
    this.loop = loop;
    this.engine = engine;
    this.stores = stores;
    this.own = own;
    submitted = own;
    storeId = own.getStoreId();
    founders = new ConcurrentHashMap<>(stored);
    founders.remove(IdentityRecord.OWN);
  }

  /** Returns the identity of this store, as far as it is known. Thread-safe. */
  public StoreIdentity own() {
    return own;
  }

  /** Returns the directory of a store in the cluster's list, or null. After `recover`, older entries do not count. */
  private @Nullable StoreIdentity listed(long store) {
    if (store == storeId) return own;
    return stores.find(store) instanceof StoreMember member && member.hasIdentity()
        && member.getIdentity().getClusterId() == own.getClusterId() ? member.getIdentity() : null;
  }

  /** Returns true if a store is known to have this directory now, and false if it has another or none. Thread-safe. */
  public boolean isPresentDirectory(long store, long directory) {
    return present(store) instanceof StoreIdentity known && known.getDirectoryId() == directory;
  }

  /** Returns true if a store is known to have another directory now. Thread-safe. */
  public boolean isOtherDirectory(long store, long directory) {
    return present(store) instanceof StoreIdentity known && known.getDirectoryId() != directory;
  }

  private @Nullable StoreIdentity present(long store) {
    return listed(store) instanceof StoreIdentity listed ? listed : founders.get(store);
  }

  // Messages

  /** Names this directory and its cluster as the origin of a message. Thread-safe. */
  public RaftMessage sign(RaftMessage.Builder message) {
    StoreIdentity sender = own;
    return message.setFromDirectory(sender.getDirectoryId()).setClusterId(sender.getClusterId()).build();
  }

  /** Returns true if a message of a region is of this cluster, and for a peer in this directory. Thread-safe. */
  public boolean accepts(RaftMessage message) {
    return isOfThisCluster(message) && isHere(own, message.getTo());
  }

  /** Returns true if a message shows that its store runs, and not a second process with its id. Thread-safe. */
  public boolean isFromStore(RaftMessage message) {
    return isOfThisCluster(message) && !isOtherDirectory(message.getFrom().getStoreId(), message.getFromDirectory());
  }

  /** The stores elect their first leaders before they can agree on an id. */
  private boolean isOfThisCluster(RaftMessage message) {
    long cluster = own.getClusterId();
    return cluster != 0 && message.getClusterId() != 0
        ? cluster == message.getClusterId()
        : !isOtherDirectory(message.getFrom().getStoreId(), message.getFromDirectory());
  }

  /** Returns true if the data of a peer are in the directory of {@code identity}. */
  private static boolean isHere(StoreIdentity identity, Peer peer) {
    if (peer.getDirectoryId() != 0) return peer.getDirectoryId() == identity.getDirectoryId();
    return identity.getOrigin() == Origin.FIRST || identity.getOrigin() == Origin.UPGRADED;
  }

  // Peers on other stores

  /** Returns true if the data of a peer are not in the listed directory of its store. */
  public boolean isLost(Peer peer) {
    return peer.getStoreId() != storeId && listed(peer.getStoreId()) instanceof StoreIdentity identity
        && !isHere(identity, peer);
  }

  /** Adds the listed directory of its store to a new peer. Returns null if there is none yet. */
  public @Nullable Peer withDirectory(Peer peer) {
    return listed(peer.getStoreId()) instanceof StoreIdentity identity
        ? peer.toBuilder().setDirectoryId(identity.getDirectoryId()).build()
        : null;
  }

  // Greetings, see StoreGreeter

  /**
   * Returns true if the other store belongs to another cluster: both clusters have an id and the ids differ, or its
   * directory is neither the known one nor joined this cluster as its replacement.
   */
  public boolean isForeign(StoreIdentity other) {
    if (own.getClusterId() != 0 && other.getClusterId() != 0) return own.getClusterId() != other.getClusterId();
    boolean joined = other.getOrigin() == Origin.JOINED || other.getOrigin() == Origin.UNDECIDED;
    return !joined && isOtherDirectory(other.getStoreId(), other.getDirectoryId());
  }

  /** Returns true if no other directory of a store can have founded the cluster with this store's consent. */
  public boolean mayFound(StoreIdentity other) {
    if (isOtherDirectory(other.getStoreId(), other.getDirectoryId())) return false;
    if (founders.get(other.getStoreId()) instanceof StoreIdentity first) {
      return first.getDirectoryId() == other.getDirectoryId();
    }
    // A directory that is older than its identity, or that has joined later, lacks the records from before.
    return own.getOrigin() == Origin.UNDECIDED || own.getOrigin() == Origin.FIRST
        || (own.getOrigin() == Origin.JOINED && own.getClusterId() == 0);
  }

  // Durable changes

  /** Records the directory of a store that {@link #mayFound} the cluster. Completes when that is durable. */
  public CompletionStage<?> recordFounder(StoreIdentity other) {
    assert mayFound(other) : "one directory of a store founds the cluster";
    founders.putIfAbsent(other.getStoreId(), other);
    var batch = new EngineBatch();
    IdentityRecord.addTo(batch, other.getStoreId(), other);
    return engine.writeAsync(batch);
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
