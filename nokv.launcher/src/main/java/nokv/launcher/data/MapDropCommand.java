package nokv.launcher.data;

import java.util.Map;
import java.util.function.ToIntFunction;
import nokv.api.InvalidArgumentException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(name = "drop", description = "Deletes a named map with all its entries.")
final class MapDropCommand extends AbstractStoreCommand {
  @Parameters(paramLabel = "NAME", description = "The map's name.")
  private String name = "";

  MapDropCommand(SessionSource source) {
    super(source, SessionSource.Use.CHANGE);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    return session -> {
      if (session.transaction != null || session.version != 0) {
        throw new InvalidArgumentException("a drop cannot be part of a transaction or change the past; first end the "
            + "transaction, or return to the present with \"at now\"");
      }
      if (!session.store.dropMap(name)) return fail("there is no map " + name + "; used " + session.source);
      if (json(session)) out().println(session.json(Map.of("dropped", name)));
      else out().println("dropped " + name);
      return 0;
    };
  }
}
