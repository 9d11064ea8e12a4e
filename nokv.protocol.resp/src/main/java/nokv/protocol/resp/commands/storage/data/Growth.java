package nokv.protocol.resp.commands.storage.data;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.protocol.resp.commands.storage.data.LargeRecords.Kind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;

/*
 * How the growth of a commit is counted
 *
 * A write adds its bytes and subtracts those that it replaces. These are looked up if the record is large, or was when
 * this process last saw it (`LargeRecords`). Of the other writes, only a sample is looked up, which counts for all: the
 * sum is right on average, and most writes cost no read.
 *
 * The body of a string counts with its metadata record, which has the length. So no body is read for its size.
 */
/** How one commit changes the size of the data, see {@link DataSize}. Not thread-safe. */
public final class Growth {
  /** The last write of a record that is or was large. */
  private record LargeWrite(Kind kind, long bytes) {}

  private final DataSize size;
  /** Reads do not see the writes of a batch without a transaction. */
  private final Map<ByteString, LargeWrite> largeWrites = new HashMap<>();
  /** Each takes the version of the commit, and returns a correction in bytes. */
  private final List<LongFunction<CompletionStage<Long>>> late = new ArrayList<>();
  private long bytes;
  private long shrinksMillis = DataSize.NEVER;

  Growth(DataSize size) {
    this.size = size;
  }

  void begin() {
    largeWrites.clear();
    late.clear();
    bytes = 0;
    shrinksMillis = DataSize.NEVER;
  }

  void onCommitted() {
    if (largeWrites.isEmpty()) return;
    // A collection goes last, so that none of its own elements takes its slot.
    for (Kind kind : Kind.values()) {
      largeWrites.forEach((key, write) -> {
        if (write.kind == kind) size.large.set(key.bytes(), kind);
      });
    }
  }

  /** Returns by how much the commit changes the size of the data. */
  public long bytes() {
    return bytes;
  }

  /** Passes on the corrections of {@link #bytes} that need an answer of the store, when that arrives. */
  public void forEachCorrection(long commitVersion, LongConsumer action) {
    assert late.isEmpty() || commitVersion > 0 : "only a client's batch defers lookups, and it knows its version";
    for (var correction : late) correction.apply(commitVersion).thenAccept(action::accept);
  }

  /** Returns from when the commit makes the estimate too high, see {@link DataSize#expectDecrease}. */
  public long shrinksMillis() {
    return shrinksMillis;
  }

  boolean isMeasured() {
    return size.isMeasured();
  }

  void set(long growthBytes) {
    bytes = growthBytes;
  }

  void subtract(long deletedBytes) {
    if (isMeasured()) bytes -= Math.min(deletedBytes, size.bytes());
  }

  void expectDecrease(long millis) {
    if (isMeasured()) shrinksMillis = Math.min(shrinksMillis, millis);
  }

  /** Returns what a record is known to be now: for certain if this commit has written it, otherwise as a hint. */
  Kind kindOf(byte[] encoded) {
    return lastWrite(encoded) instanceof LargeWrite write ? write.kind : size.large.get(encoded);
  }

  private @Nullable LargeWrite lastWrite(byte[] encoded) {
    return largeWrites.isEmpty() ? null : largeWrites.get(new ByteString(encoded));
  }

  /**
   * Counts a write, before it is made.
   *
   * @param value null = deleted
   */
  void add(StoreView view, byte[] encoded, byte @Nullable [] value, boolean isMetadata) {
    boolean measured = isMeasured();
    if (!isMetadata && (!measured || StringBody.isKey(encoded))) return;
    long written = recordBytes(encoded, value, isMetadata);
    Kind kind = isMetadata && value != null && Metadata.hasElements(value)
        ? StringBody.isReference(value) ? Kind.BODY : Kind.ELEMENTS
        : size.isLarge(written) ? Kind.VALUE : Kind.SMALL;
    LargeWrite last = lastWrite(encoded);
    Kind before = last != null ? last.kind : size.large.get(encoded);
    // The metadata record of a collection is small, and its elements count by themselves.
    boolean exact = last != null || before != kind || kind == Kind.VALUE || kind == Kind.BODY;
    if (exact) largeWrites.put(new ByteString(encoded), new LargeWrite(kind, written));
    if (!measured) return;
    bytes += written;
    boolean wasRead = isMetadata && value == null; // as by DEL
    if (last != null) bytes -= last.bytes;
    else subtractReplaced(view, encoded, written, isMetadata, exact || wasRead ? 1 : size.nextWeight());
  }

  private void subtractReplaced(StoreView view, byte[] encoded, long written, boolean isMetadata, int weight) {
    if (weight == 0) return;
    try {
      bytes -= weight * recordBytes(encoded, view.reader.get(Keyspace.REDIS, encoded), isMetadata);
    } catch (RerunException e) {
      if (!e.isMiss()) throw e;
      // The size is not worth a wait, so it is guessed. Filters exclude most absent keys without a disk read, but any
      // other miss says nothing about the key.
      long guessed = Math.max(written, encoded.length);
      bytes -= weight * guessed;
      boolean shrinks = !size.isLarge(written) && size.large.get(encoded) != Kind.SMALL;
      if (shrinks || !e.fillsCache()) correctLater(view, encoded, isMetadata, guessed, weight);
    }
  }

  /** Looks up the replaced record at a fixed version, because the commit can overtake the read. */
  private void correctLater(StoreView view, byte[] encoded, boolean isMetadata, long guessedBytes, int weight) {
    BiFunction<byte @Nullable [], @Nullable Throwable, Long> correction = (old, failure) -> failure == null
        ? weight * (guessedBytes - recordBytes(encoded, old, isMetadata))
        : 0;
    if (view.sharedStore && !view.hasSnapshot()) {
      // A snapshot would wait for its timestamp. A cluster keeps the replaced version until the safe point passes it.
      KvStore store = view.store;
      late.add(version -> store.getAtAsync(Keyspace.REDIS, encoded, version - 1)
          .thenApply(old -> old == null ? null : old.value()).handle(correction));
      return;
    }
    Snapshot before = view.hasSnapshot() ? null : view.store.snapshot();
    CompletionStage<Long> corrected = (before == null ? view.reader : before).getAsync(Keyspace.REDIS, encoded)
        .whenComplete((_, _) -> {
          if (before != null) before.close();
        }).handle(correction);
    late.add(_ -> corrected);
  }

  private static long recordBytes(byte[] encoded, byte @Nullable [] value, boolean isMetadata) {
    if (value == null) return 0;
    long own = (long) encoded.length + value.length;
    return isMetadata && StringBody.isReference(value) ? own + StringBody.recordBytes(encoded, value) : own;
  }
}
