package nokv.launcher.data;

import java.util.Map;
import java.util.function.Function;
import nokv.admin.text.KeySpace;
import nokv.api.InvalidArgumentException;
import nokv.api.Reader;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** What all commands on the data have in common. */
abstract class AbstractDataCommand extends AbstractStoreCommand {
  @Option(names = "--family", paramLabel = "FAMILY",
      description = "Column family: 0, the default, one of the application, 16 to 255, or redis, which "
          + "can only be read.")
  private @Nullable String family;
  @Option(names = "--map", paramLabel = "NAME",
      description = "A named map instead of a column family. Keys and values are written as its codecs need them.")
  private @Nullable String map;

  AbstractDataCommand(SessionSource source, SessionSource.Use use) {
    super(source, use);
  }

  /** A new store has no maps. */
  @Override
  SessionSource.Use use() {
    return map != null && super.use() == SessionSource.Use.CREATE ? SessionSource.Use.CHANGE : super.use();
  }

  /**
   * Parses arguments in the terms of the chosen family, at once; or in those of the chosen map, when a reader has told
   * its codecs.
   */
  <T> Function<Reader, T> parse(Function<KeySpace, T> parser) {
    if (map instanceof String name) {
      if (family != null) throw new InvalidArgumentException("--map and --family exclude each other; remove one");
      return reader -> parser.apply(KeySpace.ofMap(reader, name));
    }
    T parsed = parser.apply(KeySpace.ofFamily(family == null ? "" : family));
    return _ -> parsed;
  }

  /** Prints what a write has done. */
  void printVersion(DataSession session, long version) {
    if (json(session)) {
      out().println(session.json(Map.of("version", version == 0 ? "pending" : String.valueOf(version))));
    } else if (version != 0) {
      out().println("version " + version);
    }
  }
}
