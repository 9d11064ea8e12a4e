package nokv.protocol.resp.server.garbage;

import java.util.Arrays;
import java.util.Objects;
import java.util.Set;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.CollectionVersion;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.LiveRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.staging.StagingRecords;
import org.jspecify.annotations.Nullable;

/** Tells for element records whether they are garbage in one state of the store. Not thread-safe. */
final class RecordJudge {
  enum Verdict {
    /** Part of a value. */
    LIVE,
    /** Beyond the ends of its list or stream, or the copy of a field that a replica no longer needs. */
    TRIMMED,
    /** No key refers to its element version. */
    ORPHAN,
    /** Staged by a command that may still run. */
    LEASED,
    /** Not known to be garbage: it may be that of another release. */
    KEPT
  }

  private final Keyspace keys;
  private final Reader state;
  private byte[] metadataKey = {};
  private @Nullable Entry metadata;
  private @Nullable LiveRecords live;
  private @Nullable Set<Long> leased;
  private @Nullable Boolean hasPrimary;

  RecordJudge(Keyspace keys, Reader state) {
    this.keys = keys;
    this.state = state;
  }

  /** Reads a metadata record once for consecutive elements of its key. */
  Verdict judge(byte[] element) {
    var collection = CollectionVersion.of(element);
    if (!Arrays.equals(metadataKey, collection.metadataKey().bytes())) {
      metadataKey = collection.metadataKey().bytes();
      metadata = state.getEntry(ColumnFamily.REDIS, metadataKey);
      live = metadata != null && Metadata.hasElements(metadata.value()) ? keys.liveRecords(metadata) : null;
    }
    if (live != null && live.collection().equals(collection)) {
      if (live.rangeOf(element) != null) return Verdict.LIVE;
      if (RedisKey.kind(element, RedisKey.terminator(element)) == ElementKind.KEPT_FIELD) {
        if (hasPrimary == null) hasPrimary = PrimaryExpiry.isInUse(state);
        return hasPrimary ? Verdict.LIVE : Verdict.TRIMMED;
      }
      return live.isTrimmed(element) ? Verdict.TRIMMED : Verdict.KEPT;
    }
    if (leased == null) leased = StagingRecords.leased(state, keys.view.store.now());
    return leased.contains(collection.version()) ? Verdict.LEASED : Verdict.ORPHAN;
  }

  /** Returns the metadata record of the last element's key; null = there is none. */
  @Nullable
  Entry metadata() {
    return metadata;
  }

  /** Returns the end of the records that share the verdict of the last element, unless that was trimmed. */
  byte[] endOfRun(byte[] element) {
    KeyRange run = live == null ? null : live.rangeOf(element);
    return Objects.requireNonNull((run == null ? RedisKey.siblings(element) : run).end());
  }
}
