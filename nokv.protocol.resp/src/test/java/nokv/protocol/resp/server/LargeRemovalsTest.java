package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ColumnFamily;
import nokv.api.DiskFullException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.runtime.commit.BatchWriter;
import nokv.spi.ForwardingKvStore;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.WriteSet;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: a removal of many elements does not write those that stay, and has no size limit. Method: the store counts the
 * bytes of puts. The model is a second key, which gets only the elements that must stay.
 */
@Tag("extended")
final class LargeRemovalsTest {
  /** Long enough that a quarter of a collection is a large change. */
  private static final String KEY = "k".repeat(200);
  private static final int SIZE = 18_000;
  private static final int QUARTER = SIZE / 4;
  private static final int FIRST = 100_000;

  private final List<AutoCloseable> opened = new ArrayList<>();
  private final AtomicLong putBytes = new AtomicLong();
  private final AtomicLong mostWrites = new AtomicLong();
  private volatile boolean refusesStaging;
  private boolean hasOldLayouts;
  private TestServer server;
  private RawClient client;

  /** @param element returns the arguments that add the element with a number */
  private record Kind(String add, IntFunction<String> element) {}

  private static final Kind LIST = new Kind("RPUSH", i -> "x".repeat(170) + i);
  private static final Kind REPEATED = new Kind("RPUSH", i -> "x".repeat(170) + (i < FIRST + 2 * QUARTER ? i % 2 : i));
  private static final Kind SET = new Kind("SADD", i -> "" + i);
  private static final Kind HASH = new Kind("HSET", i -> i + " v");
  /** The orders by member and by score differ, and each score occurs twice. */
  private static final Kind SCORES = new Kind("ZADD", i -> i / 2 + " " + i / 2 % 7 + "m" + i);
  private static final Kind NAMES = new Kind("ZADD", i -> "0 " + i);
  private static final Kind MIXED_NAMES = new Kind("ZADD", i -> i % 3 + " " + i);

  /** @param removed tells by its index whether an element goes */
  private record Removal(Kind kind, String command, IntPredicate removed) {}

  private static List<Removal> removals(int count) {
    IntPredicate lowest = i -> i < count;
    IntPredicate highest = i -> i >= SIZE - count;
    IntPredicate inner = i -> i >= 100 && i < 100 + count;
    String names = IntStream.range(0, count).mapToObj(i -> " " + (FIRST + i)).collect(Collectors.joining());
    String byName = "ZREMRANGEBYLEX @ [" + (FIRST + 100) + " (" + (FIRST + 100 + count);
    return List.of(new Removal(LIST, "LTRIM @ " + count + " -1", lowest), new Removal(LIST, "RPOP @ " + count, highest),
        new Removal(SET, "SREM @" + names, lowest), new Removal(HASH, "HDEL @" + names, lowest),
        new Removal(NAMES, "ZREM @" + names, lowest), new Removal(NAMES, byName, inner),
        new Removal(MIXED_NAMES, byName, inner),
        new Removal(SCORES, "ZREMRANGEBYRANK @ 101 " + (100 + count), i -> inner.test(i - 1)),
        new Removal(SCORES, "ZREMRANGEBYSCORE @ -inf (" + (FIRST + count) / 2, lowest),
        new Removal(SCORES, "ZMPOP 1 @ MAX COUNT " + count, highest));
  }

  private <T extends AutoCloseable> T open(T resource) {
    opened.addFirst(resource);
    return resource;
  }

  @AfterEach
  void stop() throws Exception {
    while (!opened.isEmpty()) opened.removeFirst().close();
  }

  private void start(int level, boolean shared, String maxCommit) throws IOException {
    KvStore store = new ForwardingKvStore(
        NoKV.options().vfs("mem").set("engine.sync", "none").set("txn.max_transaction_size", maxCommit).open()) {
      @Override
      public long write(WriteBatch batch) {
        for (WriteBatch.Write each : batch.writes()) {
          // Like a cluster, which still takes the leases.
          if (refusesStaging && each.family().equals(ColumnFamily.REDIS)) throw new DiskFullException("no space");
          if (each instanceof WriteBatch.Put put) putBytes.addAndGet((long) put.key().length + put.value().length);
        }
        return inner.write(batch);
      }

      @Override
      public Transaction begin(TransactionOptions options) {
        return new Counting(inner.begin(options));
      }
    };
    server = open(shared ? TestServer.gateway(store) : TestServer.on(store));
    hasOldLayouts = level == 1;
    client = open(server.client());
  }

