package nokv.raftstore.log;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.CorruptException;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.HardState;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.SnapshotMetadata;
import nokv.raftstore.raft.Storage;
import nokv.spi.EngineLog;
import nokv.spi.EngineLog.Position;
import org.jspecify.annotations.Nullable;

/**
 * The log of one region, as its raft node reads it. Stores the log position of each entry. Entries are cached within
 * the size limit of {@link RaftLogs} and read back from disk otherwise. Changes only when a {@link LogBatch} has become
 * durable. Confined to the thread of the store loop.
 */
public final class RegionLog implements Storage {
  /** Bounds the heap of a long log: a run takes about 90 bytes. */
  private static final int MAX_RUNS = 1 << 20;

  /** Entries of one term that are stored in one record. */
  static final class EntryRun {
    long first;
    long last;
    final long term;
    EngineLog.Position position;
    /** Null if the entries have to be read back from {@code position}. */
    @Nullable
    List<LogEntry> cached;
    /** Size of the entries when the run was created; truncation does not change it. */
    final long bytes;

    EntryRun(List<LogEntry> entries, EngineLog.Position position) {
      first = entries.getFirst().index();
      last = entries.getLast().index();
      term = entries.getFirst().term();
      this.position = position;
      cached = entries;
      long sum = 0;
      for (LogEntry entry : entries) sum += entry.bytes();
      bytes = sum;
    }
  }

  private final RaftLogs logs;
  private final long region;
  private final List<EntryRun> runs = new ArrayList<>();
  private HardState hardState = HardState.EMPTY;
  private long truncatedIndex;
  /** 0 = unknown, until {@link #start}: the replay has met entries whose predecessors are deleted. */
  private long truncatedTerm;
  /** The last truncation in a state record, including those of the batch in flight. */
  private long recordedIndex;
  private long recordedTerm;
  /** The commit index in the last state record of this process. */
  private long recordedCommit;
  /** The first record that a replay needs for the hard state and the truncation; usually the last state record. */
  private EngineLog.@Nullable Position statePosition;
  private long bytes;
  private long startAppliedIndex;
  private long lastChangeIndex;
  private Configuration configuration = Configuration.EMPTY;
  private SnapshotSource snapshotSource = () -> null;
  private @Nullable Consumer<Load> loader;
  private boolean loading;
  /** The records of a {@link Load}, while they are being sent or handed to the applier. */
  private Map<EngineLog.Position, List<LogEntry>> loaded = Map.of();

  /** Records that a peer or the applier needs and that are not cached. A region has one load at a time. */
  public final class Load {
    private final Set<EngineLog.Position> positions = new LinkedHashSet<>();
    private final Map<EngineLog.Position, List<LogEntry>> records = new HashMap<>();
    private long bytes;

    private Load(long from, long maxBytes) {
      for (int at = find(from); at < runs.size() && bytes < maxBytes && runs.get(at).cached == null; at++) {
        positions.add(runs.get(at).position);
        bytes += runs.get(at).bytes;
      }
    }

    public long bytes() {
      return bytes;
    }

    /** Reads the records, on a thread that may wait for the disk. */
    public void read() {
      for (var position : positions) records.put(position, logs.readFromDisk(region, position));
    }

    /**
     * Ends the load, on the store loop. Throws the failure of {@link #read}, unless the log has released its records
     * meanwhile.
     *
     * @param use finds the records in {@link #entriesInMemory}
     */
    public void end(@Nullable Throwable failure, Runnable use) {
      loading = false;
      if (failure != null && firstNeededPosition() instanceof EngineLog.Position needed
          && needed.compareTo(positions.iterator().next()) <= 0) {
        throw failure instanceof RuntimeException known ? known : new IllegalStateException(failure);
      }
      loaded = records;
      try {
        use.run();
      } finally {
        loaded = Map.of();
      }
    }
  }

  /** Creates the snapshots returned by {@link Storage#snapshot}. */
  @FunctionalInterface
  public interface SnapshotSource {
    @Nullable
    SnapshotMetadata snapshot();
  }

