package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.spi.txn.RequestDeadline;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How gateways take turns on a key
 *
 * A gateway whose clients write a key without a pause wins every conflict: its next transaction always begins before
 * the retry of another gateway. The commands there would fail at their deadline, although the cluster works.
 *
 * So a command that still has conflicts after a second claims its keys at the other gateways. Their commands on these
 * keys wait before each attempt until the claim ends, unless they have an older claim themselves. The order of the
 * claims excludes deadlocks. A claim that is not renewed ends by itself, because its gateway may have crashed.
 *
 * Claims only change who goes first. Transactions make the commands atomic, also when a message is lost.
 */

/** Lets commands that keep losing conflicts go before those of other gateways. Thread-safe. */
public final class KeyTurns {
  private static final long PATIENCE_MILLIS = 1000;
  /** Half of the default time limit of a command, so that those that wait can still succeed. */
  private static final Duration CLAIM_LIFETIME = Duration.ofSeconds(5);
  private static final long MAX_PAUSE_NANOS = 50_000_000;
  private static final int MAX_CLAIMS = 1000;
  private static final int MAX_CLAIMED_KEYS = 1000;

  /** @param sinceMillis when its command began, by the wall clock of its gateway */
  private record Claim(long id, long sinceMillis, Set<Integer> hashes, CompletableFuture<@Nullable Void> ended) {}

  private final Environment environment;
  private final Consumer<LinkMessage> send;
  /** The claims of other gateways, by their IDs. */
  private final Map<Long, Claim> claims = new ConcurrentHashMap<>();

  /** @param send sends a message to all other gateways */
  KeyTurns(Environment environment, Consumer<LinkMessage> send) {
    this.environment = environment;
    this.send = send;
  }

  /** Waits while another gateway claims one of these keys. Close the result after the last attempt of the command. */
  public Turn await(Collection<ByteString> keys) {
    var turn = new Turn(keys);
    turn.awaitOlderClaims();
    return turn;
  }

  /** The attempts of one command, or of those that are committed together. Belongs to one thread. */
  public final class Turn implements AutoCloseable {
    private final Collection<ByteString> keys;
    private final long startNanos = environment.clock().nanos();
    private long id;
    /** The greatest value = there is no claim. */
    private long sinceMillis = Long.MAX_VALUE;

    private Turn(Collection<ByteString> keys) {
      this.keys = keys;
    }

    /** Claims the keys if the command has taken long, and waits for older claims. */
    public void onConflict() {
      long elapsedMillis = RequestDeadline.elapsedMillis();
      boolean begins = sinceMillis == Long.MAX_VALUE && elapsedMillis >= PATIENCE_MILLIS;
      if (begins) {
        id = environment.random().getAsLong();
        sinceMillis = environment.clock().millis() - elapsedMillis;
      }
      if (sinceMillis != Long.MAX_VALUE) {
        var words = new ArrayList<Object>(List.of(id, sinceMillis));
        keys.stream().limit(MAX_CLAIMED_KEYS).forEach(key -> words.add(key.hashCode()));
        send.accept(LinkMessage.of(LinkMessage.Type.CLAIM, words.toArray()));
      }
      if (begins) pause();
      awaitOlderClaims();
    }

    /** Lets the commits end that are under way when the claim arrives. That is worth it if attempts take long. */
    private void pause() {
      long nanos = Math.min(MAX_PAUSE_NANOS, (environment.clock().nanos() - startNanos) / 10);
      Stages.await(environment.timer().completeAfter(Duration.ofNanos(nanos)).exceptionally(closed -> null));
    }

    private void awaitOlderClaims() {
      Claim older = claims.isEmpty() ? null : olderClaim();
      if (older == null) return;
      CompletableFuture<?> timeUp = environment.timer().completeAfter(CLAIM_LIFETIME).exceptionally(closed -> null)
          .toCompletableFuture();
      for (; older != null && !timeUp.isDone(); older = olderClaim()) {
        CompletableFuture.anyOf(older.ended, timeUp).join();
      }
    }

    private @Nullable Claim olderClaim() {
      for (Claim claim : claims.values()) {
        if (claim.sinceMillis > sinceMillis || claim.sinceMillis == sinceMillis && claim.id > id) continue;
        for (ByteString key : keys) if (claim.hashes.contains(key.hashCode())) return claim;
      }
      return null;
    }

    @Override
    public void close() {
      if (sinceMillis != Long.MAX_VALUE) send.accept(LinkMessage.of(LinkMessage.Type.CLAIM, id, sinceMillis));
    }
  }

  /** Processes a {@link LinkMessage.Type#CLAIM} of another gateway. Does not block. */
  void onClaim(LinkMessage message) {
    var hashes = new HashSet<Integer>();
    for (int i = 3; i < message.count(); i++) hashes.add(message.integer(i));
    var claim = new Claim(message.number(1), message.number(2), hashes, new CompletableFuture<>());
    boolean kept = !hashes.isEmpty() && claims.size() < MAX_CLAIMS;
    Claim before = kept ? claims.put(claim.id, claim) : claims.remove(claim.id);
    if (before != null) before.ended.complete(null);
    if (!kept) return;
    environment.timer().completeAfter(CLAIM_LIFETIME).whenComplete((done, closed) -> {
      claims.remove(claim.id, claim);
      claim.ended.complete(null);
    });
  }
}
