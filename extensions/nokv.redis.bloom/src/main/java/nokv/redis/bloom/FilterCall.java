package nokv.redis.bloom;

import static nokv.redis.bloom.Filter.require;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.function.Function;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;
import nokv.redis.RedisValue;
import nokv.redis.Reply;
import nokv.redis.ValueType;
import org.jspecify.annotations.Nullable;

/**
 * One execution of a command on the filter at argument 1. The server can run a handler again after a conflict, so each
 * run has a new instance, and no state outlives it.
 */
abstract class FilterCall<F extends Filter> {
  static final int MAX_CAPACITY = 1 << 30;
  static final int MAX_EXPANSION = 32768;
  /** Position of the first argument after the key. */
  static final int AFTER_KEY = 2;
  /** The iterator that accompanies the header in SCANDUMP and LOADCHUNK. Later iterators add the bytes so far. */
  static final long HEADER_ITERATOR = 1;
  static final String NOT_FOUND = "ERR not found";
  /** Less than Redis's 16 MiB, so that loading a chunk holds up other writers only briefly. */
  private static final int CHUNK_BYTES = 1 << 20;
  /** Estimated heap for the hash and the result of one item. */
  private static final long ITEM_OVERHEAD_BYTES = 64;

  final RedisCall call;
  final Reply reply;
  private final ValueType type;
  private final Function<byte[], F> parser;
  private @Nullable RedisValue value;
  private @Nullable Pages pages;

  FilterCall(RedisCall call, ValueType type, Function<byte[], F> parser) {
    this.call = call;
    this.reply = call.reply();
    this.type = type;
    this.parser = parser;
    call.nameEvents(""); // Redis publishes no keyspace events for filters
    for (byte[] argument : call.args(AFTER_KEY)) call.reserve(argument.length + ITEM_OVERHEAD_BYTES);
  }

  /** Returns true if the command comes from a Redis's replication stream or append-only file. */
  final boolean isFromRedis() {
    return call.sourceVersion() > 0;
  }

  final boolean isFromRedisBefore(int major, int minor) {
    return isFromRedis() && call.sourceVersion() < major * 10_000 + minor * 100;
  }

  final boolean exists() {
    if (value == null) value = call.find(1, type);
    return value != null;
  }

  /** Like {@link #exists}, for the commands that treat a key of another type as missing. */
  final boolean isFilter() {
    try {
      return exists();
    } catch (CommandException e) {
      if (type.name().equals(call.type(1))) throw e;
      return false;
    }
  }

  final F stored() {
    if (!exists() || value == null) throw new CommandException(NOT_FOUND);
    require(value.header().length > 0, "ERR the import of this filter has not finished");
    return parser.apply(value.header());
  }

  /** Returns how often each item after the key may be present; 0 for all if there is no filter. */
  final int[] countItems() {
    return isFilter() ? stored().counts(pages(), call.args(AFTER_KEY)) : new int[call.count() - AFTER_KEY];
  }

  /** Executes BF.EXISTS and CF.EXISTS. */
  final void containsOne() {
    reply.bool(countItems()[0] > 0);
  }

  /** Executes BF.MEXISTS and CF.MEXISTS. */
  final void containsMany() {
    int[] counts = countItems();
    reply.array(counts.length);
    for (int count : counts) reply.bool(count > 0);
  }

  /** Returns the filter's bytes, and creates the key if it is missing. */
  final Pages pages() {
    if (pages == null) pages = new Pages(value != null ? value : call.findOrCreate(1, type), call::reserve);
    return pages;
  }

  final void saveAndConfirm(Filter filter) {
    pages().save(filter.header(), call.args(0));
    reply.ok();
  }

  /** A reply of SCANDUMP. */
  record Chunk(long iterator, byte[] bytes) {
    static final Chunk END = new Chunk(0, new byte[0]);
  }

  /** Returns the chunk that follows an iterator of SCANDUMP. Iterator 0 starts with the header. */
  final Chunk nextChunk(Filter filter, long iterator) {
    if (iterator == 0) return new Chunk(HEADER_ITERATOR, filter.header());
    long offset = iterator - HEADER_ITERATOR;
    int length = Math.min(filter.restOfLayer(offset), CHUNK_BYTES);
    if (length == 0) return Chunk.END;
    return new Chunk(iterator + length, pages().read((int) offset, (int) offset + length));
  }

  final void requireArity(boolean condition) {
    if (!condition) throw new CommandException("ERR wrong number of arguments for '" + call.name() + "' command");
  }

  final String word(int position) {
    requireArity(position < call.count());
    return new String(call.arg(position), StandardCharsets.ISO_8859_1).toUpperCase(Locale.ROOT);
  }

  /**
   * Returns the position after an option, or 0 if the option is absent. The search includes the key, because Redis's
   * does, and a replica must build the same filter.
   */
  final int positionAfter(String option) {
    for (int position = 1; position < call.count(); position++) {
      if (word(position).equals(option)) return position + 1;
    }
    return 0;
  }

  final long integer(int position, String error) {
    requireArity(position < call.count());
    return call.reader(position).nextIntegerOr(Long.MIN_VALUE, error);
  }

  /** Returns the number if it is within the inclusive bounds. The error may name the bounds with {@code %d}. */
  static long within(long number, long min, long max, String error) {
    if (number < min || number > max) throw new CommandException(String.format(Locale.ROOT, error, min, max));
    return number;
  }
}
