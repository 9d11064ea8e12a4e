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

/** A call on the filter at argument 1: what the commands of both types share. */
abstract class FilterCall<F extends Filter> {
  static final int MAX_CAPACITY = 1 << 30;
  static final int MAX_EXPANSION = 32768;
  static final String NOT_FOUND = "ERR not found";
  /** Less than Redis's 16 MiB, so that loading a chunk holds up other writers only briefly. */
  private static final int CHUNK_BYTES = 1 << 20;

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
    call.nameEvents(""); // Redis has none for filters
    for (byte[] argument : call.args(2)) call.reserve(argument.length + 64L);
  }

  final boolean exists() {
    if (value == null) value = call.find(1, type);
    return value != null;
  }

  /** Like {@link #exists}, for the commands that take a key of another type for a missing one. */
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

  /** Executes EXISTS, MEXISTS and COUNT. */
  final void test() {
    if (call.name().endsWith("mexists")) reply.array(call.count() - 2);
    for (int count : isFilter() ? stored().counts(pages(), call.args(2)) : new int[call.count() - 2]) {
      if (call.name().equals("cf.count")) reply.integer(count);
      else reply.bool(count > 0);
    }
  }

  final Pages pages() {
    if (pages == null) pages = new Pages(value != null ? value : call.findOrCreate(1, type), call::reserve);
    return pages;
  }

  final void saveAndConfirm(Filter filter) {
    pages().save(filter.header(), call.args(0));
    reply.ok();
  }

  /** Replies SCANDUMP up to its data, which it returns. An iterator is 1 more than the bytes before it. */
  final byte[] nextChunk(Filter filter, long iterator) {
    int length = Math.min(filter.restOfLayer(iterator - 1), CHUNK_BYTES);
    reply.array(2);
    reply.integer(iterator == 0 ? 1 : length == 0 ? 0 : iterator + length);
    if (iterator == 0) return filter.header();
    return length == 0 ? new byte[0] : pages().read((int) iterator - 1, (int) iterator - 1 + length);
  }

  final void requireArity(boolean condition) {
    if (!condition) throw new CommandException("ERR wrong number of arguments for '" + call.name() + "' command");
  }

  final String word(int position) {
    requireArity(position < call.count());
    return new String(call.arg(position), StandardCharsets.ISO_8859_1).toUpperCase(Locale.ROOT);
  }

  /** Returns the position after an option, or 0. Redis also takes the key for one, and a replica must agree. */
  final int after(String option) {
    for (int position = 1; position < call.count(); position++) if (word(position).equals(option)) return position + 1;
    return 0;
  }

  final long integer(int position, String error) {
    requireArity(position < call.count());
    return call.reader(position).nextIntegerOr(Long.MIN_VALUE, error);
  }

  /** The error may name the bounds by {@code %d}. */
  static long within(long number, long min, long max, String error) {
    if (number < min || number > max) throw new CommandException(String.format(Locale.ROOT, error, min, max));
    return number;
  }
}
