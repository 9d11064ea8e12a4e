package nokv.raftstore.store.liveness;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.StoreIdentity.Origin;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;
import nokv.raftstore.store.rank.Rank;
import org.jspecify.annotations.Nullable;

/*
 * How sleeping regions learn of failures
 *
 * They send no raft heartbeats, so their stores do: each sends a heartbeat to every other, three times in an election
 * timeout. Seen from here, a store is
 *
 *   PRESENT  if it takes part in the groups of its peers
 *   ABSENT   if its heartbeats say that it cannot: it hears nothing from this store, cannot write, or has just
 *            restarted and grants no votes yet
 *   SILENT   if nothing arrives from it
 *
 * These states only decide when peers sleep, wake and campaign, and when calls to a store are given up. No lease, vote
 * or commit depends on them.
 *
 * Time is counted in ticks that have run, so a pause of this process makes no other store silent. A store that turns
 * out to have been slow, or almost too slow, gets twice the time. All regions share that knowledge (`isLate`), so they
 * need not learn it by an election each. A store whose connection has broken gets no additional time.
 */

/** Exchanges heartbeats with the other stores and tracks which take part. Used by the store loop only. */
public final class StoreLiveness {
  public static final int HEARTBEATS_PER_ELECTION = 3;
  private static final int MAX_DOUBLINGS = 3;
  /** Election timeouts without a further mistake after which the timeout is halved again. */
  private static final int CALM_ELECTIONS = 50;
  /** Election timeouts after which a store may have missed any change of its regions. */
  private static final int LONG_ABSENCE_ELECTIONS = 8;
  private static final long NEVER = -1;

  private enum State { PRESENT, ABSENT, SILENT }

  /** What has happened to a store. */
  public enum Event { LEFT, RETURNED, RETURNED_LATE }

  /** A change of another store, or of this one. */
  public record Change(long store, Event event) {}

  /** What this store knows about another. Times are ticks that have run. */
  private static final class Contact {
    State state = State.SILENT;
    long heard = NEVER;
    /** The latest report that messages to the store were lost. */
    long lost = NEVER;
    /** The last message before the store has left. */
    long left = NEVER;
    long returned;
    boolean saysAbsent;
    DiskRoom room = DiskRoom.AMPLE;
    /** Null until its first heartbeat. */
    @Nullable
    Rank rank;
    long syncMillis;
    long signalled = NEVER;
    boolean signalledAbsent;
    /** True if a message has come only just in time since the last check. */
    boolean wasLate;
    int doublings;
    long doublingsChanged;
  }

  private final StoreLoop loop;
  private final KnownStores stores;
  private final StoreIdentities identities;
  private final StoreMessenger messenger;
  private final OptionAgreement agreement;
  private final long storeId;
  private final int electionTicks;
  private final long electionMillis;
  private final int heartbeatTicks;
  /** Until then, restarted peers keep the promise that they may have given for a lease. */
  private final long firstVoteTick;
  private final Map<Long, Contact> contacts = new TreeMap<>();
  private boolean present;
  private DiskRoom ownRoom = DiskRoom.AMPLE;
  private Rank ownRank = Rank.SOUND;
  private long ownSyncMillis;
  /** The tick of the last check, including pauses. */
  private long lastCheck = NEVER;

  /** @param restarted true if this store has peers from an earlier start */
  public StoreLiveness(StoreLoop loop, StoreOptions options, KnownStores stores, StoreIdentities identities,
      StoreMessenger messenger, OptionAgreement agreement, LeasePromise promise, boolean restarted) {
    this.loop = loop;
    this.stores = stores;
    this.identities = identities;
    this.messenger = messenger;
    this.agreement = agreement;
    storeId = identities.own().getStoreId();
    electionTicks = options.electionTicks();
    electionMillis = options.tick().toMillis() * electionTicks;
    heartbeatTicks = electionTicks / HEARTBEATS_PER_ELECTION;
    firstVoteTick = restarted ? Math.max(electionTicks, promise.earlierTicksLeft()) + 2L : 0;
    onStoresChanged();
  }

  /** Called when stores may have joined the cluster or were removed. */
  public void onStoresChanged() {
    for (long other : stores.ids()) if (other != storeId) contact(other);
  }

  private Contact contact(long store) {
    return contacts.computeIfAbsent(store, first -> new Contact());
  }

  // Events

  /** Called for every message of another store. */
  public void onMessage(long store) {
    Contact contact = contact(store);
    contact.wasLate |= contact.state == State.PRESENT && contact.lost < contact.heard
        && isQuiet(contact, electionTicks - heartbeatTicks / 2);
    contact.heard = loop.ticksRun();
    if (contact.state == State.SILENT) loop.resumeTicks();
  }

