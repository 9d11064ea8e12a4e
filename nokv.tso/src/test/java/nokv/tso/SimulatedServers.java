package nokv.tso;

import com.codahale.metrics.MetricRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.api.Timestamp;
import nokv.api.UnavailableException;
import nokv.spi.Clock;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import nokv.spi.MemoryBudget;
import nokv.spi.Oracle;
import nokv.spi.Register;
import nokv.spi.Replicator;
import nokv.spi.Timer;
import nokv.spi.txn.OracleClock;
import nokv.spi.txn.Primary;

/**
 * Simulates several timestamp servers, their register and their clients in one thread from one seed. True time advances
 * from event to event. Each server has a wall clock that jumps, and a monotonic clock that is up to a twentieth too
 * fast or too slow. A server may pause at any event, and whenever it reads its monotonic clock; the others then
 * continue in the middle of its call. Register operations are delayed, or lost before or after they take effect.
 */
final class SimulatedServers {
  static final Duration LEASE = Duration.ofSeconds(1);
  private static final long MILLI = 1_000_000;
  private static final long BEGIN_MILLIS = 1_780_000_000_000L;
  private static final long TOLERANCE_MILLIS = 500;

  private record Event(long at, long order, SimulatedProcess on, Runnable work) implements Comparable<Event> {
    void run() {
      if (on != null) on.mayPause = true;
      work.run();
      if (on != null) on.mayPause = false;
    }

    @Override
    public int compareTo(Event other) {
      return at != other.at ? Long.compare(at, other.at) : Long.compare(order, other.order);
    }
  }

  /** Further conditions of a run. */
  enum Variant {
    /** Each start of a server draws its lease. */
    LEASES_DIFFER,
    /** Servers cannot read the leases of others. */
    LEASES_HIDDEN,
    /** The monotonic clock leaves pauses out. */
    MONOTONIC_CLOCK_STOPS,
    /** The wall clock does too. */
    WALL_CLOCK_STOPS,
    /** Servers confirm each request. */
    CONFIRMED,
    /** The disks change between quick, slow and stalled. Writes of registers wait for them in a queue; reads do not. */
    DISKS_VARY,
    /** A server reads the ceiling that it has set until a write fails, as from a replica without a quorum. */
    READS_STALE
  }

  private final SplittableRandom random;
  private Set<Variant> variants = Set.of();
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private final List<SimulatedProcess> machines = new ArrayList<>();
  private final Map<String, Long> registers = new HashMap<>();
  /** The last timestamp of each answer, by its first. */
  private final TreeMap<Long, Long> ranges = new TreeMap<>();
  /** The first timestamp of each answer. */
  final List<Long> issued = new ArrayList<>();
  private final int trouble;
  private final boolean accurateClocks;
  private final boolean together;
  /** True while an operator lets a cluster that can have a primary spread its leaders. */
  private boolean spread;
  private final EventLog reports = new EventLog(new TrueTime());
  /** The store's time as the clients know it from their timestamps. */
  private final OracleClock clientTime;
  private long now;
  private int pausesInCalls;
  private long syncNanos;
  /** The end of the last sync that has begun or is waiting. */
  private long syncedAt;
  long laggingAnswers;
  /** The most by which a timestamp was behind the time of its request, or ahead of the time of its answer. */
  long greatestLagMillis;
  long greatestLeadMillis;
  private boolean silent;
  int registerOperations;
  private long order;
  private long answeredMax;
  long answers;
  long refusals;
  long takeovers;
  long longestGap;
  private long lastAnswer;

  /**
   * @param trouble number of lost or very late operations per thousand register operations, and of pauses per four
   *     thousand reads of a clock; 0 = none
   */
  SimulatedServers(long seed, int servers, int trouble) {
    this(seed, servers, trouble, false);
  }

  /** @param accurateClocks true = all clocks show true time, and their differences are reported */
  SimulatedServers(long seed, int servers, int trouble, boolean accurateClocks) {
    this(seed, servers, trouble, accurateClocks, false);
  }

