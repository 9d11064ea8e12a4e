package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.spi.Timer;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How gateways take turns on a key
 *
 * A gateway whose clients write a key without a pause wins every conflict: its next transaction always begins before
 * the retry of another gateway. The commands there would fail at their deadline, although the cluster works.
 *
 * So a batch of commands claims its keys at the other gateways from its first conflict on. Their batches on these keys
 * wait before each attempt until the claim ends, unless they have an older claim themselves. The order of the claims
 * excludes deadlocks. A claim ends by itself after a second, because its gateway may have crashed. A batch that takes
 * longer renews it, for as long as others wait.
 *
 * A batch that has to wait claims its keys too, and for a second so does every batch on a key that was waited for,
 * before its first attempt. A new claim is younger than all that its gateway has seen, whatever the clocks say.
 * Gateways that keep writing a key therefore alternate batch by batch, without conflicts.
 *
 * A script may use keys that it does not declare. The batch claims those of its failed attempts too, also at its own
 * gateway, where it does not own them.
 *
 * A batch that scans keys, or has more than a claim can name, conflicts with writers that it cannot name. So it claims
 * all keys for some attempts, as it would hold all writers of a node. These attempts share five seconds, and one that
 * would take longer than the rest of them claims only its keys: it would hold all writers and fail anyway.
 *
 * A long request, such as LREM on a million items, claims its keys before its first attempt and for as long as it
 * runs. Batches wait for such a claim beyond their time limit, because the cluster works. A script is known to be
 * long only after an attempt.
 *
 * Claims only change the order of the gateways. Transactions make the commands atomic, also when a message is lost.
 */

/** Lets the gateways that write a key take turns. Thread-safe. */
public final class KeyTurns {
  /** The default time limit of a command. An older one does not wait: all behind it would be late too. */
  private static final long MAX_AGE_MILLIS = 10_000;
  /** Short enough that those that wait can still succeed. */
  private static final long MAX_WAIT_MILLIS = MAX_AGE_MILLIS / 2;
  private static final Duration CLAIM_LIFETIME = Duration.ofSeconds(1);
  private static final Duration RENEWAL = Duration.ofMillis(250);
  private static final long CONTENDED_NANOS = 1_000_000_000;
  private static final long MIN_PAUSE_NANOS = 1_000_000;
  private static final long MAX_PAUSE_NANOS = 50_000_000;
  /** A repetition of a longer attempt might outlast the claim of a batch. */
  private static final long LONG_ATTEMPT_NANOS = 2_000_000_000;
  private static final long MAX_LONG_MILLIS = 600_000;
  /** Marks the claim of a long request. It stands among the hashes. */
  private static final int LONG = 0x8000_0001;
  /** Marks a claim on all keys, in the same way. It is never a long one. */
  private static final int ALL = 0x8000_0002;
  /** The conflicts after which all keys are claimed. Later ones come from a writer that ignores claims. */
  private static final int FIRST_CONFLICT_FOR_ALL = 2;
  private static final int LAST_CONFLICT_FOR_ALL = 8;
  /** As many long attempts as {@link RequestDeadline} allows. */
  private static final int MAX_SLOW_ATTEMPTS = 4;
  private static final int MAX_CLAIMS = 1000;
  private static final int MAX_CLAIMED_KEYS = 1000;
  private static final int MAX_CONTENDED_KEYS = 10_000;

  /** @param since orders the claims: milliseconds of the wall clock, or more */
  private record Claim(long id, long since, Set<Integer> hashes, CompletableFuture<@Nullable Void> ended) {}

  private final Environment environment;
  private final Consumer<LinkMessage> send;
  /** The claims of other gateways, and those of this one with undeclared keys, by their IDs. */
  private final Map<Long, Claim> claims = new ConcurrentHashMap<>();
  /** The greatest {@link Claim#since} that has arrived. */
  private final AtomicLong youngest = new AtomicLong();
  /** When a batch last had to wait for a key, by the hash of the key. */
  private final Map<Integer, Long> contended = new ConcurrentHashMap<>();

  /** @param send sends a message to all other gateways */
  KeyTurns(Environment environment, Consumer<LinkMessage> send) {
    this.environment = environment;
    this.send = send;
  }

  /**
   * Begins the attempts of a batch. Close the result after the last one.
   *
   * @param isLong true for a long request, which claims its keys now
   */
  public Turn begin(Collection<ByteString> keys, boolean isLong) {
    var turn = new Turn(keys, isLong);
    if (isLong || !contended.isEmpty() && keys.stream().anyMatch(this::isContended)) turn.claim();
    return turn;
  }

