package nokv.raftstore.log;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.SnapshotMetadata;

/** Uses the log of a region as a follower and its store do, and checks after each crash what the log has kept. */
final class LogModel {
  private final SplittableRandom random;
  private final MemoryLog disk = new MemoryLog();
  /** The term of each index, also of truncated ones. */
  private List<Long> terms = new ArrayList<>(List.of(0L));
  /** The terms as acknowledged, and after each step of the unfinished append. */
  private final List<List<Long>> possible = new ArrayList<>();
  private long term = 1;
  private long acknowledgedTerm;
  private int committed;
  /** As far as it is durable. */
  private int applied;
  private RaftLogs logs;
  private RegionLog log;

  LogModel(long seed) {
    random = new SplittableRandom(seed);
    // A region that was split off begins with a state and no records.
    if (random.nextBoolean()) terms.add(term);
    applied = lastIndex();
    possible.add(List.copyOf(terms));
    restart();
  }

  void step() {
    LogBatch batch = logs.batch();
    switch (random.nextInt(8)) {
      case 0 -> applied = random.nextInt(applied, committed + 1);
      case 1 -> batch.truncate(log, random.nextLong(log.truncatedIndex(), applied + 1L));
      case 2 -> batch.appendAgain(log);
      default -> {
        for (int steps = random.nextInt(1, 3); steps > 0; steps--) receive(batch);
      }
    }
    var positions = batch.append().toCompletableFuture().join();
    if (random.nextInt(4) == 0) {
      disk.tearOff(random.nextInt(positions.size() + 1));
      restart();
    } else {
      batch.onStored(positions);
      acknowledgedTerm = log.hasState() ? log.hardState().term() : 0;
      logs.release();
      disk.deleteOldest(random.nextInt(5));
    }
    possible.clear();
    possible.add(List.copyOf(terms));
  }

  private int lastIndex() {
    return terms.size() - 1;
  }

  private void receive(LogBatch batch) {
    boolean replaces = random.nextInt(4) == 0;
    if (replaces) {
      term++;
      terms.subList(random.nextInt(committed, terms.size()) + 1, terms.size()).clear();
    }
    SnapshotMetadata snapshot = null;
    if (random.nextInt(6) == 0) {
      addEntries(random.nextInt(1, 4));
      applied = lastIndex();
      committed = applied;
      snapshot = new SnapshotMetadata(applied, term, Configuration.EMPTY, new byte[0]);
    }
    List<LogEntry> entries = addEntries(random.nextInt(replaces && snapshot == null ? 1 : 0, 3));
    if (random.nextInt(3) == 0) committed = random.nextInt(committed, terms.size());
    batch.add(log, entries, new HardState(term, 0, committed), snapshot, true);
    possible.add(List.copyOf(terms));
  }

  private List<LogEntry> addEntries(int count) {
    var entries = new ArrayList<LogEntry>();
    for (int i = 0; i < count; i++) {
      terms.add(term);
      entries.add(new LogEntry(term, lastIndex(), LogEntry.Kind.DATA, new byte[0]));
    }
    return entries;
  }

  private void restart() {
    logs = disk.open();
    log = logs.region(1);
    log.start(applied, terms.get(applied), Configuration.EMPTY, () -> null);
    var found = new ArrayList<>(terms.subList(0, (int) log.firstIndex()));
    assertEquals(found.getLast(), log.term(log.truncatedIndex()), "the term before the first entry");
    for (LogEntry entry : log.entries(log.firstIndex(), log.lastIndex() + 1, Long.MAX_VALUE)) found.add(entry.term());
    assertTrue(possible.stream().map(this::afterInstallation).anyMatch(found::equals),
        () -> "the log has the terms " + found + ", expected one of " + possible);
    int commit = (int) log.hardState().commit();
    assertTrue(commit <= log.lastIndex(), "the commit index is beyond the log");
    assertEquals(terms.subList(0, commit + 1), found.subList(0, commit + 1), "the committed entries");
    assertTrue(log.hardState().term() >= acknowledgedTerm, "the term has decreased");
    // What a crash has torn off comes from another leader, or from the same one if it continues this log.
    if (!startsWith(terms, found)) term++;
    terms = found;
    committed = commit;
  }

  /** A snapshot is installed before the log hears of it. */
  private List<Long> afterInstallation(List<Long> logged) {
    List<Long> state = terms.subList(0, applied + 1);
    return startsWith(logged, state) ? logged : state;
  }

  private static boolean startsWith(List<Long> whole, List<Long> prefix) {
    return whole.size() >= prefix.size() && whole.subList(0, prefix.size()).equals(prefix);
  }
}
