package nokv.history;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import nokv.history.RedisOperation.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * The keys that {@link RedisHistoryClient}s share, and what they have seen. Keys form pairs of registers, counters or
 * lists, and no operation uses two pairs, so each pair is checked alone. A pair is replaced by a new one before its
 * history becomes expensive to check. Thread-safe.
 */
public final class RedisHistory {
  private static final int OPERATIONS_A_PAIR = 300;
  /** Each unknown outcome at least doubles the orders that a checker may have to try. */
  private static final int UNKNOWN_A_PAIR = 3;
  private static final String ERROR_OF_A_FAULT = "-(CLUSTERDOWN|TRYAGAIN|LOADING|READONLY|MISCONF|EXECABORT"
      + "|ERR Outcome unknown).*";

  /** Two keys, on both sides of "m". */
  static final class Pair {
    final int number;
    private final Map<Integer, Integer> turns = new HashMap<>();
    private int answered;
    private int unknown;

    private Pair(int number) {
      this.number = number;
    }

    String key(boolean low) {
      return (char) ((low ? 'a' : 'n') + number % 11) + ":" + number;
    }
  }

  private final History<RedisOperation> history = new History<>();
  private final List<Pair> pairs = new ArrayList<>();
  private final Pair[] current;
  private final Map<String, Integer> failures = new TreeMap<>();
  private int answered;
  private int clients;
  private long values;

  /** @param width number of pairs in use at a time; fewer cause more conflicts */
  public RedisHistory(int width) {
    current = new Pair[width];
  }

  synchronized int newClient() {
    return clients++;
  }

  synchronized long newValue() {
    return ++values;
  }

  /** Returns one of the pairs in use. */
  synchronized Pair pairAt(int position) {
    int slot = Math.floorMod(position, current.length);
    Pair pair = current[slot];
    if (pair != null && pair.answered < OPERATIONS_A_PAIR && pair.unknown < UNKNOWN_A_PAIR) return pair;
    current[slot] = new Pair(pairs.size());
    pairs.add(current[slot]);
    return current[slot];
  }

  synchronized List<Pair> allPairs() {
    return List.copyOf(pairs);
  }

  long begin() {
    return history.begin();
  }

  synchronized void record(long begun, Pair pair, int client, List<String> commands, Outcome outcome, String reply) {
    int turn = pair.turns.getOrDefault(client, 0);
    var operation = new RedisOperation(pair.number, client, turn, commands, outcome, reply);
    if (outcome == Outcome.UNKNOWN) {
      history.recordUnknown(begun, operation);
      pair.unknown++;
    } else {
      history.recordResult(begun, operation);
    }
    if (outcome == Outcome.ANSWERED) {
      pair.turns.put(client, turn + 1);
      pair.answered++;
      answered++;
    } else {
      failures.merge(outcome + " " + reply.split(" ", 2)[0], 1, Integer::sum);
    }
  }

  /** Returns the number of operations with a result. */
  public synchronized int answered() {
    return answered;
  }

  /** Returns the distinct error replies so far. */
  public List<String> errors() {
    return history.calls().stream().map(call -> call.operation().reply()).filter(reply -> reply.startsWith("-"))
        .distinct().toList();
  }

  /** Returns the description of a wrong reply, or null. No client may be waiting for one. */
  public @Nullable String violation() {
    return violation(error -> false);
  }

  /** As {@link #violation()}, but accepts further error replies. Their commands must have had no effect. */
  public @Nullable String violation(Predicate<String> isInjected) {
    for (String error : errors()) {
      if (!error.matches(ERROR_OF_A_FAULT) && !isInjected.test(error)) return "no fault explains the reply " + error;
    }
    return LinearizabilityChecker.violation(
        history.calls().stream().filter(call -> call.operation().outcome() != Outcome.REFUSED).toList(),
        call -> "pair " + call.pair(), new RedisModel());
  }

  /** Writes a line for each operation: pair, client, turn, start, end, outcome, reply and commands, between tabs. */
  public void export(Path file) throws IOException {
    try (var out = Files.newBufferedWriter(file)) {
      for (RecordedCall<RedisOperation> call : history.calls()) {
        RedisOperation each = call.operation();
        out.write(each.pair() + "\t" + each.client() + "\t" + each.turn() + "\t" + call.startTime() + "\t"
            + call.endTime() + "\t" + each.outcome() + "\t" + each.reply() + "\t" + String.join("\t", each.commands())
            + "\n");
      }
    }
  }

  @Override
  public synchronized String toString() {
    return answered + " operations answered, others " + failures;
  }
}