  private final class Counting extends ForwardingTransaction {
    Counting(Transaction inner) {
      super(inner);
    }

    @Override
    public CompletionStage<Long> commitAsync() {
      mostWrites.accumulateAndGet(inner.unwrap(WriteSet.class).orElseThrow().size(), Math::max);
      inner.unwrap(WriteSet.class).orElseThrow().forEach((key, write) -> {
        if (write.value() != null) putBytes.addAndGet((long) key.key().length + write.value().length);
      });
      return inner.commitAsync();
    }
  }

  private String call(String command) throws IOException {
    String reply = client.call(command.replace("@", KEY));
    assertFalse(reply.startsWith("-") || reply.contains("\n-"), reply);
    return reply;
  }

  /** Returns the bytes that it has written. */
  private long fill(String key, Kind kind, IntPredicate included) throws IOException {
    call("DEL " + key);
    putBytes.set(0);
    for (int from = 0; from < SIZE; from += 500) {
      String elements = IntStream.range(from, from + 500).filter(included)
          .mapToObj(i -> " " + kind.element.apply(FIRST + i)).collect(Collectors.joining());
      if (!elements.isEmpty()) call(kind.add + " " + key + elements);
    }
    long written = putBytes.get();
    if (hasOldLayouts) server.ageValues();
    putBytes.set(0);
    return written;
  }

  /** Returns the share of the value's bytes that the removal has written. */
  private double run(Removal removal, boolean inTransaction) throws IOException {
    fill("model", removal.kind, removal.removed.negate());
    long stored = fill("@", removal.kind, _ -> true);
    for (String each : inTransaction ? List.of("MULTI", removal.command, "EXEC") : List.of(removal.command)) call(each);
    double share = (double) putBytes.get() / stored;
    assertSameAsModel(removal.kind, name(removal));
    return share;
  }

  private static String name(Removal removal) {
    return removal.command.substring(0, Math.min(40, removal.command.length()));
  }

  private void assertSameAsModel(Kind kind, String message) throws IOException {
    assertEquals(call("DEBUG DIGEST-VALUE model"), call("DEBUG DIGEST-VALUE @"), message);
    if (!kind.add.equals("ZADD")) return;
    for (String read : List.of("ZRANGE % 0 -1", "ZRANGE % 700 702", "ZRANGE % -702 -700", "ZADD % 0 !low 9e9 high",
        "ZPOPMIN % 3", "ZPOPMAX % 3")) {
      assertEquals(call(read.replace("%", "model")), call(read.replace("%", "@")), message + ", " + read);
    }
  }

  @ParameterizedTest
  @CsvSource({"1, false", "2, true"})
  void aRemovalOfAQuarterDoesNotWriteTheRest(int level, boolean shared) throws IOException {
    start(level, shared, "64MiB");
    for (Removal each : removals(QUARTER)) {
      double share = run(each, shared);
      assertTrue(share < 0.02, name(each) + " has written " + share);
    }
    long stored = fill("@", SET, _ -> true);
    call("SPOP @ " + QUARTER);
    assertTrue(putBytes.get() < stored / 50, "SPOP has written " + putBytes);
    stored = fill("@", SET, _ -> true);
    call("EVAL \"for i = 1, " + QUARTER + " do redis.call('srem', KEYS[1], " + FIRST + " + i) end\" 1 @");
    assertTrue(putBytes.get() < stored / 50, "the script has written " + putBytes);
  }

  @ParameterizedTest
  @CsvSource({"false", "true"})
  void onlyAClusterCopiesHalfASortedSetToAvoidACommitWithLocks(boolean shared) throws IOException {
    start(2, shared, "64MiB");
    run(new Removal(SCORES, "ZREMRANGEBYRANK @ 0 8499", i -> i < 8500), false);
    assertEquals(shared, mostWrites.get() <= BatchWriter.ONE_PHASE_KEYS, mostWrites + " writes in one commit");
  }

