package nokv.launcher.data;

import java.util.function.ToIntFunction;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.InvalidArgumentException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "scan",
    description = "Prints the entries of a range in the order of their keys, while it reads them. A table shortens "
        + "long values; --json does not.")
final class ScanCommand extends AbstractDataCommand {
  @Mixin
  private final RangeOptions range = new RangeOptions();
  @Mixin
  private final VersionOption at = new VersionOption();
  @Option(names = "--limit", paramLabel = "N", defaultValue = "0",
      description = "Maximum number of entries. Default: all.")
  private long limit;
  @Option(names = "--reverse", description = "Begins with the last key.")
  private boolean reverse;
  @Option(names = "--keys-only", description = "Prints no values, and does not read them.")
  private boolean keysOnly;

  ScanCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    if (limit < 0) throw new InvalidArgumentException("--limit is " + limit + ", expected a number of entries");
    var chosen = parse(range::parse);
    Direction direction = reverse ? Direction.REVERSE : Direction.FORWARD;
    long version = at.version();
    return session -> session.read(version, reader -> {
      RangeOptions.Keys keys = chosen.apply(reader);
      try (Cursor cursor = reader.scan(keys.space().family(), keys.range(), direction);
          var printer = new EntryPrinter(out(), keys.space(), json(session), keysOnly, reader.startTimestamp(),
              session.source)) {
        for (long i = 0; (limit == 0 || i < limit) && !printer.isClosedByReader() && cursor.next(); i++) {
          printer.print(cursor);
        }
      }
      return 0;
    });
  }
}
