package nokv.engine.lsm.read;

import java.util.Arrays;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.engine.lsm.manifest.Span;
import nokv.engine.lsm.table.InternalKey;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.engine.lsm.table.RangeTombstoneIndex;
import nokv.engine.lsm.table.ValueHeader;
import nokv.spi.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Base class of cursors over live entries. Decides which version a reader sees and if it is alive, and skips runs of
 * keys without a live entry. A run is passed key by key at first; then the cursor looks in {@link EmptyRangeCache} for
 * the rest. If the run is still long, the cursor opens a search and records the result there.
 */
abstract class LiveEntryCursor extends AbstractCursor {
  private static final int KEYS_BEFORE_SKIP_CHECK = 2;
  /** A seek costs about as much as passing this many keys. */
  private static final int KEYS_PER_SEEK = 8;
  /** For the first age. Each further age takes eight times as many keys, so its ranges lag by that much. */
  private static final int KEYS_BEFORE_SEARCH = 16;
  private static final int AGE_SHIFT = 3;
  /**
   * After a seek past a deleted range, sources may enter it again. If all of them are newer than the delete, the
   * attempt is wasted and costs as much as passing some keys.
   */
  private static final int KEYS_BETWEEN_TOMBSTONE_SKIPS = 64;
  /**
   * After this many keys the range found so far is recorded and a new search begins, so that a concurrent put spoils
   * only a small part.
   */
  private static final int MAX_KEYS_PER_SEARCH = 1024;

  final long readTimestamp;
  final ValueHeader header = new ValueHeader();
  private final EmptyRangeCache emptyRanges;
  private final boolean ascending;

  /** The current run: keys passed, and the count at which to look for a shortcut. */
  private int passedKeys;
  private int nextSkipCheck;
  private byte[] runStart = NOTHING;
  private int runStartLength;
  private int age;
  /** All keys of the run have no live entry from this version and sequence on. */
  private long runVersion;
  private long runSequence;
  /** The range delete over the key passed last, or null; and the count at which to seek past one again. */
  private @Nullable RangeTombstone coveringTombstone;
  private int nextTombstoneSkip;
  private boolean maySearch = true;
  private EmptyRangeCache.@Nullable Search search;
  private long stepsBeforeSearch;

  LiveEntryCursor(PointReader reader, PinnedSuperVersion pin, int family, KeyRange range, long readTimestamp,
      boolean ascending) {
    super(reader, pin, family, range, NO_VERSION, true);
    this.readTimestamp = readTimestamp;
    this.ascending = ascending;
    emptyRanges = pin.superVersion.active.emptyRanges();
  }

  @Override
  public final boolean next() {
    beginRun();
    try {
      return advanceToLive();
    } finally {
      if (search != null) search.close();
      search = null;
    }
  }

  /** Moves to the next live entry. Returns false if there is none. */
  abstract boolean advanceToLive();

  /** Moves the iterator to the first entry at or after a bound; going down, to the last one before it. */
  abstract void seekBound(KeyBound bound);

  final boolean isVisible() {
    if (isTooNew()) return false;
    Kind kind = entry.header(header).kind();
    return kind == Kind.PUT || kind == Kind.DELETE;
  }

  /** True if the entry is newer than this cursor's snapshot. */
  final boolean isTooNew() {
    return entry.version() > readTimestamp || entry.sequence() > pin.sequence();
  }

  /**
   * Returns true if the newest visible version of the remembered key is alive. Otherwise the key joins the run, unless
   * a newer entry hides what later readers see.
   */
  final boolean isLive(long ofVersion, long ofSequence, Kind kind, long expiryMillis, boolean hidden) {
    long deadVersion = ofVersion;
    long deadSequence = ofSequence;
    RangeTombstone delete = null;
    if (kind == Kind.PUT) {
      if (Timestamp.expired(expiryMillis, readTimestamp)) {
        deadVersion = Math.max(ofVersion, Timestamp.of(expiryMillis, 0));
      } else {
        if (ofVersion > rangeTombstoneBound) return true;
        delete = pin.superVersion.newestRangeTombstone(family, rememberedKey(), readTimestamp, pin.sequence());
        if (delete == null || !RangeTombstoneIndex.isNewer(delete, ofVersion, ofSequence)) return true;
        deadVersion = delete.version();
        deadSequence = delete.sequence();
      }
    }
    coveringTombstone = delete;
    if (!hidden) addToRun(deadVersion, deadSequence);
    return false;
  }