  /** A copy is right here, if it is smaller than the deletes. */
  @Test
  void aRemovalOfMostElementsWritesAtMostTheRest() throws IOException {
    start(2, false, "64MiB");
    for (Removal each : removals(SIZE - 1000)) {
      double share = run(each, false);
      assertTrue(share < 0.06, name(each) + " has written " + share);
    }
  }

  static Stream<Arguments> removalsBeyondACommit() {
    return Stream.concat(removals(QUARTER).stream().map(each -> Arguments.of(1, true, Named.of(name(each), each))),
        removals(2 * QUARTER).stream().map(each -> Arguments.of(2, false, Named.of(name(each), each))));
  }

  @ParameterizedTest
  @MethodSource("removalsBeyondACommit")
  void aRemovalThatExceedsACommitIsAtomicAndReachesReplicas(int level, boolean shared, Removal removal)
      throws IOException {
    start(level, shared, "300KiB");
    RawClient replica = open(open(TestServer.inMemory()).client());
    replica.call("REPLICAOF 127.0.0.1 " + ((InetSocketAddress) server.address()).getPort());
    Await.until("the replica follows", () -> replica.call("INFO replication").contains("master_link_status:up"));
    run(removal, !shared);
    String digest = call("DEBUG DIGEST-VALUE @");
    Await.until("the replica has the same value", () -> replica.call("DEBUG DIGEST-VALUE " + KEY).equals(digest));
  }

  @ParameterizedTest
  @CsvSource({"1, 64MiB", "2, 64MiB", "1, 300KiB", "2, 300KiB"})
  void scatteredItemsGoWithoutACopyOfTheOthers(int level, String maxCommit) throws IOException {
    start(level, false, maxCommit);
    var removal = new Removal(REPEATED, "LREM @ 0 " + REPEATED.element.apply(0), i -> i < 2 * QUARTER && i % 2 == 0);
    double share = run(removal, false);
    assertTrue(share < 0.4 || !maxCommit.equals("64MiB"), "LREM has written " + share);
  }

  @Test
  void aTrimThatReleasesPendingEntriesDoesNotWriteTheRest() throws IOException {
    start(2, false, "64MiB");
    client.pipeline(SIZE, i -> "XADD " + KEY + " 1-" + (i + 1) + " n 0");
    call("XGROUP CREATE @ g 0");
    call("XREADGROUP GROUP g c COUNT 3000 STREAMS @ >");
    putBytes.set(0);
    assertEquals(":" + QUARTER + "\r\n", call("XTRIM @ MAXLEN " + (SIZE - QUARTER) + " DELREF"));
    assertTrue(putBytes.get() < 2000, "XTRIM has written " + putBytes);
    assertTrue(call("XRANGE @ - + COUNT 1").contains("1-" + (QUARTER + 1)));
    assertTrue(call("XPENDING @ g").startsWith("*4\r\n:0\r\n"));
  }

  @Test
  void aFullDiskGetsOneCommitInsteadOfASmallerCopy() throws IOException {
    start(2, false, "64MiB");
    for (Removal each : removals(3 * QUARTER)) {
      if (!each.kind.equals(SET) && !each.command.startsWith("ZREMRANGEBYRANK")) continue;
      fill("model", each.kind, each.removed.negate());
      fill("@", each.kind, _ -> true);
      refusesStaging = true;
      call(each.command);
      refusesStaging = false;
      assertSameAsModel(each.kind, name(each));
    }
  }

  @Test
  void aScanOfKeysAfterAStagedRemovalFailsWithoutAChange() throws IOException {
    start(2, false, "300KiB");
    fill("@", SCORES, _ -> true);
    String digest = call("DEBUG DIGEST");
    for (String each : List.of("MULTI", "ZPOPMIN @ " + QUARTER, "KEYS *")) call(each);
    String reply = client.call("EXEC");
    assertTrue(reply.contains("Too many writes"), reply);
    assertEquals(digest, call("DEBUG DIGEST"));
  }
}
