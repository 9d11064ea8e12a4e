package nokv.history;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import nokv.history.RedisHistory.Pair;
import nokv.history.RedisOperation.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * A Redis client that makes up pipelines and records their replies in a {@link RedisHistory}. Its caller owns the
 * connection, which may be real or simulated. Not thread-safe.
 */
public final class RedisHistoryClient {
  /** Executes each argument as a command. */
  private static final String SCRIPT = "local r = {} for i, c in ipairs(ARGV) do local w = {} "
      + "for s in string.gmatch(c, '%S+') do w[#w + 1] = s end r[i] = redis.call(unpack(w)) end return r";
  /** In one pipeline. Every other one only reads, so that a lost pipeline leaves few unknown outcomes on a pair. */
  private static final int OPERATIONS_A_PAIR = 6;
  /** Few, so that the watches of different clients meet. */
  private static final int WATCHED_PAIRS = 3;
  /** Stands for a reply that has not arrived. */
  private static final String LOST = "lost";

  /** What a client sends. */
  public enum Role {
    READER,
    /** Also writes, and uses MULTI, DISCARD and WATCH. */
    WRITER,
    /** Also runs scripts. */
    SCRIPTER,
    /** Reads every pair that was in use before its creation, once. That reveals writes that were lost later. */
    AUDITOR
  }

  private enum Type {
    REGISTER, COUNTER, LIST;

    static Type of(Pair pair) {
      return values()[pair.number % values().length];
    }
  }

  private record Watch(Pair pair, String key, String value) {}

  private final RedisHistory history;
  private final Role role;
  private final int longestPipeline;
  private final RandomGenerator random;
  private final int number;
  private final Queue<Pair> unaudited = new ArrayDeque<>();
  /** One for each request that has no reply yet. */
  private final Queue<Consumer<String>> receivers = new ArrayDeque<>();
  private final StringBuilder requests = new StringBuilder();
  private RedisReplies replies = new RedisReplies();
  private long begun;
  private boolean watching;
  private @Nullable Watch watch;

  /** @param longestPipeline in operations */
  public RedisHistoryClient(RedisHistory history, Role role, int longestPipeline, RandomGenerator random) {
    this.history = history;
    this.role = role;
    this.longestPipeline = longestPipeline;
    this.random = random;
    number = history.newClient();
    if (role == Role.AUDITOR) unaudited.addAll(history.allPairs());
  }

  /** Returns the next inline commands to send. The client must not be waiting. */
  public String nextPipeline() {
    requests.setLength(0);
    begun = history.begin();
    if (role == Role.AUDITOR) {
      for (int i = 0; i < longestPipeline && !unaudited.isEmpty(); i++) audit(unaudited.remove());
      return requests.toString();
    }
    if (watch instanceof Watch held) commit(held);
    watch = null;
    // The server has separate paths for single commands, and for pipelines without transactions and scripts.
    int count = random.nextInt(4) == 0 ? 1 : 1 + random.nextInt(longestPipeline);
    boolean plain = role == Role.READER || random.nextBoolean();
    int position = random.nextInt();
    for (int i = 0; i < count; i++) {
      Pair pair = history.pairAt(position + i / OPERATIONS_A_PAIR);
      if (role == Role.READER || i % 2 == 1) single(pair, command(pair, true));
      else if (plain || random.nextBoolean()) single(pair, command(pair));
      else compound(pair);
    }
    Pair watched = history.pairAt(random.nextInt(WATCHED_PAIRS));
    if (!plain && Type.of(watched) != Type.LIST) watch(watched);
    return requests.toString();
  }

  /** Returns true until all replies to the last pipeline have arrived. */
  public boolean isWaiting() {
    return !receivers.isEmpty();
  }

  /** Returns true if an auditor has read all pairs. */
  public boolean isDone() {
    return role == Role.AUDITOR && unaudited.isEmpty() && !isWaiting();
  }

  /** Takes the next bytes from the server. */
  public void receive(String bytes) {
    replies.add(bytes);
    for (String reply; (reply = replies.next()) != null;) {
      if (receivers.isEmpty()) throw new AssertionError("client " + number + " has no request for the reply " + reply);
      receivers.remove().accept(reply);
    }
  }

  /** Records the unanswered writes as unknown. The next pipeline needs a new connection. */
  public void onDisconnected() {
    while (isWaiting()) receivers.remove().accept(LOST);
    replies = new RedisReplies();
    watch = null;
  }

  private String command(Pair pair) {
    return command(pair, false);
  }

