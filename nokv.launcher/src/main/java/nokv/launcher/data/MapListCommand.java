package nokv.launcher.data;

import java.util.Map;
import java.util.function.ToIntFunction;
import nokv.admin.text.KeySpace;
import nokv.launcher.cli.TableFormatter;
import nokv.maps.MapCatalog;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "list", description = "Lists the named maps with the codecs of their keys and values.")
final class MapListCommand extends AbstractStoreCommand {
  @Option(names = "--prefix", paramLabel = "NAME", defaultValue = "", description = "Only names that begin with this.")
  private String prefix = "";
  @Mixin
  private final VersionOption at = new VersionOption();

  MapListCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    long version = at.version();
    return session -> session.read(version, reader -> {
      Map<String, Object> maps = Map.of("maps", MapCatalog.stream(reader, prefix).map(KeySpace::describe).toList());
      if (json(session)) out().println(session.json(maps));
      else out().print(TableFormatter.write(maps));
      return 0;
    });
  }
}
