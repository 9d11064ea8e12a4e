package nokv.protocol.resp.commands.call;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Maps identifiers that clients have received to what they stand for. Every gateway of a cluster has a copy, because a
 * client may present an identifier on any connection. An identifier is a hash of its value, so gateways need no
 * agreement. Beyond a size, the least recently used entries are dropped. Thread-safe.
 */
public final class SharedCache {
  /** Memory of an entry besides its value, also as a message to another gateway. */
  private static final long ENTRY_BYTES = 224;

  private final long maxBytes;
  private final BiFunction<String, byte[], @Nullable CompletionStage<?>> sendEntry;
  private final Supplier<CompletionStage<?>> sendClear;
  private final LinkedHashMap<String, byte[]> entries = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;
  private final AtomicLong generation = new AtomicLong();

  /** The stages of both functions complete when the other gateways have the change; null = there are none. */
  public SharedCache(long maxBytes, BiFunction<String, byte[], @Nullable CompletionStage<?>> sendEntry,
      Supplier<CompletionStage<?>> sendClear) {
    this.maxBytes = maxBytes;
    this.sendEntry = sendEntry;
    this.sendClear = sendClear;
  }

  public synchronized byte @Nullable [] get(String id) {
    return entries.get(id);
  }

  /** Adds an entry at all gateways before the call replies. Returns false if the identifier has another value. */
  public boolean add(Call call, String id, byte[] value) {
    if (!addHere(id, value)) return false;
    if (sendEntry.apply(id, value) instanceof CompletionStage<?> sent) call.client().delayReply(sent);
    return true;
  }

  /** Removes all entries at all gateways, and replies whether they have confirmed that. */
  public void clear(Call call) {
    clearHere();
    CompletionStage<?> sent = sendClear.get(); // now, so that later entries of the batch stay
    call.okAfter(() -> sent);
  }

  /** Adds an entry of another gateway. An identifier with two values becomes unknown, since either may be meant. */
  public synchronized void onAdded(String id, byte[] value) {
    if (!addHere(id, value) && entries.remove(id) instanceof byte[] other) bytes -= other.length + ENTRY_BYTES;
  }

  private synchronized boolean addHere(String id, byte[] value) {
    if (entries.putIfAbsent(id, value) instanceof byte[] held) return Arrays.equals(held, value);
    bytes += value.length + ENTRY_BYTES;
    while (bytes > maxBytes && entries.size() > 1) bytes -= entries.pollFirstEntry().getValue().length + ENTRY_BYTES;
    return true;
  }

  public synchronized void clearHere() {
    entries.clear();
    bytes = 0;
    generation.incrementAndGet();
  }

  /** Returns how often the cache was cleared. */
  public long generation() {
    return generation.get();
  }

  /** Returns the most recently used entries that fit into a size, the oldest first. */
  public synchronized List<Map.Entry<String, byte[]>> newest(long limitBytes) {
    var found = new ArrayList<Map.Entry<String, byte[]>>();
    long left = limitBytes;
    for (var each : entries.sequencedEntrySet().reversed()) {
      long size = each.getValue().length + ENTRY_BYTES;
      if (size > left) continue;
      left -= size;
      found.add(Map.entry(each.getKey(), each.getValue()));
    }
    return found.reversed();
  }
}