  /** Returns true if a long request claims one of these keys. */
  public boolean isClaimedForLong(Collection<ByteString> keys) {
    return claims.values().stream().filter(claim -> claim.hashes.contains(LONG))
        .anyMatch(claim -> keys.stream().anyMatch(key -> claim.hashes.contains(key.hashCode())));
  }

  /** Returns true if a batch would neither wait for these keys nor claim them. */
  public boolean isQuiet(Collection<ByteString> keys) {
    if (!claims.isEmpty()) for (Claim claim : claims.values()) if (claim.hashes.contains(ALL)) return false;
    for (ByteString key : keys) {
      if (!contended.isEmpty() && isContended(key)) return false;
      if (claims.isEmpty()) continue;
      for (Claim claim : claims.values()) if (claim.hashes.contains(key.hashCode())) return false;
    }
    return true;
  }

  private boolean isContended(ByteString key) {
    Long waitedNanos = contended.get(key.hashCode());
    if (waitedNanos == null) return false;
    if (environment.clock().nanos() - waitedNanos < CONTENDED_NANOS) return true;
    contended.remove(key.hashCode(), waitedNanos);
    return false;
  }

  /** The attempts of one batch. Belongs to one thread. */
  public final class Turn implements AutoCloseable {
    private Collection<ByteString> keys;
    private volatile boolean hasUndeclaredKeys;
    private int conflicts;
    /** True if the last attempt has used more keys than a claim can name. */
    private boolean usesAnyKey;
    private boolean claimsAll;
    /** Time for which further attempts may claim all keys. */
    private long millisForAll = MAX_WAIT_MILLIS;
    private long lastAttemptMillis;
    private long attemptStartNanos;
    private long id;
    /** The greatest value = there is no claim. */
    private long since = Long.MAX_VALUE;
    private boolean isLong;
    /** The claim as last announced, and the timer that repeats it; null = there is none. Guarded by this object. */
    private @Nullable LinkMessage announced;
    private Timer.@Nullable Cancellable renewal;

    private Turn(Collection<ByteString> keys, boolean isLong) {
      this.keys = keys;
      this.isLong = isLong;
      this.attemptStartNanos = environment.clock().nanos();
    }

    /** Makes the next claim a long one if the attempt, which has lost against another writer, has taken long. */
    public void onAttemptLost() {
      isLong |= environment.clock().nanos() - attemptStartNanos >= LONG_ATTEMPT_NANOS;
    }

    /**
     * Claims the keys, and waits for older claims.
     *
     * @param used the keys that the failed attempt has read; null = any, because it has scanned them
     */
    public void onConflict(@Nullable Collection<ByteString> used) {
      conflicts++;
      lastAttemptMillis = (environment.clock().nanos() - attemptStartNanos) / 1_000_000;
      if (claimsAll) millisForAll -= lastAttemptMillis;
      usesAnyKey = used == null || keys.size() >= MAX_CLAIMED_KEYS;
      claimsAll = usesAnyKey && conflicts >= FIRST_CONFLICT_FOR_ALL && conflicts <= LAST_CONFLICT_FOR_ALL
          && lastAttemptMillis < millisForAll;
      if (claimsAll) hasUndeclaredKeys = true;
      if (used != null && keys.size() < MAX_CLAIMED_KEYS && !keys.containsAll(used)) {
        keys = new LinkedHashSet<>(keys);
        keys.addAll(used);
        hasUndeclaredKeys = true;
      }
      claim();
      // Lets the commits end that are under way when the claim arrives. That is worth it if attempts take long.
      long nanos = Math.min(MAX_PAUSE_NANOS, (environment.clock().nanos() - attemptStartNanos) / 10);
      if (nanos >= MIN_PAUSE_NANOS) {
        Stages.await(environment.timer().completeAfter(Duration.ofNanos(nanos)).exceptionally(closed -> null));
      }
      await();
      // The wait for older claims must not use up the time of this one.
      if (claimsAll) claim();
    }

    /** Returns true if the attempts keep losing, and are too slow for the claim that would protect them. */
    public boolean isTooSlowToWin() {
      return usesAnyKey && conflicts >= MAX_SLOW_ATTEMPTS && lastAttemptMillis >= MAX_WAIT_MILLIS;
    }

