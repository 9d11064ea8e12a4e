package nokv.spi.internal.version;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * The record in which a running gateway announces its formats, see {@code docs/reference/formats/redis.md}.
 * <pre>
 *  key:   05 | instance (8 bytes) | 01
 *  value: format version (1) | newest format level
 * </pre>
 * A gateway of 0.2.0 or earlier has no such record, and one of 0.3.0 writes only the first byte. Standbys and restores
 * read it in processes that have no Redis front, so the front cannot own it.
 */
public final class GatewayLevels {
  /** The first byte of the key with which a gateway of any release registers. Its instance follows. */
  public static final byte REGISTRATION = 4;
  private static final byte ANNOUNCEMENT = 5;
  private static final byte VERSION = 1;
  private static final KeyRange REGISTRATIONS = KeyRange.prefix(new byte[] {REGISTRATION});

  private GatewayLevels() {}

  /** Returns the key of a gateway's record. */
  public static byte[] key(long instance) {
    return ByteBuffer.allocate(2 + Long.BYTES).put(ANNOUNCEMENT).putLong(instance).put((byte) 1).array();
  }

  /** Adds the formats of this release to the renewal of a gateway's registration. */
  public static void announce(WriteBatch renewal, long instance, long expiryMillis) {
    renewal.put(ColumnFamily.REDIS_SYSTEM, key(instance), new byte[] {VERSION, FormatLevel.NEWEST}, expiryMillis);
  }

  /** Returns the newest level of the release of each running gateway, by its address. Blocks. */
  public static Map<String, Integer> read(KvStore store) {
    var levels = new LinkedHashMap<String, Integer>();
    try (Snapshot now = store.snapshot()) {
      for (Entry gateway : now.entries(ColumnFamily.REDIS_SYSTEM, REGISTRATIONS)) {
        byte[] formats = announcement(now, gateway);
        String address = new String(gateway.value(), StandardCharsets.UTF_8).substring(1).split(" ", 2)[0];
        levels.merge(address, formats == null || formats.length < 2 ? FormatLevel.FIRST : formats[1] & 0xff, Math::min);
      }
    }
    return levels;
  }

  /**
   * Returns false if a gateway of 0.2.0 or earlier is registered. It would put trimmed elements into a dump, and not
   * send staged ones to its replicas, so neither may be written. Blocks.
   */
  public static boolean areAnnounced(KvStore store) {
    try (Snapshot now = store.snapshot(); var gateways = now.stream(ColumnFamily.REDIS_SYSTEM, REGISTRATIONS)) {
      return gateways.allMatch(gateway -> announcement(now, gateway) != null);
    }
  }

  private static byte @Nullable [] announcement(Reader state, Entry registration) {
    return state.get(ColumnFamily.REDIS_SYSTEM, key(ByteBuffer.wrap(registration.key()).getLong(1)));
  }
}
