package nokv.launcher.data;

import java.util.ArrayList;
import java.util.List;
import java.util.function.ToIntFunction;
import nokv.api.WriteBatch;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(name = "delete", description = "Deletes keys atomically. A missing key is not an error.")
final class DeleteCommand extends AbstractDataCommand {
  @Parameters(arity = "1..*", paramLabel = "KEY", description = "The keys: text, hex:… or base64:….")
  private List<String> keys = new ArrayList<>();

  DeleteCommand(SessionSource source) {
    super(source, SessionSource.Use.CHANGE);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    var batch = parse(space -> {
      space.requireWritable();
      var deletes = new WriteBatch();
      for (String key : keys) deletes.delete(space.family(), space.parseKey(key));
      return deletes;
    });
    return session -> {
      printVersion(session, session.write(batch.apply(session.store)));
      return 0;
    };
  }
}