    /** Begins or renews the claim. */
    private void claim() {
      if (keys.isEmpty() && !hasUndeclaredKeys) return;
      if (since == Long.MAX_VALUE) {
        id = environment.random().getAsLong();
        since = Math.max(environment.clock().millis(), youngest.get() + 1);
      }
      var words = new ArrayList<Object>(List.of(id, since));
      keys.stream().limit(MAX_CLAIMED_KEYS).forEach(key -> words.add(key.hashCode()));
      if (claimsAll || isLong) words.add(claimsAll ? ALL : LONG);
      long millis = claimsAll ? millisForAll : isLong ? MAX_LONG_MILLIS : MAX_WAIT_MILLIS;
      announce(LinkMessage.of(LinkMessage.Type.CLAIM, words.toArray()), Math.ceilDiv(millis, RENEWAL.toMillis()));
    }

    /** @param renewals the last one ends the claim; 0 = the message does */
    private synchronized void announce(LinkMessage claim, long renewals) {
      if (renewal != null) renewal.cancel();
      announced = claim;
      send.accept(claim);
      if (hasUndeclaredKeys) onClaim(claim);
      renewal = renewals == 0 ? null : environment.timer().schedule(RENEWAL, () -> renew(claim, renewals - 1));
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized void renew(LinkMessage claim, long renewals) {
      if (claim == announced) announce(renewals == 0 ? end() : claim, renewals);
    }

    private LinkMessage end() {
      return LinkMessage.of(LinkMessage.Type.CLAIM, id, since);
    }

    /** Waits while another gateway has an older claim on one of the keys. */
    public void await() {
      Claim older = claims.isEmpty() ? null : olderClaim();
      while (older != null) {
        if (older.hashes.contains(LONG)) {
          if (since == Long.MAX_VALUE) claim();
          Stages.await(older.ended);
          RequestDeadline.nextRequest();
          older = olderClaim();
        } else {
          older = awaitBatches(older);
        }
      }
      attemptStartNanos = environment.clock().nanos();
    }

    /** Waits for the claims of batches for a limited time. Returns a long claim that comes meanwhile, or null. */
    private @Nullable Claim awaitBatches(Claim first) {
      long millis = Math.min(MAX_WAIT_MILLIS, MAX_AGE_MILLIS - RequestDeadline.elapsedMillis());
      if (millis <= 0) return null;
      if (since == Long.MAX_VALUE) claim();
      var timeUp = new CompletableFuture<@Nullable Void>();
      Timer.Cancellable limit = environment.timer().schedule(Duration.ofMillis(millis), () -> timeUp.complete(null));
      Claim older = first;
      for (; older != null && !older.hashes.contains(LONG) && !timeUp.isDone(); older = olderClaim()) {
        Stages.await(CompletableFuture.anyOf(older.ended, timeUp));
      }
      limit.cancel();
      return older != null && older.hashes.contains(LONG) ? older : null;
    }

    /** Returns a long one if there is any. */
    private @Nullable Claim olderClaim() {
      Claim found = null;
      for (Claim claim : claims.values()) {
        if (claim.since > since || claim.since == since && claim.id >= id) continue;
        if (claim.hashes.contains(ALL)) found = claim;
        for (ByteString key : keys) {
          if (!claim.hashes.contains(key.hashCode())) continue;
          if (contended.size() >= MAX_CONTENDED_KEYS) contended.clear();
          contended.put(key.hashCode(), environment.clock().nanos());
          if (claim.hashes.contains(LONG)) return claim;
          found = claim;
        }
      }
      return found;
    }

    @Override
    public void close() {
      if (since != Long.MAX_VALUE) announce(end(), 0);
    }
  }

  /** Processes a {@link LinkMessage.Type#CLAIM}. Does not block. */
  void onClaim(LinkMessage message) {
    var hashes = new HashSet<Integer>();
    for (int i = 3; i < message.count(); i++) hashes.add(message.integer(i));
    var claim = new Claim(message.number(1), message.number(2), hashes, new CompletableFuture<>());
    youngest.accumulateAndGet(claim.since, Math::max);
    boolean kept = !hashes.isEmpty() && claims.size() < MAX_CLAIMS;
    Claim before = kept ? claims.put(claim.id, claim) : claims.remove(claim.id);
    if (before != null) before.ended.complete(null);
    if (!kept) return;
    Timer.Cancellable expiry = environment.timer().schedule(CLAIM_LIFETIME, () -> {
      claims.remove(claim.id, claim);
      claim.ended.complete(null);
    });
    var _ = claim.ended.thenRun(expiry::cancel);
  }

  /** Ends all waits, because the server is closing. */
  void close() {
    for (Long id : claims.keySet()) if (claims.remove(id) instanceof Claim claim) claim.ended.complete(null);
  }
}
