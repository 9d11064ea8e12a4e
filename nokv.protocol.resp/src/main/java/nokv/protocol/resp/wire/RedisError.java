package nokv.protocol.resp.wire;

import java.io.Serial;
import nokv.api.KvStore;
import nokv.redis.CommandException;

/**
 * An error reply, thrown by a command before it has written any reply. Has no stack trace, because it is not a defect.
 */
public final class RedisError extends CommandException {
  @Serial
  private static final long serialVersionUID = 1L;

  public static final RedisError WRONG_TYPE = new RedisError(
      "WRONGTYPE Operation against a key holding the wrong kind of value");
  public static final RedisError NOT_INTEGER = new RedisError("ERR value is not an integer or out of range");
  public static final RedisError NOT_FLOAT = new RedisError("ERR value is not a valid float");
  public static final RedisError SYNTAX = new RedisError("ERR syntax error");
  public static final RedisError KEY_TOO_LONG = new RedisError("ERR key is longer than the maximum of "
      + KvStore.MAX_KEY_BYTES + " bytes, which includes a field or member, and up to some dozen bytes of the server");
  public static final RedisError NO_SUCH_KEY = new RedisError("ERR no such key");
  public static final RedisError OVERFLOW = new RedisError("ERR increment or decrement would overflow");
  static final RedisError NAN = new RedisError("ERR increment would produce NaN or Infinity");
  public static final RedisError OFFSET = new RedisError("ERR offset is out of range");
  public static final RedisError TOO_LONG = new RedisError(
      "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  public static final RedisError DB_INDEX = new RedisError("ERR DB index is out of range");
  public static final RedisError LOADING = new RedisError("LOADING Redis is loading the dataset in memory");
  public static final RedisError READ_ONLY_REPLICA = new RedisError(
      "READONLY You can't write against a read only replica.");
  public static final RedisError READ_ONLY_STANDBY = new RedisError("READONLY You can't write against a read only "
      + "replica. This node is a standby: write to its source, or run nokv-launcher standby promote");
  public static final RedisError SAVE_FAILED = new RedisError("MISCONF the last save of the RDB file has failed, so "
      + "writes are refused; see the server's log, or set stop-writes-on-bgsave-error to no");
  public static final RedisError NO_REPLICAS = new RedisError("NOREPLICAS Not enough good replicas to write.");
  public static final RedisError INVALID_CURSOR = new RedisError("ERR invalid cursor");

  private final boolean counted;

  private RedisError(String text, boolean counted) {
    super(text);
    this.counted = counted;
  }

  /** An error of a command inside a script, which has already been counted. */
  public static RedisError counted(String text) {
    return new RedisError(text, true);
  }

  public boolean isCounted() {
    return counted;
  }

  /**
   * Creates an error reply.
   *
   * @param text the whole reply without the leading dash: an error code, a space, a sentence
   */
  public RedisError(String text) {
    this(text, false);
  }

  public static RedisError arity(String fullName) {
    return new RedisError("ERR wrong number of arguments for '" + fullName + "' command");
  }

  /** Returns the error for wrong arguments of a subcommand. The container is in upper case. */
  public static RedisError subcommand(String container, String name) {
    return new RedisError(
        "ERR unknown subcommand or wrong number of arguments for '" + name + "'. Try " + container + " HELP.");
  }
}
