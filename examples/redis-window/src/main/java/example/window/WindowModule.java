package example.window;

import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.redis.ArgumentReader;
import nokv.redis.CommandBinder;
import nokv.redis.CommandException;
import nokv.redis.RecordCursor;
import nokv.redis.RedisCall;
import nokv.redis.RedisModule;
import nokv.redis.RedisValue;
import nokv.redis.ValueType;
import nokv.spi.Environment;
import nokv.spi.Options;

/**
 * Counts events in a sliding window, for rate limits. A value has one record for each second with events: its name is
 * the second, its content their number. The header has the length of the window and the sum of all records. Numbers are
 * big-endian, so the records are ordered by time.
 */
public final class WindowModule implements RedisModule {
  private static final ValueType WINDOW = new ValueType("window", 1);
  private static final int MAX_SECONDS = 86_400;

  private record Header(long seconds, long sum) {
    static Header of(RedisValue window) {
      var header = ByteBuffer.wrap(window.header());
      return new Header(header.getLong(), header.getLong());
    }

    byte[] encode() {
      return ByteBuffer.allocate(2 * Long.BYTES).putLong(seconds).putLong(sum).array();
    }
  }

  @Override
  public String name() {
    return "window";
  }

  @Override
  public List<ValueType> types() {
    return List.of(WINDOW);
  }

  @Override
  public String commandTable() {
    return """
        [window]
        window.hit key seconds:integer [LIMIT<limit:integer>]: Counts an event and returns those in the window
          1.0.0 -3 UPDATE write denyoom | 1 RW access update
          time O(N), N = seconds that have left the window
        window.count key: Returns the number of events in the window
          1.0.0 2 READ readonly | 1 RO access
          time = window.hit
        window.history key: Returns the number of events in each second of the window
          1.0.0 2 READ readonly | 1 RO access
          time O(N), N = seconds with events
        """;
  }

  @Override
  public void bind(CommandBinder commands, Options options, Environment environment) {
    commands.bind("window.hit", WindowModule::hit);
    commands.bind("window.count", WindowModule::count);
    commands.bind("window.history", WindowModule::history);
  }

  /** Replies null, and counts nothing, if the window has reached the limit. */
  private static void hit(RedisCall call) {
    ArgumentReader args = call.reader(2);
    long seconds = args.nextInteger();
    if (seconds < 1 || seconds > MAX_SECONDS) throw new CommandException("ERR a window has 1 to 86400 seconds");
    long limit = args.accepts("LIMIT", 1) ? args.nextInteger(1, "ERR the limit must be positive") : Long.MAX_VALUE;
    if (args.hasNext()) throw CommandException.syntax();

    RedisValue window = call.findOrCreate(1, WINDOW);
    Map<Long, Long> past = events(window, before(start(call, seconds)));
    long sum = window.size() == 0 ? 0 : Header.of(window).sum() - sum(past);
    if (sum >= limit) {
      call.reply().nil();
      return;
    }
    for (long second : past.keySet()) window.remove(encode(second));
    byte[] now = encode(call.now() / 1000);
    window.put(now, encode(window.get(now) instanceof byte[] events ? decode(events) + 1 : 1));
    window.setHeader(new Header(seconds, sum + 1).encode());
    window.expireAt(call.now() + seconds * 1000);
    call.reply().integer(sum + 1);
  }

  private static void count(RedisCall call) {
    RedisValue window = call.find(1, WINDOW);
    if (window == null) {
      call.reply().integer(0);
      return;
    }
    Header header = Header.of(window);
    call.reply().integer(header.sum() - sum(events(window, before(start(call, header.seconds())))));
  }

  private static void history(RedisCall call) {
    RedisValue window = call.find(1, WINDOW);
    Map<Long, Long> events = window == null
        ? Map.of()
        : events(window, KeyRange.from(start(call, Header.of(window).seconds())));
    call.reply().map(events.size());
    events.forEach((second, count) -> {
      call.reply().integer(second);
      call.reply().integer(count);
    });
  }

  /** Returns the name of the first record in a window that ends now. */
  private static byte[] start(RedisCall call, long seconds) {
    return encode(call.now() / 1000 - seconds + 1);
  }

  private static KeyRange before(byte[] name) {
    return new KeyRange(new byte[0], name);
  }

  /** Returns the number of events by second. */
  private static Map<Long, Long> events(RedisValue window, KeyRange seconds) {
    var events = new LinkedHashMap<Long, Long>();
    try (RecordCursor cursor = window.scan(seconds, Direction.FORWARD)) {
      while (cursor.next()) events.put(decode(cursor.name()), decode(cursor.content()));
    }
    return events;
  }

  private static long sum(Map<Long, Long> events) {
    return events.values().stream().mapToLong(Long::longValue).sum();
  }

  private static byte[] encode(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }

  private static long decode(byte[] bytes) {
    return ByteBuffer.wrap(bytes).getLong();
  }
}
