package nokv.protocol.resp.commands.module;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.redis.CommandBinder;
import nokv.redis.DumpInput;
import nokv.redis.DumpOutput;
import nokv.redis.RecordCursor;
import nokv.redis.RedisFormat;
import nokv.redis.RedisModule;
import nokv.redis.RedisValue;
import nokv.redis.ValueBuilder;
import nokv.redis.ValueType;
import nokv.spi.Environment;
import nokv.spi.Options;

/**
 * A module for tests with two types of the same content, a title and entries: {@code note} leaves the server as
 * records, {@code memo} in a format of its own. Each has the commands that begin with its name.
 */
public class NotesModule implements RedisModule {
  private static final String COMMANDS = """
      X.put key entry(name content)...: Sets entries
        1.0.0 -4 UPDATE write denyoom prompt | 1 RW access update
      X.remove key name...: Removes entries
        1.0.0 -3 UPDATE write | 1 RW delete
      X.title key title: Sets the title
        1.0.0 3 UPDATE write | 1 RW update
      X.get key name: Returns an entry
        1.0.0 3 READ readonly fast prompt | 1 RO access
      X.show key: Returns version, title and entries
        1.0.0 2 READ readonly short | 1 RO access
        time O(N)
      """;

  final ValueType note;
  private final ValueType memo = new ValueType("Memo", 1, new MemoFormat());

  public NotesModule() {
    this(1);
  }

  NotesModule(int noteVersion) {
    note = new ValueType("note", noteVersion);
  }

  @Override
  public String name() {
    return "notes";
  }

  @Override
  public int version() {
    return note.version();
  }

  @Override
  public List<ValueType> types() {
    return List.of(note, memo);
  }

  @Override
  public String commandTable() {
    return "[notes]\n" + COMMANDS.replace("X.", "note.") + COMMANDS.replace("X.", "memo.");
  }

  @Override
  public void bind(CommandBinder commands, Options options, Environment environment) {
    Map.of("note", note, "memo", memo).forEach((prefix, type) -> {
      commands.bind(prefix + ".put", call -> {
        RedisValue value = call.findOrCreate(1, type);
        long added = 0;
        for (var args = call.reader(2); args.hasNext();) if (value.put(args.next(), args.next())) added++;
        call.reply().integer(added);
      });
      commands.bind(prefix + ".remove", call -> {
        RedisValue value = call.findOrCreate(1, type);
        value.prefetch(call.args(2));
        call.reply().integer(call.args(2).stream().filter(value::remove).count());
      });
      commands.bind(prefix + ".title", call -> {
        RedisValue value = call.findOrCreate(1, type);
        value.setHeader(call.arg(2));
        value.markUpgraded();
        call.reply().ok();
      });
      commands.bind(prefix + ".get", call -> {
        byte[] content = call.peek(1, type) instanceof RedisValue value ? value.get(call.arg(2)) : null;
        if (content == null) call.reply().nil();
        else call.reply().bulk(content);
      });
      commands.bind(prefix + ".show", call -> call.reply().simple(show(call.find(1, type))));
    });
  }

  private static String show(RedisValue value) {
    if (value == null) return "none";
    var entries = new TreeMap<String, String>();
    try (RecordCursor cursor = value.scan(KeyRange.ALL, Direction.FORWARD)) {
      while (cursor.next()) entries.put(text(cursor.name()), text(cursor.content()));
    }
    return "v" + value.version() + " " + text(value.header()) + " " + value.size() + " " + entries;
  }

  static String text(byte[] bytes) {
    return new String(bytes, StandardCharsets.UTF_8);
  }

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** Has the title last, and commands for a new title only. */
  private static final class MemoFormat implements RedisFormat {
    @Override
    public String name() {
      return "memo-type";
    }

    @Override
    public int version() {
      return 3;
    }

    @Override
    public void dump(RedisValue value, DumpOutput out) {
      out.writeFloat(1.5f);
      out.writeDouble(-2.5);
      out.writeLong(-value.size());
      try (RecordCursor cursor = value.scan(KeyRange.ALL, Direction.REVERSE)) {
        while (cursor.next()) {
          out.writeBytes(cursor.name());
          out.writeBytes(cursor.content());
        }
      }
      out.writeBytes(value.header());
    }

    @Override
    public void restore(DumpInput in, int version, ValueBuilder value) {
      if (in.readFloat() != 1.5f || in.readDouble() != -2.5) throw new IllegalArgumentException("no memo");
      for (long left = -in.readLong(); left > 0; left--) value.put(in.readBytes(), in.readBytes());
      value.setHeader(in.readBytes());
    }

    @Override
    public List<List<byte[]>> replicate(byte[] key, RedisValue value, byte[] previousHeader, List<byte[]> changed) {
      return changed.isEmpty() ? List.of(List.of(bytes("MEMO.TITLE"), key, value.header())) : null;
    }
  }
}
