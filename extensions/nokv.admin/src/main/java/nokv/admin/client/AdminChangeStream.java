package nokv.admin.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import nokv.admin.text.ChangeText;
import nokv.admin.text.JsonFields;
import nokv.admin.text.KeyValueText;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.api.UnavailableException;
import nokv.service.JsonTrees;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** Changes of a running node, with or without the name of a feed. The node has the state of the stream. */
final class AdminChangeStream implements Feed {
  private final AdminClient client;
  private volatile String next;
  private volatile boolean closed;

  private AdminChangeStream(AdminClient client, String next) {
    this.client = client;
    this.next = next;
  }

  /**
   * Begins a stream.
   *
   * @param query the family, the range, and the name of a feed
   * @param after the version to begin after; 0 = with the stored entries
   */
  static AdminChangeStream open(AdminClient client, String query, long after, ChangeOption... options) {
    List<ChangeOption> chosen = List.of(options);
    JsonFields opened = client.request("POST", "/data/changes" + query + "&from="
        + (chosen.contains(ChangeOption.ONLY_NEW) ? "now" : after)
        + (chosen.contains(ChangeOption.PREVIOUS_VALUES) ? "&previous=1" : ""), null);
    return new AdminChangeStream(client, opened.text("next"));
  }

  @Override
  public ChangeBatch next() {
    return next("");
  }

  private ChangeBatch next(String wait) {
    if (closed) throw closedException();
    try {
      JsonFields answer = client.request("GET", "/data/changes?next=" + next + wait, null);
      var changes = new ArrayList<Change>();
      for (JsonFields row : answer.objects("changes")) changes.add(complete(row));
      next = answer.text("next");
      return new ChangeBatch(changes, answer.optionalNumber("resolved"),
          Base64.getDecoder().decode(answer.text("position")));
    } catch (NoKVException e) {
      if (closed) throw closedException();
      throw e instanceof ConflictException ? ended(e) : e;
    }
  }

  private static ClosedException ended(NoKVException answer) {
    return new ClosedException(String.valueOf(answer.getMessage()), answer);
  }

  /** Returns a change, and reads the values that were cut. */
  private Change complete(JsonFields row) {
    Change cut = ChangeText.parse(row);
    byte[] value = row.has("after_bytes") ? read(cut.family(), cut.key(), cut.version()) : cut.value();
    byte[] previous = row.has("before_bytes")
        ? read(cut.family(), cut.key(), cut.version() - 1)
        : cut.previous();
    return new Change(cut.family(), cut.key(), value, cut.expiryMillis(), previous, cut.version(), cut.transaction());
  }

  /** Reads a value at a version, which the stream keeps until the next request. */
  private byte @Nullable [] read(ColumnFamily family, byte[] key, long version) {
    try {
      return new AdminSnapshot(client, version).get(family, key);
    } catch (SnapshotTooOldException e) {
      // One of the stored entries at the beginning: its version may be old, but it is most probably the newest.
      Entry newest = new AdminStore(client).getEntry(family, key);
      if (newest != null && newest.version() == version) return newest.value();
      throw new SnapshotTooOldException("the value of key " + KeyValueText.formatKey(key)
          + " was overwritten while it was read in parts; begin again", e);
    }
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync() {
    return Stages.on(Runnable::run, this::next);
  }

  @Override
  public CompletionStage<ChangeBatch> nextAsync(Duration wait) {
    return Stages.on(Runnable::run,
        () -> next("&wait=" + Math.clamp(TimeUnit.MILLISECONDS.convert(wait), 0, Integer.MAX_VALUE)));
  }

  @Override
  public void acknowledge(ChangeBatch batch) {
    try {
      client.postRepeatably("/data/changes/acknowledge?next=" + next,
          JsonTrees.write(Map.of("position", Base64.getEncoder().encodeToString(batch.position()))));
    } catch (ConflictException e) {
      throw ended(e);
    } catch (OutcomeUnknownException e) {
      throw new UnavailableException("the connection to the running node (" + client.address() + ") has failed; open "
          + "the feed again, which may repeat the last changes", e);
    }
  }

  @Override
  public void acknowledge(ChangeBatch batch, Transaction transaction) {
    throw new InvalidArgumentException(
        "a transaction on a running node takes no acknowledgement; acknowledge the batch after the commit");
  }

  @Override
  public void seek(byte[] position) {
    throw new InvalidArgumentException("a feed of a running node continues where it was acknowledged; open it again");
  }

  private static ClosedException closedException() {
    return new ClosedException("the stream of changes was closed");
  }

  @Override
  public void close() {
    if (closed) return;
    closed = true;
    try {
      client.postRepeatably("/data/changes/close?next=" + next, null);
    } catch (NoKVException e) {
      // The node ends the stream by itself after some minutes, or has stopped.
    }
  }
}
