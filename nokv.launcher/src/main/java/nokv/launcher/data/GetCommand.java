package nokv.launcher.data;

import java.io.PrintStream;
import java.util.function.ToIntFunction;
import nokv.admin.text.KeySpace;
import nokv.api.Entry;
import nokv.api.Reader;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "get", description = "Prints the value of a key. The exit code is 1 if there is none.")
final class GetCommand extends AbstractDataCommand {
  @Parameters(paramLabel = "KEY", description = "The key: text, hex:… or base64:….")
  private String key = "";
  @Mixin
  private final VersionOption at = new VersionOption();
  @Option(names = "--raw", description = "Writes the bytes of the value as they are, for a file or another program.")
  private boolean raw;

  GetCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    var chosen = parse(space -> new Key(space, space.parseKey(key)));
    long version = at.version();
    return session -> session.readKeys(version, reader -> print(session, chosen.apply(reader), reader));
  }

  private record Key(KeySpace space, byte[] stored) {}

  private int print(DataSession session, Key name, Reader reader) {
    KeySpace space = name.space;
    Entry entry = reader.getEntry(space.family(), name.stored);
    if (entry == null) return fail("there is no key " + space.formatKey(name.stored) + "; used " + session.source);
    if (raw) {
      PrintStream bytes = System.out;
      bytes.write(entry.value(), 0, entry.value().length);
      bytes.flush();
    } else if (json(session)) {
      out().println(EntryPrinter.json(space, entry, session.source));
    } else {
      out().println(space.formatValue(entry.value()));
    }
    return 0;
  }
}