  private String command(Pair pair, boolean onlyReads) {
    boolean low = random.nextBoolean();
    String key = pair.key(low);
    String other = pair.key(!low);
    long value = history.newValue();
    int dice = random.nextInt(onlyReads ? 2 : 7);
    if (Type.of(pair) == Type.LIST) {
      return switch (dice) {
        case 0, 1 -> "LRANGE " + key + " 0 -1";
        case 2, 3 -> "RPUSH " + key + " " + value;
        case 4, 5 -> "LPOP " + key;
        default -> "LMOVE " + key + " " + other + " LEFT RIGHT";
      };
    }
    if (dice < 2) return dice == 0 ? "GET " + key : "MGET " + key + " " + other;
    if (Type.of(pair) == Type.COUNTER) return "INCRBY " + key + " " + value;
    if (dice == 2) return "MSET " + key + " " + value + " " + other + " " + value;
    return (dice < 5 ? "SET " : "GETSET ") + key + " " + value;
  }

  private void single(Pair pair, String command) {
    send(command, reply -> recordSingle(pair, command, reply));
  }

  private void compound(Pair pair) {
    boolean onlyReads = random.nextInt(6) == 0;
    List<String> commands = List.of(command(pair, onlyReads), command(pair, onlyReads));
    if (role == Role.SCRIPTER && random.nextBoolean()) {
      send((onlyReads ? "EVAL_RO" : "EVAL") + " \"" + SCRIPT + "\" 2 " + pair.key(true) + " " + pair.key(false) + " \""
          + String.join("\" \"", commands) + "\"", reply -> record(pair, commands, reply));
    } else if (random.nextInt(10) == 0) {
      queue(commands);
      send("DISCARD", reply -> history.record(begun, pair, number, commands, Outcome.REFUSED, "discarded"));
    } else {
      queue(commands);
      send("EXEC", reply -> record(pair, commands, reply));
    }
  }

  /** Ends a pipeline, because any EXEC would end the watch. The next pipeline begins with {@link #commit}. */
  private void watch(Pair pair) {
    String key = pair.key(random.nextBoolean());
    send("WATCH " + key, reply -> watching = reply.equals("OK"));
    send("GET " + key, reply -> {
      recordSingle(pair, "GET " + key, reply);
      if (watching && !isFailure(reply)) watch = new Watch(pair, key, reply);
    });
  }

  /** A key never has a value twice, so it is unchanged if it has the value that was read. */
  private void commit(Watch held) {
    // The requests of one pipeline share a batch, as those of different clients do only by chance.
    if (random.nextInt(3) == 0) single(held.pair, command(held.pair));
    var commands = new ArrayList<>(List.of(command(held.pair), command(held.pair)));
    queue(commands);
    commands.addFirst("WATCHED " + held.key + " " + held.value);
    send("EXEC", reply -> record(held.pair, commands, reply));
  }

  private void audit(Pair pair) {
    String read = Type.of(pair) == Type.LIST ? "LRANGE %s 0 -1" : "GET %s";
    List<String> commands = List.of(read.formatted(pair.key(true)), read.formatted(pair.key(false)));
    queue(commands);
    send("EXEC", reply -> {
      record(pair, commands, reply);
      if (isFailure(reply)) unaudited.add(pair);
    });
  }

  private void queue(List<String> commands) {
    expect("MULTI", "OK");
    for (String command : commands) expect(command, "QUEUED");
  }

  private void expect(String request, String expected) {
    send(request, reply -> {
      if (!reply.equals(expected) && !isFailure(reply)) {
        throw new AssertionError(request + " got the reply " + reply + ", expected " + expected);
      }
    });
  }

  private void send(String request, Consumer<String> receiver) {
    requests.append(request).append("\r\n");
    receivers.add(receiver);
  }

  private void recordSingle(Pair pair, String command, String reply) {
    record(pair, List.of(command), isFailure(reply) ? reply : "[" + reply + "]");
  }

  private void record(Pair pair, List<String> commands, String reply) {
    Outcome outcome = isFailure(reply) || reply.equals("nil") ? Outcome.REFUSED : Outcome.ANSWERED;
    boolean unknown = (reply.equals(LOST) || reply.startsWith("-ERR Outcome unknown"))
        && !commands.stream().allMatch(command -> command.matches("(GET|MGET|LRANGE|WATCHED) .*"));
    history.record(begun, pair, number, commands, unknown ? Outcome.UNKNOWN : outcome, reply);
  }

  private static boolean isFailure(String reply) {
    return reply.startsWith("-") || reply.equals(LOST);
  }
}
