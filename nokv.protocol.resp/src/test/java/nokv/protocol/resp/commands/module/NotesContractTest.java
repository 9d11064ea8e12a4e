package nokv.protocol.resp.commands.module;

import java.util.List;
import java.util.stream.Stream;
import nokv.conformance.RedisModuleContract;
import nokv.redis.CommandBinder;
import nokv.redis.RedisCall;
import nokv.redis.RedisModule;
import nokv.redis.RedisValue;
import nokv.spi.Environment;
import nokv.spi.Options;

final class NotesContractTest extends RedisModuleContract {
  /** Adds commands whose replies the server writes or draws. */
  public static final class SampledNotes extends NotesModule {
    @Override
    public String commandTable() {
      return super.commandTable() + """
          note.scan key cursor: Returns a page of entries
            1.0.0 -3 READ readonly | 1 RO access
          note.sample key: Returns two random names
            1.0.0 2 READ readonly | 1 RO access
          note.draw key: Removes two random entries
            1.0.0 2 UPDATE write | 1 RW access delete
          """;
    }

    @Override
    public void bind(CommandBinder commands, Options options, Environment environment) {
      super.bind(commands, options, environment);
      commands.bind("note.scan", call -> call.scan(2).replyPage(call.find(1, note), content -> content));
      commands.bind("note.sample",
          call -> reply(call, call.find(1, note) instanceof RedisValue value ? value.sample(2) : List.of()));
      commands.bind("note.draw", call -> reply(call, call.findOrCreate(1, note).removeSample(2)));
    }
  }

  @Override
  protected RedisModule provider() {
    return new SampledNotes();
  }

  @Override
  protected List<String> writes() {
    return forBothTypes("X.PUT X a 1 b 2", "X.TITLE X first", "EXPIRE X 100", "X.REMOVE X a", "X.PUT X c 3",
        "NOTE.PUT note d 4 e 5 f 6 g 7 h 8 i 9", "NOTE.DRAW note");
  }

  @Override
  protected List<String> reads() {
    return forBothTypes("X.GET X b", "X.SHOW X", "TTL X", "NOTE.SCAN note 0 COUNT 2", "NOTE.SAMPLE note");
  }

  private static List<String> forBothTypes(String... commands) {
    return Stream.of("note", "memo")
        .flatMap(type -> Stream.of(commands).map(command -> command.replaceAll("\\bX\\b", type))).toList();
  }

  private static void reply(RedisCall call, List<byte[]> names) {
    call.reply().array(names.size());
    for (byte[] name : names) call.reply().bulk(name);
  }
}
