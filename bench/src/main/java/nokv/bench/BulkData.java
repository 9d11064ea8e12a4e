package nokv.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A data set of scattered keys with incompressible values of 1,000 bytes. Thread-safe. */
final class BulkData {
  private static final int VALUE_BYTES = 1000;
  private static final int KEY_BYTES = 17;
  private static final int KEYS_PER_MSET = 200;
  /** Multiplying modulo a prime scatters the keys, and keeps them distinct. */
  private static final long STRIDE = 2_654_435_761L;
  private static final long PRIME = 999_999_999_989L;

  final long keys;
  private final byte[] noise = new byte[16 << 20];
  private final AtomicLong values = new AtomicLong();

  BulkData(double gigabytes) {
    keys = Math.max(1, Math.round(gigabytes * 1e9 / VALUE_BYTES));
    new SplittableRandom(1).nextBytes(noise);
  }

  private static String key(long number) {
    String digits = Long.toString(number * STRIDE % PRIME);
    return "user:000000000000".substring(0, KEY_BYTES - digits.length()) + digits;
  }

  String randomKey() {
    return key(ThreadLocalRandom.current().nextLong(keys));
  }

  byte[] nextValue() {
    values.incrementAndGet();
    int from = ThreadLocalRandom.current().nextInt(noise.length - VALUE_BYTES);
    return Arrays.copyOfRange(noise, from, from + VALUE_BYTES);
  }

  double megabytes() {
    return keys * (VALUE_BYTES / 1e6);
  }

  /** Returns the size of all values that were handed out, with their keys. */
  long sentBytes() {
    return values.get() * (KEY_BYTES + VALUE_BYTES);
  }

  /** Writes the first keys with one MSET at a time, no faster than a rate. */
  void load(int port, long count, double megabytesPerSecond, ErrorCount errors)
      throws IOException, InterruptedException {
    try (var client = new RespClient(port)) {
      long began = System.nanoTime();
      for (long next = 0; next < count;) {
        var request = new ArrayList<Object>(List.of("MSET"));
        for (long end = Math.min(count, next + KEYS_PER_MSET); next < end; next++) {
          request.add(key(next % keys));
          request.add(nextValue());
        }
        errors.call(client, request.toArray());
        long due = began + (long) (1e3 * next * VALUE_BYTES / megabytesPerSecond);
        TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
      }
    }
  }
}
