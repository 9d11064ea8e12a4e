package nokv.protocol.resp.commands.call;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import nokv.protocol.resp.wire.ByteString;

/**
 * The state of a connection's transaction: WATCH, MULTI and the queued commands. The event loop adds requests before
 * EXEC is executed; the thread that executes WATCH adds watches, in the order of the requests.
 */
public final class MultiState {
  /** Approximate memory usage of a watched key besides its bytes, here and in the table of absent keys. */
  private static final int WATCH_BYTES = 350;
  /** Maximum number of requests that an event loop executes at once, and of watched keys that it checks. */
  private static final int MAX_PROMPT_REQUESTS = 16;

  /**
   * What WATCH has seen of a key.
   *
   * @param version of the key; 0 = it did not exist
   * @param since for an absent key of a cluster, the timestamp at which that was read; otherwise 0
   */
  public record Watch(int database, byte[] key, long version, long since) {}

  public final List<Request> requests = new ArrayList<>();
  /** The watched keys, encoded. */
  public final Map<ByteString, Watch> watched = new ConcurrentHashMap<>();
  /** True once the transaction's watches are removed. Guarded by the table of absent keys. */
  public boolean ended;
  /** Set when a watched key that did not exist is written. Thread-safe. */
  public volatile boolean absentKeyWritten;
  /** Set when a command is refused; EXEC then fails. */
  public boolean failed;
  private long requestBytes;
  /** The keys of the WATCH commands that have arrived, executed or not. */
  private volatile long announcedWatches;
  /** Written only by the thread that executes WATCH. */
  private volatile long watchedBytes;

  /** Queues a request until EXEC. */
  public void add(Request request) {
    requests.add(request);
    requestBytes += request.bytes();
  }

  /** Called by the event loop when a WATCH arrives. */
  public void announceWatches(int keys) {
    announcedWatches = announcedWatches + keys;
  }

  public boolean isWatching() {
    return announcedWatches > 0;
  }

  /** Watches a key, encoded. Returns the first watch of that key, which is the one that counts. */
  public Watch watch(ByteString key, Watch watch) {
    if (watched.putIfAbsent(key, watch) instanceof Watch first) return first;
    watchedBytes = watchedBytes + WATCH_BYTES + key.bytes().length + watch.key.length;
    return watch;
  }

  /** Approximate memory usage of the queued requests. */
  public long requestBytes() {
    return requestBytes;
  }

  /** Approximate memory usage of the queued requests and watched keys. */
  public long bytes() {
    return requestBytes + watchedBytes;
  }

  /** Returns true if one of the commands is refused when memory is short. */
  public boolean addsData() {
    return has(Flag.DENYOOM);
  }

  public boolean writes() {
    return has(Flag.WRITE);
  }

  private boolean has(Flag flag) {
    for (Request request : requests) {
      if (request.command() instanceof RedisCommand command && command.has(flag)) return true;
    }
    return false;
  }

  /** Returns true if an event loop may execute the queued commands. */
  boolean isPrompt() {
    return requests.size() <= MAX_PROMPT_REQUESTS && announcedWatches <= MAX_PROMPT_REQUESTS
        && requests.stream().allMatch(Request::isPrompt);
  }

  /**
   * The access that EXEC needs: a snapshot if nothing is written or watched, a write batch if nothing is read,
   * otherwise a serializable transaction.
   */
  public Access access() {
    if (!isWatching() && has(Flag.READONLY) && requests.stream().allMatch(Request::onlyReads)) return Access.READ;
    Access most = isWatching() ? Access.SCRIPT : Access.BLIND;
    for (Request request : requests) {
      Access each = request.access();
      if (each.compareTo(Access.ALONE) >= 0) return Access.ALONE;
      if (each != Access.NONE && each != Access.BLIND) most = Access.SCRIPT;
    }
    return most == Access.SCRIPT && isPrompt() ? Access.SERIAL : most;
  }
}