  RegionLog(RaftLogs logs, long region) {
    this.logs = logs;
    this.region = region;
  }

  public long region() {
    return region;
  }

  /**
   * Prepares the log for a starting node.
   *
   * @param appliedIndex applied index of the region's state. If the log ends before it, or has another term there, a
   *     crash has cut off the log's part of a snapshot; the log is then reset to this index
   */
  public void start(long appliedIndex, long appliedTerm, Configuration startConfiguration, SnapshotSource source) {
    configuration = startConfiguration;
    snapshotSource = source;
    startAppliedIndex = appliedIndex;
    if (isReplacedBySnapshot()) reset(recordedIndex, recordedTerm);
    if (appliedIndex < truncatedIndex) {
      throw new CorruptException("region " + region + " has applied entries up to " + appliedIndex
          + ", but its log begins after " + truncatedIndex);
    }
    if (!continues(appliedIndex, appliedTerm)) {
      // Until a record says that the old entries are void, only the one at the applied index shows it.
      statePosition = firstNeededPosition();
      reset(appliedIndex, appliedTerm);
    } else if (truncatedTerm == 0 && truncatedIndex > 0) {
      truncateTo(appliedIndex, appliedTerm);
    }
    if (hardState.term() < lastTerm()) hardState = new HardState(lastTerm(), 0, hardState.commit());
  }

  /** Returns true if the replay has found only the uncommitted end of a log that a later leader's snapshot replaced. */
  private boolean isReplacedBySnapshot() {
    return truncatedTerm == 0 && truncatedIndex > recordedIndex && hardState.commit() <= recordedIndex
        && lastTerm() < hardState.term() && statePosition != null
        && runs.getLast().position.compareTo(statePosition) < 0;
  }

  /** Returns true if the entries after an index can follow an entry with this term. */
  private boolean continues(long index, long term) {
    return term(index) == term || term(index) == 0 && term(index + 1) >= term;
  }

  /** Sets what runs the loads of {@link #entriesInMemory}. */
  public void setLoader(Consumer<Load> loader) {
    this.loader = loader;
    loading = false; // the end of an earlier load does not reach the new node
  }

  private long lastTerm() {
    return runs.isEmpty() ? truncatedTerm : runs.getLast().term;
  }

  // Storage

  @Override
  public HardState hardState() {
    return new HardState(hardState.term(), hardState.vote(), Math.max(hardState.commit(), startAppliedIndex));
  }

  @Override
  public Configuration configuration() {
    return configuration;
  }

  @Override
  public long firstIndex() {
    return truncatedIndex + 1;
  }

  @Override
  public long lastIndex() {
    return runs.isEmpty() ? truncatedIndex : runs.getLast().last;
  }

  @Override
  public long term(long index) {
    if (index == truncatedIndex) return truncatedTerm;
    if (index < truncatedIndex || index > lastIndex()) return UNKNOWN_TERM;
    return runs.get(find(index)).term;
  }

  @Override
  public List<LogEntry> entries(long from, long to, long maxBytes) {
    return entries(from, to, maxBytes, this::load);
  }

  @Override
  public List<LogEntry> entriesInMemory(long from, long to, long maxBytes) {
    List<LogEntry> found = entries(from, to, maxBytes, this::inMemory);
    if (found.isEmpty() && !loading) {
      loading = true;
      Objects.requireNonNull(loader).accept(new Load(from, maxBytes));
    }
    return found;
  }

  @Override
  public long lastChangeIndex() {
    return lastChangeIndex;
  }

  private @Nullable List<LogEntry> inMemory(EntryRun run) {
    if (run.cached != null) return run.cached;
    return loaded.get(run.position) instanceof List<LogEntry> record ? record : logs.remembered(run.position);
  }