  /** Returns servers on the stores of a cluster whose primary is the first. */
  static SimulatedServers withPrimary(long seed, int servers, int trouble) {
    var world = new SimulatedServers(seed, servers, trouble, true, true);
    world.machines.getFirst().believesPrimary = true;
    return world;
  }

  private SimulatedServers(long seed, int servers, int trouble, boolean accurateClocks, boolean together) {
    this.together = together;
    random = new SplittableRandom(seed);
    this.trouble = trouble;
    this.accurateClocks = accurateClocks;
    clientTime = oracleClock(new TrueTime());
    for (int i = 0; i < servers; i++) machines.add(new SimulatedProcess(i));
  }

  /** Restarts all servers under other conditions. */
  void vary(Variant... given) {
    variants = Set.of(given);
    machines.forEach(SimulatedProcess::restart);
    if (variants.contains(Variant.DISKS_VARY)) varyDisks();
  }

  private void varyDisks() {
    setSyncs(Duration.ofMillis(List.of(0, 0, 500, 1_000, 3_000, 12_000).get(random.nextInt(6))));
    after(random.nextLong(8 * LEASE.toNanos()), null, this::varyDisks);
  }

  /** Sets the duration of the syncs that begin from now on. */
  void setSyncs(Duration each) {
    syncNanos = each.toNanos();
  }

  /** Returns the time until a write is durable. It waits for the present sync, and shares the next. */
  private long awaitSync() {
    if (syncedAt - syncNanos <= now) syncedAt = Math.max(now, syncedAt) + syncNanos;
    return syncedAt - now;
  }

  private OracleClock oracleClock(Clock clock) {
    return new OracleClock(clock, accurateClocks ? TOLERANCE_MILLIS : Long.MAX_VALUE, reports);
  }

  /** A clock without errors and pauses. */
  private final class TrueTime implements Clock {
    @Override
    public long millis() {
      return BEGIN_MILLIS + now / MILLI;
    }

    @Override
    public long nanos() {
      return now;
    }
  }

  /** A process with a server, which restarts after it is killed. */
  private final class SimulatedProcess implements Clock, Timer, Replicator {
    final String name;
    double speed = accurateClocks ? 1 : 0.95 + random.nextDouble() * 0.1;
    long stepMillis = accurateClocks ? 0 : random.nextInt(-5_000, 5_000);
    long pausedUntil;
    long lostNanos;
    int life;
    boolean mayPause;
    TimestampServer server;
    boolean believesPrimary;
    Runnable onPrimaryChanged = () -> {};
    /** The ceiling in this store's replica, which may lag. */
    long replica;
    final Map<String, Long> staleValues = new HashMap<>();

    SimulatedProcess(int index) {
      name = "server " + index;
      restart();
    }

    void restart() {
      life++;
      staleValues.clear();
      if (server != null) {
        takeovers += (Long) server.stats().get("takeovers");
        server.close();
      }
      var environment = new Environment(this, Runnable::run, Runnable::run, this, random::nextLong,
          new MemoryBudget(1 << 20),
          new MetricRegistry());
      Duration lease = variants.contains(Variant.LEASES_DIFFER) ? Duration.ofMillis(300L << random.nextInt(5)) : LEASE;
      server = new TimestampServer(environment, oracleClock(this), this,
          new ServerOptions(lease, 0, variants.contains(Variant.CONFIRMED)), name);
      int born = life;
      after(random.nextLong(20 * MILLI), this, () -> {
        if (life == born) server.start();
      });
    }

    @Override
    public long millis() {
      return pauseAfterReading(BEGIN_MILLIS + now / MILLI + stepMillis);
    }

    @Override
    public long nanos() {
      return pauseAfterReading((long) (now * speed) - lostNanos);
    }

    void pause(long nanos) {
      long added = Math.max(0, now + nanos - Math.max(now, pausedUntil));
      pausedUntil = Math.max(pausedUntil, now + nanos);
      if (variants.contains(Variant.MONOTONIC_CLOCK_STOPS)) lostNanos += added;
      if (variants.contains(Variant.WALL_CLOCK_STOPS)) stepMillis -= added / MILLI;
    }

