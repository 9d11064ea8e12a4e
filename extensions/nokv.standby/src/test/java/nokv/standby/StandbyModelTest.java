package nokv.standby;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.BusyException;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.Entry;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.ReadOnlyException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.feed.FeedRecord;
import nokv.runtime.standby.SourceFacts;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyRecord.Position;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.Environment;
import nokv.spi.ForwardingKvStore;
import nokv.spi.NodeConfig;
import nokv.spi.txn.Stages;
import nokv.testkit.LongRun;
import nokv.testkit.ManualClock;
import nokv.testkit.Seeds;
import nokv.vfs.MemVfs;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: a standby shows the state that its source had at the standby's version, or refuses to be read. Method: random
 * commits over several column families, lost answers, and power cuts of both sides at any file operation, with pages
 * and commits so small that a round takes many. After each step the standby is compared with a model.
 */
@Tag("extended")
final class StandbyModelTest {
  private static final List<ColumnFamily> FAMILIES = List.of(ColumnFamily.DEFAULT, ColumnFamily.REDIS,
      ColumnFamily.REDIS_SYSTEM, ColumnFamily.of(16, "first"), ColumnFamily.of(255, "last"));
  private static final NodeConfig CONFIG = NodeConfig.embedded("db");
  private static final long FAR_FUTURE_MILLIS = 1L << 44;

  @ParameterizedTest
  @ValueSource(longs = {1, 3})
  void aStandbyShowsAStateOfItsSourceOrNothing(long seed) {
    try (var pair = new Pair(seed, CONFIG)) {
      pair.run(pair.large ? 30 : 150);
    } catch (RuntimeException | AssertionError e) {
      throw new AssertionError("seed " + seed, e);
    }
  }

  @ParameterizedTest
  @Seeds({1, 2})
  void gatewaysThatDisplaceEachOtherShowAStateOfTheSourceOrNothing(long seed) {
    try (var pair = new Pair(seed, CONFIG, "64MiB")) {
      pair.runGateways(pair.large ? 30 : 150);
    } catch (RuntimeException | AssertionError e) {
      throw new AssertionError("seed " + seed, e);
    }
  }

  @Tag("long")
  @Test
  void aStandbyShowsAStateOfItsSourceForManySeeds() {
    LongRun.forSeeds(300, seed -> {
      aStandbyShowsAStateOfItsSourceOrNothing(seed);
      gatewaysThatDisplaceEachOtherShowAStateOfTheSourceOrNothing(seed);
    });
  }

  @Test
  void aSourceThatHasLostWritesOfItsStandbyIsNotFollowed() {
    try (var pair = new Pair(0, CONFIG.with("engine", "sync", "none"))) {
      pair.catchUp();
      Stages.await(pair.source.engine.flush());
      pair.write();
      pair.catchUp();
      pair.crashSource(0);
      String message = assertThrows(FeedEndedException.class, pair::read).getMessage();
      assertTrue(String.valueOf(message).contains("may have lost writes"), message);
    }
  }

  /** A cluster ends the feed of a process that has stalled while it created the feed. */
  @Test
  void aStandbyWhoseFeedEndsBeforeItHasDataGetsANewFeed() {
    try (var pair = new Pair(0, CONFIG)) {
      for (int i = 0; i < 3; i++) {
        pair.applier.apply(pair.read());
        pair.endFeedBelow(pair.write());
      }
      pair.catchUp();
      assertEquals(pair.history.lastEntry().getValue(), Pair.contents(pair.standby));
    }
  }

