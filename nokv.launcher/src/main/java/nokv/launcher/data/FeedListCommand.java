package nokv.launcher.data;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToIntFunction;
import nokv.admin.text.ChangeText;
import nokv.api.FeedStatus;
import nokv.launcher.cli.TableFormatter;
import picocli.CommandLine.Command;

@Command(name = "list",
    description = "Lists the feeds: what they read, the version up to which changes were acknowledged, the time since "
        + "then, and since when the store keeps old versions for them.")
final class FeedListCommand extends AbstractStoreCommand {
  FeedListCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    return session -> {
      long now = session.store.now();
      List<Map<String, Object>> feeds = session.store.feeds().stream()
          .map(feed -> json(session) ? ChangeText.describe(feed, now) : row(feed, now)).toList();
      if (json(session)) out().println(session.json(Map.of("feeds", feeds)));
      else out().print(TableFormatter.write(Map.of("feeds", feeds)));
      return 0;
    };
  }

  /** Returns the row of a table: durations are for people, and the time says more than the held version. */
  private static Map<String, Object> row(FeedStatus feed, long now) {
    Map<String, Object> row = ChangeText.describe(feed, now);
    row.remove("held");
    Object seconds = row.remove("lag_seconds");
    Object since = row.remove("held_since");
    Object ended = row.remove("ended");
    row.put("lag", seconds instanceof Long lag
        ? Duration.ofSeconds(lag).toString().substring(2).toLowerCase(Locale.ROOT)
        : null);
    row.put("held since", since);
    row.put("ended", ended);
    return row;
  }
}