  public void onHeartbeat(RaftMessage heartbeat) {
    long store = heartbeat.getFrom().getStoreId();
    agreement.compare(store, heartbeat.getOptions());
    Contact contact = contact(store);
    if (contact.saysAbsent != heartbeat.getAbsent()) loop.resumeTicks();
    contact.saysAbsent = heartbeat.getAbsent();
    contact.room = DiskRoom.decode(heartbeat);
    contact.rank = Rank.decode(heartbeat.getRank());
  }

  /** Records how long the syncs of a store's log take. It may be this one. */
  public void onSyncTime(long store, long millis) {
    if (store == storeId) ownSyncMillis = millis;
    else contact(store).syncMillis = millis;
  }

  /** Sets the rank that this store announces. A change is sent at once. */
  public void setOwnRank(Rank rank) {
    if (rank != ownRank) for (Contact each : contacts.values()) each.signalled = NEVER;
    ownRank = rank;
  }

  /** Sets what the next heartbeats say about this store's disk, see {@code MajoritySpace}. */
  public void setOwnRoom(DiskRoom room) {
    boolean hasHalved = room.dataBytes() < ownRoom.dataBytes() / 2 || room.removalBytes() < ownRoom.removalBytes() / 2;
    if (hasHalved) for (Contact each : contacts.values()) each.signalled = NEVER;
    ownRoom = room;
  }

  /** Called when messages to a store are being lost. */
  public void onUnreachable(long store) {
    contact(store).lost = loop.ticksRun();
  }

  /** Called once per tick. Sends the heartbeats that are due, and returns the changes since the last call. */
  public List<Change> check(boolean writes) {
    if (identities.own().getOrigin() == Origin.UNDECIDED) return List.of();
    var changes = new ArrayList<Change>();
    boolean paused = lastCheck != NEVER && isLong(loop.ticks() - lastCheck);
    lastCheck = loop.ticks();
    boolean was = present;
    present = writes && loop.ticksRun() >= firstVoteTick;
    if (paused) changes.add(new Change(storeId, Event.RETURNED_LATE));
    else if (present != was) changes.add(new Change(storeId, present ? Event.RETURNED : Event.LEFT));
    contacts.forEach((store, contact) -> {
      State before = contact.state;
      update(contact);
      if (contact.state != before) changes.add(new Change(store, event(contact)));
      if (contact.state != before && contact.state == State.SILENT) messenger.suspect(store);
      if (!stores.isRemoved(store)) signal(store, contact);
    });
    return changes;
  }

  /** Returns the ticks until {@link #check} has work: the next heartbeats, unless one of another store is late. */
  public int ticksToNextCheck() {
    if (!present) return 1;
    long now = loop.ticksRun();
    for (Contact contact : contacts.values()) {
      if (contact.state != State.SILENT && now - contact.heard > 2L * heartbeatTicks) return 1;
    }
    return heartbeatTicks - (int) (now % heartbeatTicks);
  }

  private void update(Contact contact) {
    long now = loop.ticksRun();
    boolean silent = isQuiet(contact, electionTicks + heartbeatTicks);
    if (contact.state == State.PRESENT) contact.left = contact.heard;
    else contact.returned = now;
    boolean wasSlow = contact.wasLate || contact.state == State.SILENT && !silent && contact.left > contact.lost
        && !isLong(now - contact.left);
    contact.wasLate = false;
    if (wasSlow || now - contact.doublingsChanged > (long) CALM_ELECTIONS * electionTicks) {
      contact.doublings = Math.clamp(contact.doublings + (wasSlow ? 1 : -1), 0, MAX_DOUBLINGS);
      contact.doublingsChanged = now;
    }
    contact.state = silent ? State.SILENT : contact.saysAbsent ? State.ABSENT : State.PRESENT;
  }

  private Event event(Contact contact) {
    if (contact.state != State.PRESENT) return Event.LEFT;
    return contact.left != NEVER && isLong(loop.ticksRun() - contact.left) ? Event.RETURNED_LATE : Event.RETURNED;
  }

  private boolean isLong(long ticks) {
    return ticks > (long) LONG_ABSENCE_ELECTIONS * electionTicks;
  }

  /** A store whose connection has broken is not just slow, so it gets no additional time. */
  private boolean isQuiet(Contact contact, long ticks) {
    int doublings = contact.lost >= contact.heard ? 0 : contact.doublings;
    return contact.heard == NEVER || loop.ticksRun() - contact.heard >= ticks << doublings;
  }

  private void signal(long store, Contact contact) {
    boolean absent = !present || contact.state == State.SILENT;
    long now = loop.ticksRun();
    // All stores get theirs in the same tick, so that an idle store needs no other.
    boolean due = contact.signalled == NEVER || now / heartbeatTicks != contact.signalled / heartbeatTicks;
    if (!due && absent == contact.signalledAbsent) return;
    contact.signalled = now;
    contact.signalledAbsent = absent;
    messenger.sendHeartbeat(store, absent, ownRank, ownRoom, agreement.own);
  }

