package nokv.protocol.resp.commands.call;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * The cursors that a server remembers. Every gateway of a cluster has a copy, because a client may present a cursor on
 * any connection. Beyond a size, the oldest cursors are dropped, first those that were used already: a fast scan
 * therefore does not displace the cursor of a slow one. Thread-safe.
 */
public final class CursorTable {
  /** Memory of an entry besides its position, also as a message to another gateway. */
  private static final long ENTRY_BYTES = 224;
  /**
   * Used cursors may take the table's size divided by this. They stay for repeated commands, and for scans that share a
   * cursor.
   */
  private static final int USED_DIVISOR = 4;

  /** Where a scan continues: the next element, and how far the scan has come. */
  public record Cursor(byte[] position, ScanProgress progress) {
    long bytes() {
      return position.length + ENTRY_BYTES;
    }
  }

  /** The other gateways. */
  public interface Peers {
    /** Returns a stage that completes when they have the cursor; null = there are none. */
    @Nullable
    CompletionStage<?> sendAdded(long number, Cursor cursor);

    void sendUsed(long number);
  }

  private final long maxBytes;
  private final Peers peers;
  /** The cursors that no client has presented since they were handed out. Both maps have the oldest first. */
  private final LinkedHashMap<Long, Cursor> open = new LinkedHashMap<>();
  private final LinkedHashMap<Long, Cursor> used = new LinkedHashMap<>();
  private long openBytes;
  private long usedBytes;

  public CursorTable(long maxBytes, Peers peers) {
    this.maxBytes = maxBytes;
    this.peers = peers;
  }

  /** Adds a cursor at all gateways before the call replies. Returns false if the number has another position. */
  boolean add(Call call, long number, Cursor cursor) {
    if (!addHere(number, cursor)) return false;
    if (peers.sendAdded(number, cursor) instanceof CompletionStage<?> sent) call.client().delayReply(sent);
    return true;
  }

  /** Adds a cursor at this gateway only. A number with two positions becomes unknown, since either may be meant. */
  public synchronized void onAdded(long number, Cursor cursor) {
    if (!addHere(number, cursor)) remove(number);
  }

  private synchronized boolean addHere(long number, Cursor cursor) {
    Cursor waiting = open.get(number);
    Cursor held = waiting != null ? waiting : used.get(number);
    if (held != null && !Arrays.equals(held.position, cursor.position)) return false;
    remove(number);
    open.put(number, waiting == null ? cursor : new Cursor(cursor.position, cursor.progress.merge(waiting.progress)));
    openBytes += cursor.bytes();
    while (openBytes + usedBytes > maxBytes && open.size() + used.size() > 1) {
      remove((usedBytes > maxBytes / USED_DIVISOR || open.size() == 1 ? used : open).firstEntry().getKey());
    }
    return true;
  }

  /** Returns the cursor that a client presents, and marks it as used at all gateways; null = it is unknown. */
  @Nullable
  Cursor use(long number) {
    Cursor cursor = onUsed(number);
    if (cursor != null) peers.sendUsed(number);
    return cursor;
  }

  /** Like {@link #use}, at this gateway only. */
  public synchronized @Nullable Cursor onUsed(long number) {
    Cursor cursor = remove(number);
    if (cursor == null) return null;
    used.put(number, cursor);
    usedBytes += cursor.bytes();
    return cursor;
  }

  private @Nullable Cursor remove(long number) {
    Cursor cursor = open.remove(number);
    if (cursor != null) openBytes -= cursor.bytes();
    else if ((cursor = used.remove(number)) != null) usedBytes -= cursor.bytes();
    assert open.isEmpty() == (openBytes == 0) && used.isEmpty() == (usedBytes == 0) : "the sizes match the entries";
    return cursor;
  }

  /** Returns the newest cursors that are not used yet and fit into a size, the oldest first. */
  public synchronized List<Map.Entry<Long, Cursor>> newest(long limitBytes) {
    var found = new ArrayList<Map.Entry<Long, Cursor>>();
    long left = limitBytes;
    for (var each : open.sequencedEntrySet().reversed()) {
      if (each.getValue().bytes() > left) continue;
      left -= each.getValue().bytes();
      found.add(Map.entry(each.getKey(), each.getValue()));
    }
    return found.reversed();
  }
}
