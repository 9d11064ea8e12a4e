package nokv.raftstore.store.peer;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.RaftNode;
import nokv.raftstore.store.loop.StoreLoop;
import org.jspecify.annotations.Nullable;

/*
 * How a busy leader saves its followers work
 *
 * A message, a sync and an apply cost a follower about as much for one entry as for many. A commit needs only a
 * majority, and no follower has to apply for it. So while a store has several entries in each tick:
 * - Only the followers that a majority needs get each entry at once. The others get one append per heartbeat
 *   ("thrifty" replication: Moraru et al., SOSP 2013). All regions spare the same stores (`FollowerRanking`).
 * - Once per tick of the store, and when a commit is late, all followers get the entries of one region. Those that
 *   answer last have lost this race, and are spared from then on.
 * - The commit index in the appends advances once per heartbeat, so followers apply that often.
 * - A follower that serves reads from its own replica is not spared, and applies as far as its reads need.
 *
 * An append without entries is never urgent: its commit index travels with the next entries, heartbeat or notice of
 * sleep.
 *
 * Safety does not depend on this class: to raft, it is a network that delays messages.
 */
/** Decides when the appends of a leader leave. Used by the store loop only. */
public final class PeerAppends {
  /** So many entries or bytes leave early. Well below raft's window and the size of a large message. */
  private static final int MAX_ENTRIES = 48;
  private static final long MAX_BYTES = 64 << 10;

  /** The appends that wait for one follower. They follow each other in the log. */
  private static final class Backlog {
    final long follower;
    final long store;
    final List<LogEntry> entries = new ArrayList<>();
    Message.@Nullable Append first;
    /** The entry of the last race that it has lost. It is spared until it has that one, whatever its store's rank. */
    long lostIndex;

    Backlog(long follower, long store) {
      this.follower = follower;
      this.store = store;
    }
  }

  private final StoreLoop loop;
  private final RaftNode node;
  private final FollowerRanking ranking;
  private final Consumer<Message> network;
  private final List<Backlog> backlogs = new ArrayList<>(0);
  private boolean watching;
  private long lastIndex;
  /** The entry for which the followers race; 0 = none. */
  private long raceIndex;
  /** True from a tick until the next heartbeat. Reads may cause many more heartbeats than ticks. */
  private boolean ticked;
  /** The last index and the commit index at the last {@link #advance}, and the new entries since. */
  private long releasedIndex;
  private long releasedCommit;
  private int newEntries;
  private long newBytes;

  PeerAppends(StoreLoop loop, RaftNode node, FollowerRanking ranking, Consumer<Message> network) {
    this.loop = loop;
    this.node = node;
    this.ranking = ranking;
    this.network = network;
  }

  void send(Message.Append append, long store) {
    Backlog backlog = backlogOf(append.to(), store);
    boolean streams = append.term() == node.term() && node.isStreamingTo(append.to());
    boolean follows = backlog.first instanceof Message.Append first && first.term() == append.term()
        && first.previousIndex() + backlog.entries.size() == append.previousIndex();
    long bytes = count(append.entries());
    if (!streams || !follows || bytes > MAX_BYTES) {
      if (!backlog.entries.isEmpty()) send(backlog);
      backlog.first = null;
    }
    if (!streams) {
      network.accept(append);
      return;
    }
    if (backlog.first == null) backlog.first = append;
    if (append.entries().isEmpty()) return;
    backlog.entries.addAll(append.entries());
    if (!ranking.isBusy() || newEntries >= MAX_ENTRIES || newBytes > MAX_BYTES) advance();
    boolean mayWait = backlog.entries.getFirst().index() > releasedIndex && !ranking.isReading(store);
    if (mayWait && hasMajorityWithout(backlog)) watchCommit();
    else send(backlog);
  }

  /** See {@link Replica#stopSparing}. */
  void stopSparing(long store) {
    ranking.onReading(store);
    for (Backlog backlog : backlogs) if (backlog.store == store && !backlog.entries.isEmpty()) send(backlog);
  }