    private long pauseAfterReading(long read) {
      if (mayPause && pausesInCalls < 2 && random.nextInt(4000) < trouble) {
        pausedUntil = now + random.nextLong(3 * LEASE.toNanos());
        mayPause = false;
        pausesInCalls++;
        runUntil(pausedUntil);
        pausesInCalls--;
      }
      return read;
    }

    @Override
    public Cancellable schedule(Duration delay, Runnable task) {
      int born = life;
      boolean[] cancelled = {false};
      after((long) (delay.toNanos() / speed), this, () -> {
        if (!cancelled[0] && life == born) task.run();
      });
      return () -> cancelled[0] = true;
    }

    @Override
    public Register register(String registerName) {
      return new Register() {
        @Override
        public CompletionStage<Long> read() {
          boolean hidden = variants.contains(Variant.LEASES_HIDDEN) && registerName.endsWith("lease_millis");
          return operation(0, () -> hidden ? 0 : staleValues.getOrDefault(registerName, value(registerName)));
        }

        @Override
        public CompletionStage<Boolean> compareAndSet(long expected, long next) {
          return operation(value(registerName) == expected ? awaitSync() : 0, () -> {
            // Like a replicator that repeats a request after a lost response: if the value is already set, the
            // operation reports success.
            if (value(registerName) == next) return true;
            staleValues.remove(registerName);
            if (value(registerName) != expected) return false;
            if (variants.contains(Variant.READS_STALE)) staleValues.put(registerName, next);
            registers.put(registerName, next);
            return true;
          });
        }
      };
    }

    @Override
    public Optional<Primary> primary() {
      return !together ? Optional.empty() : Optional.of(new Primary() {
        @Override
        public boolean isEnabled() {
          return !spread;
        }

        @Override
        public boolean isHere() {
          return believesPrimary;
        }

        @Override
        public void listen(Runnable listener) {
          onPrimaryChanged = listener;
        }

        @Override
        public long replicaOf(String register) {
          if (random.nextInt(1000) >= 4 * trouble) replica = value(register);
          return replica;
        }

        @Override
        public CompletionStage<Void> handOver() {
          throw new UnsupportedOperationException();
        }
      });
    }

    void believe(boolean primary) {
      believesPrimary = primary;
      after(0, this, () -> onPrimaryChanged.run());
    }

    private <T> CompletionStage<T> operation(long diskNanos, Supplier<T> effect) {
      var answer = new CompletableFuture<T>();
      int born = life;
      registerOperations++;
      boolean lostBefore = random.nextInt(1000) < trouble;
      boolean lostAfter = random.nextInt(1000) < trouble;
      if (lostBefore) {
        if (random.nextBoolean())
          after(delay(), this, () -> answer.completeExceptionally(new UnavailableException("lost")));
        return answer;
      }
      // Writes that wait for a disk keep their order, unless there is trouble.
      after(diskNanos + (diskNanos > 0 && trouble == 0 ? 0 : delay()), null, () -> {
        T value = effect.get();
        after(delay(), this, () -> {
          if (life != born) return;
          if (!lostAfter) answer.complete(value);
          else if (random.nextBoolean()) answer.completeExceptionally(new UnavailableException("lost"));
        });
      });
      return answer;
    }

    @Override
    public KvStore store(Oracle oracle) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletionStage<Long> newestVersion() {
      return CompletableFuture.completedFuture(17L);
    }

    @Override
    public Map<String, Object> stats() {
      return Map.of();
    }

    @Override
    public void close() {}
  }

  long value(String register) {
    return registers.getOrDefault(register, 0L);
  }

  private long delay() {
    return random.nextInt(1000) < trouble ? random.nextLong(2 * LEASE.toNanos()) : random.nextLong(10 * MILLI);
  }

