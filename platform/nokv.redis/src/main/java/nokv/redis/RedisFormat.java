package nokv.redis;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The forms in which a module of Redis dumps and changes the values of a {@link ValueType}. The server uses them for
 * DUMP, RESTORE, RDB files and replicas, in both directions. Several threads call it at the same time.
 *
 * <p>Preview.
 */
public interface RedisFormat {
  /**
   * Returns the name of the type in RDB files.
   *
   * @return exactly nine letters, digits, hyphens and underscores, such as {@code ReJSON-RL}
   */
  String name();

  /**
   * Returns the encoding version that {@link #dump} writes.
   *
   * @return 0 to 1023
   */
  int version();

  /**
   * Returns the latest encoding version that {@link #restore} reads. The server reports later ones as unreadable.
   *
   * @return by default {@link #version}
   */
  default int latestVersion() {
    return version();
  }

  /**
   * Returns false for a value of which an import has stored only a part so far. Replicas get it when it is complete,
   * and {@link #dump} is not called for it.
   *
   * @param header what {@link #restore} had set when that part was stored
   * @return by default true
   */
  default boolean isComplete(byte[] header) {
    return true;
  }

  /**
   * Returns true if the module in Redis implements COPY. Otherwise replicas get each copy whole, by RESTORE.
   *
   * @return by default false
   */
  default boolean supportsCopy() {
    return false;
  }

  /**
   * Writes a value, like {@code rdb_save} of a Redis module.
   *
   * @param value read-only
   * @param out receives the encoding
   */
  void dump(RedisValue value, DumpOutput out);

  /**
   * Reads a value to its end, like {@code rdb_load} of a Redis module.
   *
   * @param in the encoding, from a client or a file
   * @param version the encoding version, at most {@link #latestVersion}
   * @param value receives the value in the current version of its type
   * @throws IllegalArgumentException if the encoding is invalid
   * @throws CommandException to refuse the value with a reason, which RESTORE adds to its error
   */
  void restore(DumpInput in, int version, ValueBuilder value);

  /**
   * Returns the commands that apply a change of a value at a replica. The change may be that of several commands. The
   * server sends new values, deletions, expiries and the commands of {@link RedisValue#replicateAs} itself.
   *
   * @param key the key
   * @param value the value after the change; read-only
   * @param previousHeader the header before the change
   * @param changedRecords names of the records that were written or deleted, in order
   * @return commands with their arguments; by default null = send the whole value by RESTORE
   */
  default @Nullable List<List<byte[]>> replicate(byte[] key, RedisValue value, byte[] previousHeader,
      List<byte[]> changedRecords) {
    return null;
  }
}
