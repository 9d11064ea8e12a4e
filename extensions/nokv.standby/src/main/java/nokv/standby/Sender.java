package nokv.standby;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import nokv.api.Change;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.TransactionOptions;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.feed.ChangeFollower;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyRecord.Position;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How a source is read
 *
 * The first copy is the state at the version at which the feed was created. The feed keeps that state, so any page of
 * it can be read at any time, and the standby continues at the key after its last page.
 *
 * Then come rounds: all changes from the standby's version up to that of a new snapshot. So the standby goes from one
 * state of the source to another. A round that is interrupted begins anew.
 *
 * A source without synced writes can lose its last commits, after the standby has received them. It loses a suffix of
 * its commits. So before changes are sent, the feed's record is written again, and the standby stores the version of
 * that write. A source whose record is older has lost it, and is not followed any further.
 */

/** Reads a store for one standby. */
final class Sender implements Source {
  static final long PAGE_BYTES = 4 << 20;
  private static final long MIN_PAUSE_NANOS = Duration.ofMillis(10).toNanos();
  private static final long MAX_PAUSE_NANOS = Duration.ofSeconds(1).toNanos();
  /** After a round with few changes, the pause is so many times its duration. */
  private static final int PAUSE = 4;

  private final KvStore store;
  private final Environment environment;
  private final long pageBytes;
  /** Watches the families that are known to be written. It has no snapshot between requests: the feed keeps history. */
  private final ChangeFollower follower;
  private volatile @Nullable ChangeRound round;
  /** The version of the last round, if that has reached the present. */
  private long current;
  private long pausedUntilNanos;
  private volatile boolean closed;

  Sender(KvStore store, Environment environment, long pageBytes) {
    this.store = store;
    this.environment = environment;
    this.pageBytes = pageBytes;
    follower = new ChangeFollower(store, environment.timer(), ColumnFamily.DEFAULT, KeyRange.ALL);
    follower.watch(ColumnFamily.REDIS);
  }

  @Override
  public synchronized Page read(Request request) {
    if (closed) throw new ClosedException("the source is stopping");
    var feed = new SourceFeed(store, request.standby());
    Position position = request.standby().position();
    if (position.confirmed() == 0) {
      Position first = feed.begin(environment.random().getAsLong());
      return new Page(first, Page.Kind.PART, store.now(), List.of());
    }
    HistoryHold.State hold = feed.check();
    if (request.standby().phase() == Phase.COPYING) {
      return readStored(position);
    }
    boolean continues = false;
    try {
      Page page = readChanges(request, feed, hold.held());
      continues = page.kind() == Page.Kind.PART;
      return page;
    } finally {
      if (!continues || closed) endRound();
    }
  }

  private Page readStored(Position from) {
    var writes = new ArrayList<WriteBatch.Write>();
    long bytes = 0;
    List<ColumnFamily> families = CopiedData.FAMILIES.stream().dropWhile(each -> each.id() != from.family()).toList();
    try (var state = store.begin(TransactionOptions.managed(from.version()))) {
      for (ColumnFamily family : families) {
        KeyRange rest = family.id() == from.family() ? KeyRange.from(from.key()) : KeyRange.ALL;
        try (Cursor cursor = state.scan(family, rest, Direction.FORWARD)) {
          while (cursor.next()) {
            byte[] key = cursor.key();
            if (bytes >= pageBytes) {
              var next = new Position(from.sourceId(), from.version(), from.confirmed(), family.id(), key);
              return new Page(next, Page.Kind.PART, store.now(), writes);
            }
            if (!CopiedData.contains(family, key)) continue;
            byte[] value = cursor.value();
            writes.add(new WriteBatch.Put(family, key, value, cursor.expiryMillis()));
            bytes += ChangeRound.CHANGE_BYTES + key.length + (long) value.length;
          }
        }
      }
    }
    return new Page(at(from, from.version(), from.confirmed()), Page.Kind.LAST, store.now(), writes);
  }

  private static Position at(Position from, long version, long confirmed) {
    return new Position(from.sourceId(), version, confirmed, 0, new byte[0]);
  }

  private Page readChanges(Request request, SourceFeed feed, long held) {
    Position from = request.standby().position();
    ChangeRound reading = request.page() == 0 ? beginRound(from.version(), request.waits()) : round;
    if (reading == null || reading.after() != from.version() || reading.pages() != request.page()) {
      throw new UnavailableException("the transfer of changes was interrupted, and begins anew");
    }
    long began = environment.clock().nanos();
    var batch = new WriteBatch();
    for (Change change : reading.next()) {
      byte[] value = change.value();
      if (value == null) batch.delete(change.family(), change.key());
      else batch.put(change.family(), change.key(), value, change.expiryMillis());
      follower.watch(change.family());
    }
    Page.Kind kind = reading.hasNext() ? Page.Kind.PART : reading.reachesPresent() ? Page.Kind.CURRENT : Page.Kind.LAST;
    if (kind == Page.Kind.CURRENT && reading.pages() == 1 && batch.byteSize() < pageBytes / 16) {
      long now = environment.clock().nanos();
      current = reading.until();
      pausedUntilNanos = now + Math.clamp(PAUSE * (now - began), MIN_PAUSE_NANOS, MAX_PAUSE_NANOS);
    }
    boolean confirms = kind != Page.Kind.PART
        && (!batch.isEmpty() || reading.pages() > 1 || request.acknowledged() > held);
    long confirmed = confirms ? feed.confirm(request.acknowledged()) : from.confirmed();
    return new Page(at(from, reading.until(), confirmed), kind, store.now(), batch.writes());
  }

  private ChangeRound beginRound(long after, boolean waits) {
    endRound();
    Duration pause = Duration.ZERO;
    if (waits && after == current) {
      awaitWrite();
      pause = Duration.ofNanos(pausedUntilNanos - environment.clock().nanos());
    }
    try {
      Snapshot present = Stages.await(follower.nextTarget(pause));
      var _ = follower.awaitWrite(); // begins the wait of the next round
      var begun = new ChangeRound(store, CopiedData.FAMILIES,
          change -> CopiedData.contains(change.family(), change.key()), after, present, pageBytes);
      round = begun;
      return begun;
    } finally {
      follower.release();
    }
  }

  /** Only a hint: the writes of other families are found by the next round, at most a second later. */
  private void awaitWrite() {
    var over = follower.awaitWrite().handle((written, error) -> true).toCompletableFuture();
    var limit = environment.timer().schedule(Duration.ofNanos(MAX_PAUSE_NANOS), () -> over.complete(false));
    Stages.await(over);
    limit.cancel();
  }

  private void endRound() {
    ChangeRound ended = round;
    round = null;
    if (ended != null) ended.close();
  }

  @Override
  public void dropFeed(StandbyRecord standby) {
    new SourceFeed(store, standby).drop();
  }

  @Override
  public void close() {
    closed = true;
    if (round instanceof ChangeRound reading) reading.close();
  }
}