  private void after(long nanos, SimulatedProcess on, Runnable work) {
    events.add(new Event(now + nanos, order++, on, work));
  }

  private void runUntil(long end) {
    for (Event event; (event = events.peek()) != null && event.at <= end;) {
      events.poll();
      now = Math.max(now, event.at);
      // A server that was paused inside its monitor lets its other threads wait.
      long until = event.on == null ? now : event.on.server.isLockedByCurrentThread() ? end + 1 : event.on.pausedUntil;
      if (until > now) events.add(new Event(until, event.order, event.on, event.work));
      else event.run();
    }
    now = Math.max(now, end);
  }

  /**
   * Simulates a client: each timestamp must be greater than all timestamps received by any client before the request.
   */
  private void client() {
    if (silent) return;
    long floor = answeredMax;
    long askedNanos = now;
    SimulatedProcess machine = machines.get(random.nextInt(machines.size()));
    int born = machine.life;
    int count = random.nextInt(8) == 0 ? random.nextInt(1, 2_000) : 1;
    after(random.nextLong(5 * MILLI), machine, () -> {
      if (machine.life != born) return;
      machine.server.takeAsync(count).thenAccept(first -> {
        long millis = machine.server.millis();
        if (machine.life == born) after(delay(), null, () -> answer(machine, floor, askedNanos, first, count, millis));
      });
    });
    // Occasionally there are no requests for so long that the servers become idle.
    boolean pause = random.nextInt(1_000_000) < trouble;
    after(random.nextLong(pause ? 30_000 * MILLI : 20 * MILLI), null, this::client);
  }

  private void answer(SimulatedProcess machine, long floor, long askedNanos, long first, int count, long millis) {
    if (first == 0) {
      refusals++;
      return;
    }
    if (first <= floor)
      throw new AssertionError(
          machine.name + " gave " + first + " though " + floor + " had been answered before it was asked, "
              + now / MILLI + " ms after the start");
    if (first <= 17) throw new AssertionError(first + " is not above the newest version");
    answeredMax = Math.max(answeredMax, first + count - 1);
    Map.Entry<Long, Long> below = ranges.floorEntry(first + count - 1);
    if (below != null && below.getValue() >= first) throw new AssertionError(first + " was given twice");
    ranges.put(first, first + count - 1);
    if (millis - Timestamp.physicalMillis(first) > LEASE.toMillis()) laggingAnswers++;
    long issuedMillis = Timestamp.physicalMillis(first) - BEGIN_MILLIS;
    greatestLagMillis = Math.max(greatestLagMillis, askedNanos / MILLI - issuedMillis);
    greatestLeadMillis = Math.max(greatestLeadMillis, issuedMillis - now / MILLI);
    clientTime.observe(Math.max(first, Timestamp.of(millis, 0)), askedNanos);
    answers++;
    issued.add(first);
    longestGap = Math.max(longestGap, now - lastAnswer);
    lastAnswer = now;
  }

  /** Occasionally pauses or kills a server, or changes its wall clock. */
  private void injectFaults() {
    SimulatedProcess machine = machines.get(random.nextInt(machines.size()));
    // At times there is no primary, or more than one store believes to be it.
    if (together) for (SimulatedProcess each : machines) each.believe(random.nextInt(machines.size()) == 0);
    switch (random.nextInt(4)) {
      case 0 -> machine.pause(random.nextLong(3 * LEASE.toNanos()));
      case 1 -> {
        if (!accurateClocks) machine.stepMillis += random.nextInt(-20_000, 20_000);
      }
      case 2 -> {
        if (machine.pausedUntil <= now) machine.restart();
      }
      default -> {
        if (machine.pausedUntil <= now)
          machine.pausedUntil = now + LEASE.toNanos() * 9 / 10 + random.nextLong(LEASE.toNanos() / 5);
      }
    }
    after(random.nextLong(2 * LEASE.toNanos()), null, this::injectFaults);
  }