  @Test
  void theFirstCopyNeedsNoVersionFromBeforeItsFeedWasStored() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.write();
      pair.applier.apply(pair.read());
      long stored = Objects.requireNonNull(pair.hold()).written();
      pair.applier.apply(pair.read());
      pair.endFeedBelow(stored);
      pair.catchUp();
      assertEquals(pair.history.lastEntry().getValue(), Pair.contents(pair.standby));
    }
  }

  /** The standby may have stored a part of the page, so a copy of a later version would keep deleted keys. */
  @Test
  void aStandbyWhoseFeedEndsAfterDataWereSentStops() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.write();
      for (Page page; (page = pair.read()).writes().isEmpty();) pair.applier.apply(page);
      pair.endFeedBelow(pair.write());
      assertThrows(FeedEndedException.class, pair::read);
    }
  }

  @Test
  void lateRequestsOfAnotherGatewayDoNotMoveTheFeedPastTheFirstCopy() {
    try (var pair = new Pair(0, CONFIG)) {
      var earlier = new ArrayList<Source.Request>();
      for (int i = 0; i < 20; i++) pair.write();
      while (pair.standby.record().phase() == Phase.COPYING) {
        earlier.add(pair.request());
        pair.applier.apply(pair.read());
        pair.write();
        for (Source.Request late : earlier) pair.sender.read(late);
      }
      pair.catchUp();
      assertEquals(pair.history.lastEntry().getValue(), Pair.contents(pair.standby));
    }
  }

  @Test
  void aPartOfTheFirstCopyIsNotPromoted() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.applier.apply(pair.read());
      assertThrows(InvalidArgumentException.class, () -> pair.applier.promote());
    }
  }

  @Test
  void versionsAfterThePromotionAreAboveThoseOfASourceWhoseClockIsAhead() {
    try (var pair = new Pair(0, CONFIG)) {
      long ahead = Timestamp.of(pair.standby.now() + 3_600_000, 0);
      pair.applier.apply(new Page(new Position(1, ahead, 1, 0, new byte[0]), Page.Kind.LAST, 0, List.of()));
      pair.applier.promote();
      try (var transaction = pair.standby.begin()) {
        assertTrue(transaction.startTimestamp() > ahead);
      }
    }
  }

  @Test
  void aClientOfAClusterNoticesABacklogThatBeginsAndEndsDuringItsRead() {
    try (var pair = new Pair(0, CONFIG)) {
      KvStore cluster = pair.standby.unguarded();
      var client = StandbyStore.ofCluster(pair.interrupted(cluster), "source");
      byte[] key = {1};
      // Before the two reads of the client's check, before its own read, and after it.
      var phases = new ArrayDeque<>(List.of(Phase.FOLLOWING, Phase.FOLLOWING, Phase.APPLYING, Phase.FOLLOWING));
      pair.between = () -> {
        if (!(phases.poll() instanceof Phase next)) return;
        cluster.write(new WriteBatch().put(ColumnFamily.STANDBY, StandbyRecord.phaseKey(), next.encode())
            .put(ColumnFamily.DEFAULT, key, next.encode()));
      };
      assertArrayEquals(Phase.FOLLOWING.encode(), client.get(key));
    }
  }

  @Test
  void aClusterKeepsItsStateAtAValueThatItCannotTake() {
    try (var pair = new Pair(0, CONFIG, "2MiB")) {
      var gateway = pair.new Gateway();
      while (gateway.view.record().phase() != Phase.FOLLOWING) gateway.step(true);
      pair.source.store.put(new byte[] {1}, new byte[3 << 20]);
      var refusal = assertThrows(NoKVException.class, () -> {
        for (int i = 0; i < 100; i++) gateway.step(true);
      });
      assertTrue(String.valueOf(refusal.getMessage()).contains("a value of 3145728 bytes"), refusal::getMessage);
      assertNull(gateway.view.get(new byte[] {1}));
      assertTrue(gateway.own.promote());
    }
  }

  @Test
  void aPromotionWaitsForASourceThatFailsForAMoment() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.catchUp();
      pair.write();
      var failures = new AtomicInteger(3);
      var busy = (Source) Proxy.newProxyInstance(Source.class.getClassLoader(), new Class<?>[] {Source.class},
          (proxy, method, arguments) -> {
            if (method.getName().equals("demandsLogin")) return false;
            if (failures.getAndDecrement() > 0) throw new BusyException("it answers with status 503");
            return pair.sender.read((Source.Request) arguments[0]);
          });
      var follower = new StandbyFollower(pair.standby, pair.applier, pair.facts(), busy, "source",
          pair.copy.environment);
      var _ = follower.start();
      assertNull(follower.catchUp(Duration.ofMinutes(1)));
      follower.stop();
      follower.awaitEnd();
      assertEquals(pair.history.lastEntry().getValue(), Pair.contents(pair.standby));
    }
  }

  @Test
  void aPromotionIsRefusedIfASourceThatHasAnsweredEndsWithAnError() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.catchUp();
      var requests = new AtomicInteger();
      var promoting = new AtomicBoolean();
      var clock = new ManualClock();
      var flaky = (Source) Proxy.newProxyInstance(Source.class.getClassLoader(), new Class<?>[] {Source.class},
          (proxy, method, arguments) -> {
            if (method.getName().equals("demandsLogin")) return false;
            // Only the requests of a promotion do not wait, apart from the first.
            if (requests.incrementAndGet() > 1 && !((Source.Request) arguments[0]).waits()) {
              if (!promoting.getAndSet(true))
                return new Page(pair.standby.record().position(), Page.Kind.LAST, 0, List.of());
              clock.advance(Duration.ofSeconds(1));
            }
            throw new BusyException("it answers with status 503");
          });
      Environment real = pair.copy.environment;
      var follower = new StandbyFollower(pair.standby, pair.applier, pair.facts(), flaky, "source",
          new Environment(clock, real.io(), real.background(), real.timer(), real.random(), real.memory(),
              real.metrics(), real.syncs()));
      follower.start().join();
      assertThrows(NoKVException.class, () -> follower.catchUp(Duration.ofMillis(2_500)));
      follower.stop();
      follower.awaitEnd();
    }
  }

  @Test
  void aRefusalHoldsWhileItCannotBeStoredAndNoCommandLiftsIt() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.applier.apply(new Page(new Position(1, 1, 1, 0, new byte[0]), Page.Kind.LAST, 0, List.of()));
      var full = new AtomicBoolean(true);
      var standby = StandbyStore.ofNode(new ForwardingKvStore(pair.copy.store) {
        @Override
        public long write(WriteBatch batch) {
          if (full.get()) throw new DiskFullException("full");
          return super.write(batch);
        }
      }, pair.standby.record());
      var applier = new RoundApplier(standby, new NodeDestination(standby, () -> {}), "source");
      var server = new SourceWatch(standby, applier, SourceWatch.Ports.OPEN);
      assertThrows(DiskFullException.class, server::onLoginRefused);
      server.onTakeOver();
      assertThrows(UnavailableException.class, () -> standby.get(new byte[] {1}));
      full.set(false);
      server.onLoginRefused();
      var command = new SourceWatch(standby, applier, SourceWatch.Ports.UNKNOWN);
      command.onTakeOver();
      command.onAnswer(0, 0, 0);
      assertTrue(SourceFacts.decode(pair.copy.store.get(ColumnFamily.STANDBY, SourceFacts.key())).loginBypassed());
    }
  }

  /** Method: a view of the cluster stands for a client that runs no service of the standby. */
  @Test
  void everyClientKnowsOfAClockThatIsAheadButASlowAnswerProvesNothing() {
    try (var pair = new Pair(0, CONFIG)) {
      pair.applier.apply(new Page(new Position(1, 1, 1, 0, new byte[0]), Page.Kind.LAST, 0, List.of()));
      pair.copy.store.put(ColumnFamily.STANDBY, StandbyRecord.phaseKey(), Phase.FOLLOWING.encode());
      var client = StandbyStore.ofCluster(pair.copy.store, "source");
      SourceWatch facts = pair.facts();
      facts.onAnswer(10_000, 10_000, 60_000);
      assertNull(client.get(new byte[] {1}));
      facts.onAnswer(12_000, 10_000, 12_001);
      assertThrows(UnavailableException.class, () -> client.get(new byte[] {1}));
      assertThrows(UnavailableException.class, () -> pair.standby.backup(Path.of("backup"), 0, _ -> {}));
      facts.onAnswer(10_000, 15_000, 17_000);
      assertThrows(UnavailableException.class, () -> client.get(new byte[] {1}), "a request that the source has held");
      facts.onAnswer(20_000, 19_500, 20_001);
      assertNull(client.get(new byte[] {1}));
    }
  }

  /** A source and its standby. */
  private static final class Pair implements AutoCloseable {
    private final SplittableRandom random;
    /** With large values, a stream returns several batches for a round. */
    final boolean large;
    /** The states of the source by version. */
    private final TreeMap<Long, Map<String, String>> history = new TreeMap<>(Map.of(0L, Map.of()));
    CrashingStore source;
    private Sender sender;
    private CrashingStore copy;
    StandbyStore standby;
    RoundApplier applier;
    /** The newest version of the standby that survives a power loss. */
    private long durable;
    /** What other processes of a cluster do between two calls of one. */
    private Runnable between = () -> {};

    Pair(long seed, NodeConfig sourceConfig) {
      this(seed, sourceConfig, seed % 2 == 0 ? "2KiB" : "64MiB");
    }

    Pair(long seed, NodeConfig sourceConfig, String commitSize) {
      random = new SplittableRandom(seed);
      large = seed % 4 == 3;
      source = new CrashingStore(MemVfs.strict(seed), sourceConfig);
      sender = newSender();
      copy = new CrashingStore(MemVfs.strict(seed),
          CONFIG.with("txn", "max_transaction_size", commitSize));
      copy.store.put(ColumnFamily.STANDBY, StandbyRecord.key(),
          new StandbyRecord(Phase.COPYING, seed, "source", Position.NONE).encode());
      standby = stored();
      applier = newApplier();
    }

    private Sender newSender() {
      return new Sender(source.store, source.environment, large ? 2 << 20 : 100 + random.nextInt(2_000));
    }

    private RoundApplier newApplier() {
      return new RoundApplier(standby, new NodeDestination(standby, () -> Stages.await(copy.engine.flush())), "source");
    }

    SourceWatch facts() {
      return new SourceWatch(standby, applier, SourceWatch.Ports.OPEN);
    }

    private StandbyStore stored() {
      byte[] record = Objects.requireNonNull(copy.store.get(ColumnFamily.STANDBY, StandbyRecord.key()));
      return StandbyStore.ofNode(copy.store, StandbyRecord.decode(record));
    }

    void run(int steps) {
      for (int i = 0; i < 20; i++) write();
      for (int step = 0; step < steps; step++) {
        switch (random.nextInt(24)) {
          case 0 -> crashSource(random.nextDouble());
          case 1, 2 -> crashStandbyWithin(1 + random.nextInt(30));
          case 3 -> {
            read();
            applier.recover(false);
          }
          case 4 -> Stages.await(source.engine.flush());
          case 5, 6 -> {
            for (int i = 0; i < 20; i++) write();
          }
          case 7, 8, 9, 10 -> write();
          default -> applier.apply(read());
        }
        check();
      }
      catchUp();
      assertEquals(history.lastEntry().getValue(), contents(standby));
      promoteInTheMiddleOfABacklog();
    }

    /** A process of a cluster. An embedded store has the same transactions, and stands in for the cluster. */
    private final class Gateway {
      private final StandbyStore view = StandbyStore.ofCluster(interrupted(copy.store), "source");
      private final RoundApplier own = new RoundApplier(view,
          new ClusterDestination(view, copy.oracle, copy.environment),
          "source");
      private final Sender link = newSender();
      private boolean recovered;
      private @Nullable Page received;

      /** Requests a page, or applies the one that it has. */
      void step(boolean displaces) {
        try {
          if (received instanceof Page page) {
            received = null;
            own.apply(page);
          } else if (recovered || (recovered = own.recover(displaces))) {
            if (random.nextInt(4) == 0) view.refresh();
            received = link.read(new Source.Request(view.record(), 1, own.pages(), 0, false));
          }
        } catch (ConflictException | UnavailableException e) {
          recovered = false;
        }
      }
    }

    /** Returns a client in front of whose calls other processes take steps. */
    private KvStore interrupted(KvStore store) {
      return (KvStore) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {KvStore.class},
          (proxy, method, arguments) -> {
            Runnable others = between;
            between = () -> {};
            others.run();
            between = others;
            try {
              return method.invoke(store, arguments);
            } catch (InvocationTargetException e) {
              throw e.getCause();
            }
          });
    }

    void runGateways(int steps) {
      List<Gateway> gateways = List.of(new Gateway(), new Gateway());
      var client = StandbyStore.ofCluster(interrupted(copy.store), "source");
      for (int step = 0; step < steps; step++) {
        for (int i = random.nextInt(15) == 0 ? 20 : random.nextInt(-2, 2); i > 0; i--) write();
        int first = random.nextInt(10) == 0 ? 1 : 0;
        between = () -> {
          if (random.nextInt(20) == 0) gateways.get(1 - first).step(true);
          checkClient(client);
        };
        gateways.get(first).step(random.nextBoolean());
        between = () -> {
          for (int i = random.nextInt(-6, 6); i > 0; i--) gateways.get(first).step(true);
        };
        checkClient(client);
      }
      between = () -> {};
      Gateway last = gateways.getFirst();
      while (stored().record().position().version() < history.lastKey()
          || stored().record().phase() != Phase.FOLLOWING) {
        last.step(true);
      }
      assertThrows(ReadOnlyException.class, () -> client.put(key(0), key(0)));
      write();
      last.step(true);
      new Gateway().own.promote();
      Map<String, String> promoted = contents(client);
      if (last.received instanceof Page late) assertThrows(NoKVException.class, () -> last.own.apply(late));
      assertEquals(history.floorEntry(stored().record().position().version()).getValue(), promoted);
      assertEquals(promoted, contents(client));
      // The record, the phase, and the entry that opens the cluster.
      assertEquals(3, client.count(ColumnFamily.STANDBY, KeyRange.ALL), "staged pages are left");
      client.transact(writes -> writes.delete(key(0)));
      for (Gateway each : gateways) each.link.close();
    }

    private void checkClient(StandbyStore client) {
      try (Snapshot state = random.nextBoolean() ? client.snapshot() : Stages.await(client.snapshotAsync())) {
        var record = StandbyRecord.decode(Objects.requireNonNull(state.get(ColumnFamily.STANDBY, StandbyRecord.key())));
        assertEquals(history.floorEntry(record.position().version()).getValue(), contents(state));
      } catch (UnavailableException e) {
        // It is loading.
      }
    }

    private void promoteInTheMiddleOfABacklog() {
      for (int i = 0; i < 20; i++) write();
      applier.apply(read());
      applier.promote();
      sender.dropFeed(standby.record());
      assertEquals(List.of(), source.store.feeds());
      restartStandby();
      assertEquals(Phase.PROMOTED, standby.record().phase());
      check();
      assertEquals(1, standby.count(ColumnFamily.STANDBY, KeyRange.ALL), "staged pages are left");
      standby.put(new byte[] {1}, new byte[] {1});
    }

    /** Returns the version of the commit. */
    long write() {
      var batch = new WriteBatch();
      for (int left = 1 + random.nextInt(5); left > 0; left--) {
        ColumnFamily family = FAMILIES.get(random.nextInt(FAMILIES.size()));
        int number = random.nextInt(30);
        switch (random.nextInt(20)) {
          case 0 -> batch.deleteRange(family, new KeyRange(key(number), key(number + random.nextInt(20))));
          case 1, 2, 3 -> batch.delete(family, key(number));
          default -> {
            var value = new byte[random.nextInt(large ? 200_000 : random.nextInt(20) == 0 ? 5_000 : 50)];
            random.nextBytes(value);
            batch.put(family, key(number), value, random.nextBoolean() ? 0 : FAR_FUTURE_MILLIS + number);
          }
        }
      }
      // The record of a gateway.
      batch.put(ColumnFamily.REDIS_SYSTEM, new byte[] {4}, new byte[0]);
      long version = source.store.write(batch);
      Map<String, String> state = contents(source.store);
      state.remove("5/\4");
      history.put(version, state);
      return version;
    }

    HistoryHold.@Nullable State hold() {
      return new HistoryHold(standby.record().feed()).read(source.store);
    }

    /** Does what a cluster does when its safe point has reached a version. */
    void endFeedBelow(long version) {
      source.store.transact(transaction -> {
        byte[] key = standby.record().feed().getBytes(UTF_8);
        FeedRecord feed = FeedRecord.decode(Objects.requireNonNull(transaction.get(ColumnFamily.FEED, key)));
        if (feed.held() < version) transaction.put(ColumnFamily.FEED, key, feed.ended(version).encode());
      });
    }

    private static byte[] key(int number) {
      return "k%02d".formatted(number).getBytes(UTF_8);
    }

    private static Map<String, String> contents(Reader store) {
      var contents = new TreeMap<String, String>();
      for (ColumnFamily family : FAMILIES) {
        for (Entry entry : store.entries(family, KeyRange.ALL)) {
          contents.put(family.id() + "/" + new String(entry.key(), UTF_8),
              Arrays.hashCode(entry.value()) + " until " + entry.expiryMillis());
        }
      }
      return contents;
    }

    Source.Request request() {
      return new Source.Request(standby.record(), 1, applier.pages(), durable, false);
    }

    Page read() {
      return Page.decode(sender.read(request()).encode());
    }

    /** The first round that reaches the present may have begun earlier. */
    void catchUp() {
      for (int rounds = 0; rounds < 2;) {
        Page page = read();
        applier.apply(page);
        if (page.kind() == Page.Kind.CURRENT) rounds++;
        check();
      }
    }

    void crashSource(double survival) {
      sender.close();
      source = source.afterPowerLoss(survival);
      sender = newSender();
      if (applier.pages() > 0) assertThrows(UnavailableException.class, this::read);
      applier.recover(false);
    }

    private void crashStandbyWithin(int operations) {
      copy.disk.cutPowerAt(copy.disk.operations() + operations);
      while (!copy.disk.poweredOff()) {
        Page page = read();
        try {
          applier.apply(page);
        } catch (NoKVException e) {
          if (!copy.disk.poweredOff()) throw e;
        }
      }
      restartStandby();
      check();
      applier.recover(false);
    }

    private void restartStandby() {
      copy = copy.afterPowerLoss(random.nextDouble());
      standby = stored();
      applier = newApplier();
    }

    private void check() {
      StandbyRecord record = standby.record();
      assertTrue(record.position().version() >= durable, "the position went back");
      durable = record.position().version();
      if (record.phase() != Phase.PROMOTED) {
        assertThrows(ReadOnlyException.class, () -> standby.put(key(0), key(0)));
        assertThrows(ReadOnlyException.class, () -> standby.transact(writes -> writes.delete(key(0))));
      }
      if (record.phase() == Phase.FOLLOWING || record.phase() == Phase.PROMOTED) {
        assertEquals(history.floorEntry(durable).getValue(), contents(standby));
        return;
      }
      assertThrows(UnavailableException.class, () -> standby.get(key(0)));
      assertThrows(UnavailableException.class, standby::snapshot);
      try (var transaction = standby.begin()) {
        assertThrows(UnavailableException.class, () -> transaction.get(key(0)));
      }
    }

    @Override
    public void close() {
      sender.close();
      source.close();
      copy.close();
    }
  }
}