  private Backlog backlogOf(long follower, long store) {
    for (Backlog each : backlogs) if (each.follower == follower) return each;
    backlogs.add(new Backlog(follower, store));
    return backlogs.getLast();
  }

  /** Counts the entries that are sent for the first time, and returns the size of all. */
  private long count(List<LogEntry> entries) {
    long bytes = 0;
    for (LogEntry entry : entries) {
      bytes += entry.bytes();
      if (entry.index() <= lastIndex) continue;
      lastIndex = entry.index();
      newEntries++;
      newBytes += entry.bytes();
      if (ranking.onEntry()) {
        raceIndex = lastIndex;
        advance();
      }
    }
    return bytes;
  }

  /** Returns true if this leader and the followers that it prefers to one are a majority. */
  private boolean hasMajorityWithout(Backlog candidate) {
    int votes = 1;
    for (Backlog other : backlogs) {
      if (!other.equals(candidate) && isReliable(other)
          && (!isReliable(candidate) || ranking.prefers(other.store, candidate.store))) {
        votes++;
      }
    }
    return isMajority(votes);
  }

  private boolean isReliable(Backlog backlog) {
    long id = backlog.follower;
    return node.configuration().isVoter(id) && node.isStreamingTo(id) && node.matchIndex(id) >= backlog.lostIndex;
  }

  private boolean isMajority(int votes) {
    return 2 * votes > node.configuration().voters().size();
  }

  /** Called after a follower's response to an append. */
  void onResponse() {
    if (raceIndex == 0) return;
    int votes = 1;
    for (Backlog each : backlogs) {
      if (node.configuration().isVoter(each.follower) && node.matchIndex(each.follower) >= raceIndex) votes++;
    }
    if (!isMajority(votes)) return;
    for (Backlog each : backlogs) {
      if (node.matchIndex(each.follower) >= raceIndex) continue;
      each.lostIndex = raceIndex;
      ranking.onRaceLost(each.store);
    }
    raceIndex = 0;
  }

  private void watchCommit() {
    if (watching) return;
    watching = true;
    long awaited = lastIndex;
    loop.postSoon(() -> {
      watching = false;
      if (node.committed() < awaited) {
        raceIndex = lastIndex;
        release();
      } else if (node.committed() < lastIndex) {
        watchCommit();
      }
    });
  }

  private void advance() {
    releasedIndex = lastIndex;
    releasedCommit = node.committed();
    newEntries = 0;
    newBytes = 0;
  }

  /** Sends all entries that wait. */
  public void release() {
    advance();
    for (Backlog backlog : backlogs) if (!backlog.entries.isEmpty()) send(backlog);
  }

  /** Sends all appends that wait, also those without entries. */
  void releaseWithCommit() {
    release();
    backlogs.forEach(this::send);
  }

  /** Called once per tick. */
  void tick() {
    ticked = true;
    if (ranking.isBusy()) return;
    releaseWithProbes();
    backlogs.clear();
  }

  /** Called before a heartbeat leaves. */
  void onHeartbeat() {
    if (ticked) releaseWithProbes();
    ticked = false;
  }

  /** Sends all entries, and those appends without entries whose response shows if others were lost. */
  private void releaseWithProbes() {
    backlogs.removeIf(each -> each.first == null && !node.isStreamingTo(each.follower));
    for (Backlog backlog : backlogs) {
      if (backlog.entries.isEmpty() && backlog.first instanceof Message.Append empty
          && node.matchIndex(backlog.follower) >= empty.previousIndex()) {
        backlog.first = null;
      }
    }
    releaseWithCommit();
  }

  /** Called when the peer no longer leads. */
  void clear() {
    backlogs.clear();
    lastIndex = 0;
    raceIndex = 0;
  }

  private void send(Backlog backlog) {
    // The commit index of a later term says nothing about these entries.
    if (backlog.first instanceof Message.Append first && first.term() == node.term()) {
      network.accept(new Message.Append(first.from(), first.to(), first.term(), first.previousIndex(),
          first.previousTerm(), List.copyOf(backlog.entries), releasedCommit));
    }
    backlog.first = null;
    backlog.entries.clear();
  }
}