  /** @param records null = the result ends before that run */
  private List<LogEntry> entries(long from, long to, long maxBytes,
      Function<EntryRun, @Nullable List<LogEntry>> records) {
    var found = new ArrayList<LogEntry>();
    long room = maxBytes;
    for (int at = find(from); at < runs.size(); at++) {
      EntryRun run = runs.get(at);
      if (run.first >= to || room <= 0 && !found.isEmpty()) break;
      List<LogEntry> record = records.apply(run);
      if (record == null) break;
      for (LogEntry entry : record) {
        if (entry.index() < Math.max(from, run.first) || entry.index() > run.last) continue;
        room -= entry.bytes();
        if (entry.index() >= to || (room < 0 && !found.isEmpty())) return found;
        found.add(entry);
      }
    }
    return found;
  }

  @Override
  public @Nullable SnapshotMetadata snapshot() {
    return snapshotSource.snapshot();
  }

  private List<LogEntry> load(EntryRun run) {
    List<LogEntry> cached = run.cached;
    return cached != null ? cached : logs.read(region, run.position);
  }

  /** Returns the position in {@code runs} of the run that contains an index, which must exist. */
  private int find(long index) {
    int high = runs.size() - 1;
    // No run is empty, and most indexes are near the end.
    int low = (int) Math.max(0, high - Math.max(0, lastIndex() - index));
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (runs.get(middle).last < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  // Queries of the store

  /** Returns the approximate size of the entries after the truncated index, in bytes. */
  public long bytes() {
    return bytes;
  }

  public long truncatedIndex() {
    return truncatedIndex;
  }

  /**
   * Returns the greatest index not above {@code limit} at which a truncation leaves about {@code keepBytes}. Returns
   * the current truncated index if no truncation is necessary.
   */
  public long truncationIndex(long limit, long keepBytes) {
    long index = truncatedIndex;
    long left = bytes;
    int runsLeft = runs.size();
    for (EntryRun run : runs) {
      if ((left <= keepBytes && runsLeft <= MAX_RUNS) || run.last > limit) break;
      runsLeft--;
      left -= run.bytes;
      index = run.last;
    }
    return index;
  }

  /** Returns the index up to which a truncation frees the oldest segment that this log needs. */
  public long lastIndexOfOldestSegment() {
    EngineLog.Position oldest = firstNeededPosition();
    long index = truncatedIndex;
    for (EntryRun run : runs) {
      if (oldest == null || run.position.segment() > oldest.segment()) break;
      index = run.last;
    }
    return index;
  }

  /** Returns the first position in the engine's log that this log needs, or null. */
  EngineLog.@Nullable Position firstNeededPosition() {
    EngineLog.Position state = statePosition;
    if (runs.isEmpty() || state == null) return state;
    EngineLog.Position first = runs.getFirst().position;
    return first.compareTo(state) < 0 ? first : state;
  }

  HardState cachedHardState() {
    return hardState;
  }

  /** Returns true if the engine's log contains a state record of the region. */
  @Override
  public boolean hasState() {
    return statePosition != null;
  }

  /** Returns what reads all present entries, on a thread that may wait for the disk, before the log releases any. */
  Supplier<List<LogEntry>> readerOfAll() {
    record Part(long first, long last, EngineLog.Position position, @Nullable List<LogEntry> cached) {}
    List<Part> parts = runs.stream().map(run -> new Part(run.first, run.last, run.position, run.cached)).toList();
    return () -> {
      var all = new ArrayList<LogEntry>();
      for (Part part : parts) {
        for (LogEntry entry : part.cached != null ? part.cached : logs.readFromDisk(region, part.position)) {
          if (entry.index() >= part.first && entry.index() <= part.last) all.add(entry);
        }
      }
      return all;
    };
  }

  // Changes

  void cachedHardState(HardState changed) {
    hardState = changed;
  }

  /** Updates the commit index in memory. It is stored with the next state record. */
  public void updateCommitIndex(HardState changed) {
    if (changed.term() == hardState.term() && changed.vote() == hardState.vote()) hardState = changed;
  }

  /** Returns true if {@link #start} has moved the beginning of the log, and no record says so yet. */
  boolean isTruncationUnrecorded() {
    return truncatedIndex > recordedIndex;
  }

  /** Returns the next state record. It never takes back the truncation of an earlier one. */
  StateRecord nextState(HardState hard, long index, long term) {
    recordTruncation(index, term);
    recordedCommit = hard.commit();
    return new StateRecord(region, hard, recordedIndex, recordedTerm);
  }

  long recordedCommit() {
    return recordedCommit;
  }

  private void recordTruncation(long index, long term) {
    if (index <= recordedIndex) return;
    recordedIndex = index;
    recordedTerm = term;
  }

  /**
   * Adds entries during the replay, which may begin in the middle of the region's records. The log then begins with the
   * first entries that remain, until a copy or a later leader's entries reach further back.
   */
  void replay(List<LogEntry> entries, EngineLog.Position position) {
    long before = Math.max(entries.getFirst().index() - 1, recordedIndex);
    if (before > lastIndex() || before < truncatedIndex) reset(before, before == recordedIndex ? recordedTerm : 0);
    onStored(entries, position);
  }

  /** Adds entries stored at a position. They replace all existing entries from the first new index on. */
  void onStored(List<LogEntry> entries, EngineLog.Position position) {
    int from = 0;
    while (from < entries.size() && entries.get(from).index() <= truncatedIndex) from++;
    if (from == entries.size()) return;
    truncateFrom(entries.get(from).index());
    if (entries.get(from).index() != lastIndex() + 1) {
      throw new CorruptException("region " + region + ": a record contains entries from index "
          + entries.get(from).index() + " on, but the log ends at " + lastIndex());
    }
    for (LogEntry entry : entries) if (entry.isChange()) lastChangeIndex = Math.max(lastChangeIndex, entry.index());
    while (from < entries.size()) {
      int to = from + 1;
      while (to < entries.size() && entries.get(to).term() == entries.get(from).term()) to++;
      var run = new EntryRun(from == 0 && to == entries.size() ? entries : List.copyOf(entries.subList(from, to)),
          position);
      runs.add(run);
      bytes += run.bytes;
      logs.addToCache(run, entries);
      from = to;
    }
  }

  private void truncateFrom(long from) {
    while (!runs.isEmpty() && runs.getLast().last >= from) {
      EntryRun last = runs.getLast();
      if (last.first < from) {
        last.last = from - 1;
        return;
      }
      runs.removeLast();
      dropRun(last);
    }
  }

  private void dropRun(EntryRun run) {
    bytes -= run.bytes;
    logs.forget(run);
  }

  /** Applies a stored state record. If the log has no entry with the truncated index and term, it becomes empty. */
  void onStored(StateRecord state, EngineLog.Position position) {
    hardState = state.hardState();
    statePosition = position;
    long index = state.truncatedIndex();
    long term = state.truncatedTerm();
    // Up to 0.3.0, the point at which a replay began could be recorded without its term.
    if (term == 0) return;
    recordTruncation(index, term);
    if (index < truncatedIndex) return;
    if (continues(index, term)) truncateTo(index, term);
    else reset(index, term);
  }

  private void truncateTo(long index, long term) {
    // If replay started in the middle of the log, the term before the first entry is known only now.
    if (index == truncatedIndex) truncatedTerm = term;
    if (index <= truncatedIndex) return;
    int gone = 0;
    while (gone < runs.size() && runs.get(gone).last <= index) dropRun(runs.get(gone++));
    runs.subList(0, gone).clear();
    if (!runs.isEmpty() && runs.getFirst().first <= index) runs.getFirst().first = index + 1;
    truncatedIndex = index;
    truncatedTerm = term;
  }

  /** Removes all entries, as if the log had been truncated at {@code index}. */
  private void reset(long index, long term) {
    runs.forEach(this::dropRun);
    runs.clear();
    truncatedIndex = index;
    truncatedTerm = term;
  }

  /** Clears the log after the peer was removed. */
  void clear() {
    reset(0, 0);
    recordedIndex = 0;
    recordedTerm = 0;
    hardState = HardState.EMPTY;
    statePosition = null;
  }
}
