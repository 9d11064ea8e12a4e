package nokv.launcher.data;

import java.util.LinkedHashMap;
import java.util.function.ToIntFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(name = "count", description = "Counts the entries of a range.")
final class CountCommand extends AbstractDataCommand {
  @Mixin
  private final RangeOptions range = new RangeOptions();
  @Mixin
  private final VersionOption at = new VersionOption();

  CountCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    var chosen = parse(range::parse);
    long version = at.version();
    return session -> session.read(version, reader -> {
      RangeOptions.Keys keys = chosen.apply(reader);
      long count = reader.count(keys.space().family(), keys.range());
      var result = new LinkedHashMap<String, Object>();
      result.put("version", String.valueOf(reader.startTimestamp()));
      result.put("count", count);
      out().println(json(session) ? session.json(result) : String.valueOf(count));
      return 0;
    });
  }
}
