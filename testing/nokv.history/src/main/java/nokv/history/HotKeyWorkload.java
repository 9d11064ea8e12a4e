package nokv.history;

import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Redis clients that all write the same few keys: counters in a string, a large hash and a sorted set, and a queue with
 * blocked pops. A counter is linearizable if its results are unique and follow real time, like timestamps. The keys
 * begin with different letters, so that region bounds separate them. Thread-safe.
 */
public final class HotKeyWorkload {
  /** Enough fields that the hash stores them as records of their own. */
  private static final int FIELDS = 600;

  /** A connection to a server. */
  @FunctionalInterface
  public interface Client {
    /** Sends an inline command, and returns the reply as it was sent. */
    String call(String line) throws IOException;
  }

  /** @param read the command that returns the value */
  private record Counter(String read, History<Long> results, AtomicLong unknown) {
    Counter(String read) {
      this(read, new History<>(), new AtomicLong());
    }
  }

  private final Counter string = new Counter("GET c:hot");
  private final Counter field = new Counter("HGET h:hot n");
  private final Counter score = new Counter("ZSCORE z:hot n");
  private final AtomicLong items = new AtomicLong();
  private final Set<Long> pushed = ConcurrentHashMap.newKeySet();
  private final Set<Long> popped = ConcurrentHashMap.newKeySet();
  private final AtomicLong unknownPops = new AtomicLong();
  private volatile @Nullable String wrong;

  /** Creates the keys. */
  public HotKeyWorkload(Client client) throws IOException {
    var fields = new StringBuilder("HSET h:hot n 0");
    for (int i = 0; i < FIELDS; i++) fields.append(" f").append(i).append(" v");
    for (String command : List.of("SET c:hot 0", fields.toString(), "ZADD z:hot 0 n")) client.call(command);
  }

  /** Executes a random operation. After an exception the connection must not be used again. */
  public void step(Client client, RandomGenerator random) throws IOException {
    switch (random.nextInt(10)) {
      case 0, 1 -> increment(string, client, "INCR c:hot");
      case 2 -> incrementWatched(client);
      case 3 -> increment(field, client, "HINCRBY h:hot n 1");
      case 4 -> increment(field, client, "EVAL \"local n = redis.call('hget', KEYS[1], 'n') + 1 "
          + "redis.call('zrange', KEYS[2], 0, 0) redis.call('hset', KEYS[1], 'n', n) return n\" 2 h:hot z:hot");
      case 5 -> increment(score, client, "ZINCRBY z:hot 1 n");
      case 6 -> increment(score, client, "EVAL \"local n = redis.call('zpopmin', KEYS[1])[2] + 1 "
          + "redis.call('zadd', KEYS[1], n, 'n') return n\" 1 z:hot");
      case 7 -> push(client);
      default -> pop(client, "BLPOP q:hot 0.02");
    }
  }

  private void increment(Counter counter, Client client, String command) throws IOException {
    long begun = counter.results.begin();
    String reply = call(client, command, counter.unknown);
    if (!reply.startsWith("-")) counter.results.recordResult(begun, lastNumber(reply));
  }

  private void incrementWatched(Client client) throws IOException {
    long begun = string.results.begin();
    String watch = client.call("WATCH c:hot");
    String value = client.call("GET c:hot");
    if (watch.startsWith("-") || value.startsWith("-")) {
      client.call("UNWATCH");
      return;
    }
    long next = lastNumber(value) + 1;
    client.call("MULTI");
    client.call("SET c:hot " + next);
    if (call(client, "EXEC", string.unknown).startsWith("*1")) string.results.recordResult(begun, next);
  }

  private void push(Client client) throws IOException {
    long item = items.incrementAndGet();
    if (client.call("RPUSH q:hot " + item).startsWith(":")) pushed.add(item);
  }

  /** Returns false if no item came. */
  private boolean pop(Client client, String command) throws IOException {
    String reply = call(client, command, unknownPops);
    if (reply.startsWith("-") || reply.endsWith("-1\r\n")) return false;
    if (!popped.add(lastNumber(reply))) wrong = "item " + lastNumber(reply) + " was popped twice";
    return true;
  }

  /** Sends a command, and counts it if it is unknown whether it was executed. */
  private String call(Client client, String command, AtomicLong unknown) throws IOException {
    unknown.incrementAndGet();
    String reply = client.call(command);
    if (reply.startsWith("-ERR Outcome unknown")) return reply;
    unknown.decrementAndGet();
    if (reply.startsWith("-ERR") || reply.startsWith("-WRONGTYPE")) wrong = command + " replied " + reply;
    return reply;
  }

  private static long lastNumber(String reply) {
    String[] lines = reply.split("\r\n");
    return Long.parseLong(lines[lines.length - 1].replace(":", ""));
  }

  /**
   * Checks all results against each other and against the final state. Call it after the last step.
   *
   * @return description of a violation, or null
   */
  public @Nullable String violation(Client client) throws IOException {
    for (Counter counter : List.of(string, field, score)) {
      String order = TimestampChecker.violation(counter.results.calls());
      if (order != null) return counter.read + ": " + order;
      long known = counter.results.calls().size();
      long value = lastNumber(client.call(counter.read));
      if (value < known || value > known + counter.unknown.get()) {
        return counter.read + " is " + value + " after " + known + " increments and " + counter.unknown
            + " unknown ones";
      }
    }
    boolean more = true;
    while (more) more = pop(client, "LPOP q:hot");
    long lost = pushed.stream().filter(item -> !popped.contains(item)).count();
    return lost > unknownPops.get() ? lost + " items are lost, with " + unknownPops + " unknown pops" : wrong;
  }

  /** Returns the number of successful operations of the rarest kind. */
  public long least() {
    return List.of(string, field, score).stream().mapToLong(counter -> counter.results.calls().size())
        .reduce(popped.size(), Math::min);
  }
}