  // Queries

  /** Returns true if a store takes part in the groups of its peers. It may be this one. */
  public boolean isPresent(long store) {
    return store == storeId ? present : contact(store).state == State.PRESENT;
  }

  /** Returns the rank that this store announces. */
  public Rank ownRank() {
    return ownRank;
  }

  /** Returns the rank of another store; null if it is not known at present. */
  public @Nullable Rank rankOf(long store) {
    Contact contact = contact(store);
    return contact.state == State.SILENT ? null : contact.rank;
  }

  /** Returns the known ranks of the other stores, in a new map. */
  public Map<Long, Rank> ranks() {
    var found = new TreeMap<Long, Rank>();
    for (long store : contacts.keySet()) if (rankOf(store) instanceof Rank rank) found.put(store, rank);
    return found;
  }

  /** Returns the time that a store has last reported for its syncs; 0 = they are quick. It may be this one. */
  public long syncMillis(long store) {
    return store == storeId ? ownSyncMillis : contact(store).syncMillis;
  }

  /** Returns true if the syncs of a store take an election timeout or longer. It may be this one. */
  public boolean syncsSlowly(long store) {
    return syncMillis(store) >= electionMillis;
  }

  /** Returns true if a store is present and its disk is not full. It may be this one. */
  public boolean takesNewData(long store) {
    return isPresent(store) && !(store == storeId ? ownRoom : contact(store).room).isFull();
  }

  /** Returns true if the last heartbeat of another store has said that its disk is full. */
  public boolean wasFull(long store) {
    return contact(store).room.isFull();
  }

  /** Returns the room of the stores that take part or are full, this one included; empty = all have plenty. */
  public Map<Long, DiskRoom> rooms() {
    boolean scarce = ownRoom.isScarce();
    for (Contact each : contacts.values()) scarce |= each.room.isScarce() && each.state != State.SILENT;
    if (!scarce) return Map.of();
    var found = new TreeMap<Long, DiskRoom>();
    if (present || ownRoom.isFull()) found.put(storeId, present ? ownRoom : DiskRoom.NONE);
    contacts.forEach((store, contact) -> {
      if (contact.state == State.PRESENT) found.put(store, contact.room);
      else if (contact.state == State.ABSENT && contact.room.isFull()) found.put(store, DiskRoom.NONE);
    });
    return found;
  }

  /** Returns true if any other store has reached this one since the start. */
  public boolean hasHeardAny() {
    return contacts.values().stream().anyMatch(contact -> contact.heard != NEVER);
  }

  /** Returns true if another store is not present, or has not been for so many ticks yet. */
  public boolean wasAnyAway(long ticks) {
    for (var each : contacts.entrySet()) {
      Contact contact = each.getValue();
      boolean away = contact.state != State.PRESENT || loop.ticksRun() - contact.returned < ticks;
      if (away && !stores.isRemoved(each.getKey())) return true;
    }
    return false;
  }

  /** Returns true if a peer's store is silent or has lost the peer's data. */
  public boolean isGone(Peer peer) {
    return peer.getStoreId() != storeId
        && (contact(peer.getStoreId()).state == State.SILENT || identities.isLost(peer));
  }

  /**
   * Returns true if a peer is gone or about to count as gone. Stores notice a silence at slightly different times, and
   * the first must not ask for votes in vain.
   */
  public boolean isOverdue(Peer peer) {
    return isGone(peer) || (peer.getStoreId() != storeId && isQuiet(contact(peer.getStoreId()), electionTicks));
  }

  /** Returns true if nothing arrives at present from a store that is known to be slow, and it still has time. */
  public boolean isLate(long store) {
    if (store == storeId) return false;
    Contact contact = contact(store);
    return contact.state == State.PRESENT && contact.doublings > 0 && contact.lost < contact.heard
        && loop.ticksRun() - contact.heard > heartbeatTicks;
  }

  /** Returns the ticks since the last message of another store, or since the start. */
  public long quietTicks(long store) {
    return loop.ticksRun() - Math.max(0, contact(store).heard);
  }

  /** Returns the ticks since another store has last taken part, or since the start; 0 if it is present. */
  public long awayTicks(long store) {
    Contact contact = contact(store);
    return contact.state == State.PRESENT ? 0 : loop.ticksRun() - Math.max(0, contact.left);
  }

  /** Returns true if messages to a store were lost since a value of {@link StoreLoop#ticksRun}. */
  public boolean hasLostMessages(long store, long since) {
    return store != storeId && contact(store).lost >= since;
  }
}
