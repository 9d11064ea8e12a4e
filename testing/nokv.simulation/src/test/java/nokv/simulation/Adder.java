package nokv.simulation;

import static nokv.simulation.Sums.FAMILY;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.ConflictException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.simulation.Sums.Addition;
import nokv.simulation.Sums.Counter;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;

/** The operations of a {@link Client} on counters. It reports all results to {@link Sums}. */
final class Adder {
  private static final int MAX_BURST = 6;

  private final Cluster cluster;
  private final Machine machine;
  private final World world;
  private final Sums sums;
  private final KvStore store;

  Adder(Cluster cluster, Machine machine) {
    this.cluster = cluster;
    this.machine = machine;
    world = cluster.world;
    sums = cluster.sums;
    store = machine.store;
  }

  /** The first counter is hot. */
  private Counter anyCounter() {
    return world.oneIn(2) ? sums.counters.getFirst() : cluster.any(sums.counters);
  }

  private List<Counter> someCounters() {
    return world.oneIn(2) ? List.of(anyCounter()) : Stream.of(anyCounter(), anyCounter()).distinct().toList();
  }

  private <T> T finish(Addition addition, Supplier<T> result) {
    try {
      return result.get();
    } catch (NoKVException e) {
      if (e instanceof ConflictException) world.fail(addition + " conflicts: " + e.getMessage());
      if (!(e instanceof OutcomeUnknownException) && !machine.isStopping()) sums.onRefused(addition, e);
      throw e;
    }
  }

  void increment() {
    Counter counter = anyCounter();
    Addition addition = sums.begin(List.of(counter));
    long amount = addition.amounts.get(counter);
    sums.onResult(addition, finish(addition, () -> store.increment(FAMILY, counter.key.bytes, amount)));
  }

  void compareAndSet() {
    Counter counter = anyCounter();
    byte[] expected = store.get(FAMILY, counter.key.bytes);
    long seen = counter.seen();
    Addition addition = sums.begin(List.of(counter));
    addition.expected = Sums.decode(expected);
    long next = addition.expected + addition.amounts.get(counter);
    long found = Sums.decode(finish(addition,
        () -> store.compareAndExchange(FAMILY, counter.key.bytes, expected, Codec.LONG.encode(next), 0)));
    if (found == addition.expected) {
      sums.onResult(addition, next);
      return;
    }
    sums.onRefused(addition, "another value");
    sums.onNewestRead(counter, seen, found);
  }

  /** Commits one transaction, or sends several without waiting. */
  void add() {
    var additions = new ArrayList<Addition>();
    var transactions = new ArrayList<Transaction>();
    try {
      for (int left = world.oneIn(2) ? 1 : 1 + world.random.nextInt(MAX_BURST); left > 0; left--) {
        transactions.add(store.begin());
        additions.add(fill(transactions.getLast()));
      }
      if (additions.size() > 1) commitTogether(transactions, additions);
      else sums.onAcknowledged(additions.getFirst(), finish(additions.getFirst(), transactions.getFirst()::commit));
    } finally {
      transactions.forEach(Transaction::close);
    }
  }

  private Addition fill(Transaction transaction) {
    Addition addition = sums.begin(someCounters());
    addition.amounts.forEach((counter, amount) -> {
      transaction.add(FAMILY, counter.key.bytes, amount);
      if (!world.oneIn(6)) return;
      long sum = Sums.decode(transaction.get(FAMILY, counter.key.bytes));
      sums.onRead(counter, transaction.startTimestamp(), sum - amount);
    });
    return addition;
  }

  private void commitTogether(List<Transaction> transactions, List<Addition> additions) {
    List<CompletionStage<Long>> commits = transactions.stream().map(Transaction::commitAsync).toList();
    var order = new ThreadOrder<Counter>(world);
    NoKVException failure = null;
    for (int i = 0; i < commits.size(); i++) {
      Addition addition = additions.get(i);
      CompletionStage<Long> commit = commits.get(i);
      try {
        sums.onAcknowledged(addition, finish(addition, () -> Fiber.await(commit)));
        order.onCommitted(addition.amounts.keySet(), addition.version());
      } catch (NoKVException e) {
        failure = e;
      }
    }
    if (failure != null) throw failure;
  }

  void readAll(Snapshot snapshot) {
    for (Counter counter : sums.counters) {
      sums.onRead(counter, snapshot.timestamp(), Sums.decode(snapshot.get(FAMILY, counter.key.bytes)));
    }
  }
}
