package nokv.protocol.resp.server.eviction;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.protocol.resp.commands.call.AccessSketch;
import nokv.protocol.resp.server.eviction.KeyScan.ScannedKey;
import nokv.protocol.resp.server.gateways.GatewayLinks;
import nokv.protocol.resp.settings.EvictionPolicy;
import nokv.spi.Environment;

/**
 * Compares keys that may be evicted with others, of which a sample from the last round is kept. Used by one thread at a
 * time.
 */
final class CandidateScores {
  private static final int SAMPLES = 1024;
  /** The first samples cover one in so many keys: enough ranges to stand for all, without the wait for a round. */
  private static final int FIRST_ROUND_DIVISOR = 16;
  /** After this time, accesses at a gateway that does not reply are left out. */
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private final AccessSketch accesses;
  private final GatewayLinks links;
  private final Environment environment;
  private final long[] samples = new long[SAMPLES];
  private long sampleCount;
  private long sampleInterval = 1;
  private long keysInRound;
  private long keysInLastRound;
  private int rounds;
  private EvictionPolicy.Order order = EvictionPolicy.Order.NONE;

  CandidateScores(AccessSketch accesses, GatewayLinks links, Environment environment) {
    this.accesses = accesses;
    this.links = links;
    this.environment = environment;
  }

  /** @param estimatedKeys those of the new round; 0 = unknown */
  void beginRound(long estimatedKeys) {
    sampleInterval = Math.max(1, (keysInRound > 0 ? keysInRound : estimatedKeys / FIRST_ROUND_DIVISOR) / SAMPLES);
    keysInLastRound = keysInRound;
    keysInRound = 0;
    rounds++;
  }

  /** Returns the number of keys since the last {@link #beginRound}. */
  long keysInRound() {
    return keysInRound;
  }

  /** Returns true if there are enough samples for a choice, or samples of all keys. */
  boolean areRepresentative() {
    return sampleCount >= SAMPLES || rounds > 1;
  }

  /**
   * Returns a number for each key that is greater for a better candidate, and comparable with that of another time.
   * Blocks while other gateways are asked for accesses.
   */
  long[] add(List<ScannedKey> keys, EvictionPolicy.Order by) {
    if (order != by) {
      order = by;
      sampleCount = 0;
      rounds = 1;
    }
    long now = environment.clock().millis();
    int[] noted = order == EvictionPolicy.Order.LRU || order == EvictionPolicy.Order.LFU
        ? accessesOf(keys, now)
        : new int[0];
    var scores = new long[keys.size()];
    for (int i = 0; i < scores.length; i++) {
      ScannedKey key = keys.get(i);
      scores[i] = switch (order) {
        case LRU -> accesses.idleMillis(noted[i], key.writtenMillis(), now) - now;
        case LFU -> -accesses.counter(noted[i]);
        case TTL -> -key.expiryMillis();
        case RANDOM, NONE -> environment.random().getAsLong();
      };
      if (keysInRound++ % sampleInterval == 0) samples[(int) (sampleCount++ % SAMPLES)] = scores[i];
    }
    return scores;
  }

  /** Returns {@link AccessSketch#noted} for each hash, by the clients here. Thread-safe. */
  byte[] ownAccesses(ByteBuffer hashes) {
    long now = environment.clock().millis();
    ByteBuffer noted = ByteBuffer.allocate(hashes.remaining());
    while (hashes.hasRemaining()) noted.putInt(accesses.noted(hashes.getInt(), now));
    return noted.array();
  }

  /** Returns the accesses by the clients of all gateways, see {@link AccessSketch#noted}. */
  private int[] accessesOf(List<ScannedKey> keys, long now) {
    var noted = new int[keys.size()];
    ByteBuffer hashes = ByteBuffer.allocate(noted.length * Integer.BYTES);
    for (int i = 0; i < noted.length; i++) {
      int hash = AccessSketch.hash(keys.get(i).database(), keys.get(i).key());
      noted[i] = accesses.noted(hash, now);
      hashes.putInt(hash);
    }
    for (byte[] answer : ask(hashes.array())) {
      if (answer.length != hashes.capacity()) continue; // it does not know
      ByteBuffer others = ByteBuffer.wrap(answer);
      for (int i = 0; i < noted.length; i++) noted[i] = accesses.combine(noted[i], others.getInt());
    }
    return noted;
  }

  private List<byte[]> ask(byte[] hashes) {
    List<CompletableFuture<byte[]>> answers = links.requestAccesses(hashes);
    if (answers.isEmpty()) return List.of();
    CompletableFuture<Void> over = CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new));
    var timer = environment.timer().schedule(TIMEOUT, () -> over.complete(null));
    over.join();
    timer.cancel();
    return answers.stream().map(each -> each.getNow(new byte[0])).toList();
  }

  /** Returns the least score of the best 1 / {@code share} of all keys. */
  long threshold(long share) {
    // Older samples are mostly those of evicted keys, whose scores no living key reaches.
    var sorted = new long[Math.clamp(Math.max(keysInLastRound, keysInRound), 1, Math.clamp(sampleCount, 1, SAMPLES))];
    Arrays.setAll(sorted, i -> samples[Math.floorMod(sampleCount - 1 - i, SAMPLES)]);
    Arrays.sort(sorted);
    int best = sorted.length / (int) Math.min(SAMPLES, share);
    return sorted[Math.max(0, sorted.length - 1 - best)];
  }
}