  /**
   * Makes the next store the primary. Returns the milliseconds in which no server serves, before its own does.
   *
   * @param electionMillis 0 = a planned switch; otherwise the primary is killed, and its successor elected after this
   */
  long switchPrimary(long electionMillis) {
    SimulatedProcess old = machines.stream().filter(machine -> machine.believesPrimary).findFirst().orElseThrow();
    SimulatedProcess next = machines.get((machines.indexOf(old) + 1) % machines.size());
    long began = now;
    if (electionMillis > 0) old.pausedUntil = Long.MAX_VALUE;
    old.believe(false);
    runUntil(now + electionMillis * MILLI);
    next.believe(true);
    while (electionMillis == 0 && old.server.serving() && now < began + LEASE.toNanos() / 4) runUntil(now + MILLI);
    if (electionMillis == 0) began = now;
    while (!next.server.serving() && now < began + 60_000 * MILLI) runUntil(now + MILLI);
    return (now - began) / MILLI;
  }

  /** @param primary the index of the server whose store becomes the primary; negative = the leaders are spread */
  void setPrimary(int primary) {
    spread = primary < 0;
    for (SimulatedProcess each : machines) each.believe(machines.indexOf(each) == primary);
  }

  boolean serves(int server) {
    return machines.get(server).server.serving();
  }

  /** Stops the first store just after it has handed over. Returns the milliseconds for which it still serves. */
  long stopFormerPrimary() {
    SimulatedProcess old = machines.getFirst();
    old.believe(false);
    machines.get(1).believe(true);
    old.server.release().thenRun(old.server::close);
    long began = now;
    while (old.server.serving()) runUntil(now + MILLI);
    return (now - began) / MILLI;
  }

  /** Kills the active server. Returns the milliseconds until the next timestamp. */
  long killActiveServer() {
    SimulatedProcess holder = machines.stream().filter(machine -> machine.server.serving()).findFirst()
        .orElseThrow(() -> new AssertionError("no server has the lease"));
    holder.pausedUntil = Long.MAX_VALUE;
    runUntil(now + 15 * MILLI);
    long killed = now;
    long before = answers;
    while (answers == before && now < killed + 60_000 * MILLI) runUntil(now + MILLI);
    return (now - killed) / MILLI;
  }

  void run(Duration time, boolean disturbed) {
    client();
    if (disturbed) injectFaults();
    proceed(time);
  }

  /** Asks the servers in turn, as a client does. Returns the one that has answered. */
  int askFrom(int first) {
    for (int index = first;; index = (index + 1) % machines.size()) {
      var answer = machines.get(index).server.takeAsync(1).toCompletableFuture();
      do proceed(Duration.ofMillis(5));
      while (!answer.isDone());
      if (answer.join() != 0) return index;
    }
  }

  /** Stops all clients. */
  void stopClients() {
    silent = true;
  }

  /** Restarts the clients. Returns the milliseconds until the next timestamp. */
  long resumeClients() {
    long begun = now;
    long before = answers;
    silent = false;
    client();
    while (answers == before && now < begun + 60_000 * MILLI) runUntil(now + MILLI);
    return (now - begun) / MILLI;
  }

  void proceed(Duration time) {
    runUntil(now + time.toNanos());
  }

  long takeovers() {
    return takeovers + machines.stream().mapToLong(machine -> (Long) machine.server.stats().get("takeovers")).sum();
  }

  /** Sets the wall clocks hours apart. */
  void scatterClocks() {
    for (SimulatedProcess machine : machines) machine.stepMillis = random.nextInt(-10_000_000, 10_000_000);
  }

  /** Returns the differences between clocks that were reported. */
  List<String> clockReports() {
    return reports.after(0).stream().filter(event -> event.kind().startsWith("clock-")).map(EventLog.Event::text)
        .toList();
  }

  /** Returns the milliseconds by which the greatest timestamp is ahead of true time; negative = it lags. */
  long aheadMillis() {
    return Timestamp.physicalMillis(answeredMax) - (BEGIN_MILLIS + now / MILLI);
  }
}
