package nokv.protocol.resp.server.gateways;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * A message from one gateway to another: an array of bulk strings, like a Redis command, whose first is the type. A
 * gateway ignores types that it does not know.
 */
record LinkMessage(byte[][] words) {
  /** Approximate memory usage besides the words. */
  private static final int OWN_BYTES = 64;
  private static final int WORD_BYTES = 24;

  enum Type {
    /** Kind, name, count: the number of the sender's subscriptions to a channel or pattern. */
    SUBSCRIPTIONS,
    /** Prefix, 1 or 0: the sender subscribes to writes of all keys with this prefix, or unsubscribes. */
    PREFIX,
    /** Hashes: the sender subscribes to writes of the keys with these hashes. */
    KEYS,
    /** Hashes: the opposite of KEYS. */
    NO_KEYS,
    /** Flags: the keyspace events that the sender's clients have switched on. */
    EVENTS,
    /**
     * Requests SYNCED, the only message in the other direction: all messages before were processed. With hashes of
     * keys, SYNCED contains the accesses by the receiver's clients, see {@code AccessSketch}.
     */
    SYNC, SYNCED,
    /** The sender sends all writes from now on. Its third number is its Sentinel port, or 0; the others are 1. */
    READY,
    /**
     * The number of bytes that the sender's commands have added to the data, and the first expiry that they have set.
     * For the gateway that evicts keys.
     */
    GREW,
    /** The fields of {@link DataReport}, from the gateway that evicts keys. */
    DATA,
    /** Name, value and time of each parameter in {@link SharedSetting}. */
    SETTINGS,
    /**
     * Milliseconds of the store's time; then database, key, expiry and next expiry of a field of each written key.
     */
    CHANGED,
    /** Database whose keys were all deleted; -1 = all databases. */
    FLUSHED,
    /** Keys may have been written without a {@link #CHANGED}. */
    MISSED,
    /** ACL users were changed. */
    USERS,
    /** The record of a gateway or of the followed Redis was changed, and others wait for its effect. */
    RECORDS,
    /** 1 for a shard channel or 0, channel, message. */
    PUBLISH,
    /** 1 or 0: the sender has replicas, to which the messages of all clients are sent, or has none. */
    REPLICAS,
    /** Like PUBLISH, for the replicas of the receiver. */
    REPLICATE,
    /** ID, milliseconds, hashes of keys: begins or renews a claim, see {@link KeyTurns}. No hashes = it ends. */
    CLAIM,
    /** The host of a client that has asked the sender, as a sentinel, for the primary. */
    ASKED,
    /** The sender is about to name itself the primary; all gateways have read the name. See {@link PrimarySwitch}. */
    SWITCHING, SWITCHED,
    /**
     * Name of a cache, identifier, value: an entry for {@link SharedCaches}. For a cursor, the fields of
     * {@code ScanProgress} follow.
     */
    CACHED,
    /** Number of a cursor that a client has presented. */
    USED,
    /** Name of a cache whose entries were all removed. */
    CLEARED,
    /** Version, milliseconds, 1 = only writes, 1 = it is new and requests PAUSED: see {@link SharedPause}. */
    PAUSE,
    /** Version: the sender has finished the writes that began before this pause. */
    PAUSED,
    /** Version: this pause and all earlier ones have ended. */
    UNPAUSE;

    private final byte[] word = name().toLowerCase(Locale.ROOT).getBytes(StandardCharsets.US_ASCII);
  }

  /** Creates a message. Byte arrays are sent as they are, everything else as text. */
  static LinkMessage of(Type type, Object... words) {
    var all = new byte[words.length + 1][];
    all[0] = type.word;
    for (int i = 0; i < words.length; i++) {
      all[i + 1] = words[i] instanceof byte[] bytes
          ? bytes
          : words[i].toString().getBytes(StandardCharsets.US_ASCII);
    }
    return new LinkMessage(all);
  }

  /** Returns the type, or null if this build does not know it. */
  @Nullable
  Type type() {
    for (Type type : Type.values()) if (ByteString.isWord(words[0], type.name())) return type;
    return null;
  }

  int count() {
    return words.length;
  }

  byte[] bytes(int i) {
    return words[i];
  }

  String text(int i) {
    return new String(words[i], StandardCharsets.US_ASCII);
  }

  int integer(int i) {
    return Integer.parseInt(text(i));
  }

  long number(int i) {
    return Long.parseLong(text(i));
  }

  /** Approximate memory usage. */
  long memoryBytes() {
    long bytes = OWN_BYTES;
    for (byte[] word : words) bytes += WORD_BYTES + word.length;
    return bytes;
  }
}