  private void addToRun(long deadVersion, long deadSequence) {
    if (passedKeys++ == 0 && search == null) {
      runStartLength = rememberedKeyLength();
      if (runStart.length < runStartLength) runStart = new byte[2 * runStartLength];
      System.arraycopy(rememberedKeyBytes(), 0, runStart, 0, runStartLength);
    }
    raiseRunVersion(deadVersion, deadSequence);
  }

  private void raiseRunVersion(long deadVersion, long deadSequence) {
    runVersion = Math.max(runVersion, deadVersion);
    runSequence = Math.max(runSequence, deadSequence);
  }

  private void beginRun() {
    passedKeys = 0;
    nextSkipCheck = KEYS_BEFORE_SKIP_CHECK;
    nextTombstoneSkip = 0;
    age = 0;
    runVersion = 0;
    runSequence = 0;
  }

  /** Ends the run before the remembered key, which is not part of it. */
  final void endRun() {
    if (search != null)
      endSearch(ascending ? new KeyBound(family, rememberedKey()) : KeyBound.after(family, rememberedKey()));
    if (passedKeys > 0) beginRun();
  }

  /** Ends the run at the end of the range. */
  final void endRunWithRange() {
    if (search != null)
      endSearch(ascending ? KeyBound.endOf(family, range.end()) : new KeyBound(family, range.start()));
  }

  private void endSearch(KeyBound at) {
    if (search == null) return;
    Span found = search.finish(at, runVersion, runSequence);
    if (!found.isEmpty()) pin.superVersion.levels.recordSkippedEntries(found, steps() - stepsBeforeSearch);
    search = null;
  }

  final boolean isInRun() {
    return passedKeys > 0 || search != null;
  }

  final boolean isLongRun() {
    return passedKeys >= nextSkipCheck;
  }

  /** Skips a part of a long run, or opens a search. The iterator is on the next key. */
  final void skipRun() {
    nextSkipCheck = passedKeys + KEYS_BEFORE_SKIP_CHECK;
    RangeTombstone delete = coveringTombstone;
    if (delete != null && passedKeys >= nextTombstoneSkip) {
      nextTombstoneSkip = passedKeys + KEYS_BETWEEN_TOMBSTONE_SKIPS;
      raiseRunVersion(delete.version(), delete.sequence());
      skipCoveredEntries(delete, ascending);
      return;
    }
    int searchAt = search != null ? MAX_KEYS_PER_SEARCH : KEYS_BEFORE_SEARCH << age * AGE_SHIFT;
    if (passedKeys >= searchAt && (search != null || maySearch)) openSearch();
    else if (!emptyRanges.isEmpty()) skipEmptyRange();
  }

  private void skipEmptyRange() {
    var at = new KeyBound(family, entry.userKey());
    // Later ages have older ranges. The first age without a range that is too new for this reader is where its own
    // search is recorded.
    int firstUseful = -1;
    for (int i = 0; i < EmptyRangeCache.AGES; i++) {
      EmptyRange range = emptyRanges.find(i, at);
      if (range != null && !range.appliesTo(readTimestamp, pin)) continue;
      if (firstUseful < 0) firstUseful = i;
      if (range == null) continue;
      age = Math.max(age, firstUseful);
      raiseRunVersion(range.version(), range.sequence());
      passedKeys += KEYS_PER_SEEK;
      nextSkipCheck = passedKeys + 1;
      seekBound(ascending ? range.span().end() : range.span().start());
      return;
    }
    age = Math.max(age, firstUseful < 0 ? EmptyRangeCache.AGES - 1 : firstUseful);
  }

  /** Opens a search for an empty range: at the start of the run, or at the end of the previous search. */
  private void openSearch() {
    int searchAge = age;
    KeyBound origin;
    if (search == null) {
      byte[] key = Arrays.copyOfRange(runStart, InternalKey.USER_KEY_OFFSET,
          runStartLength - InternalKey.TRAILER_BYTES);
      origin = ascending ? new KeyBound(family, key) : KeyBound.after(family, key);
    } else {
      origin = ascending ? new KeyBound(family, entry.userKey()) : KeyBound.after(family, entry.userKey());
      endSearch(origin);
    }
    search = emptyRanges.search(origin, ascending, searchAge, readTimestamp, pin);
    if (search != null && !seesAllWrites()) {
      search.close();
      search = null;
    }
    maySearch = search != null;
    if (search == null) return;
    stepsBeforeSearch = steps();
    beginRun();
    age = searchAge;
    seekBound(origin);
  }
}
