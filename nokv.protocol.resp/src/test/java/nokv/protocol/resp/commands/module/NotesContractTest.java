package nokv.protocol.resp.commands.module;

import java.util.List;
import java.util.stream.Stream;
import nokv.conformance.RedisModuleContract;
import nokv.redis.RedisModule;

final class NotesContractTest extends RedisModuleContract {
  @Override
  protected RedisModule provider() {
    return new NotesModule();
  }

  @Override
  protected List<String> writes() {
    return forBothTypes("X.PUT X a 1 b 2", "X.TITLE X first", "EXPIRE X 100", "X.REMOVE X a", "X.PUT X c 3");
  }

  @Override
  protected List<String> reads() {
    return forBothTypes("X.GET X b", "X.SHOW X", "TTL X");
  }

  private static List<String> forBothTypes(String... commands) {
    return Stream.of("note", "memo")
        .flatMap(type -> Stream.of(commands).map(command -> command.replaceAll("\\bX\\b", type))).toList();
  }
}
