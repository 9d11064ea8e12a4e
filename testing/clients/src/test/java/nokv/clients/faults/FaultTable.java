package nokv.clients.faults;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import nokv.clients.faults.JobLedger.Counts;

/** The outcomes as a Markdown table: the pause of each client, and the jobs of all together. */
final class FaultTable {
  private final Map<Fault, List<String>> rows = new EnumMap<>(Fault.class);

  void add(Fault fault, String server, List<FaultRun.Outcome> outcomes) {
    for (Route route : Route.values()) {
      List<FaultRun.Outcome> some = outcomes.stream().filter(each -> each.route() == route).toList();
      if (some.isEmpty()) continue;
      var cells = new ArrayList<>(List.of(fault.title, server + ", " + route.title));
      for (FaultRun.Outcome each : some) {
        cells.add(each.resumed() ? String.format(Locale.ROOT, "%.1f", each.pause().toMillis() / 1000.0) : "–");
      }
      cells.addAll(List.of(sum(some, Counts::acknowledged), sum(some, Counts::lost), sum(some, Counts::dropped),
          sum(some, Counts::duplicated), sum(some, Counts::resent)));
      rows.computeIfAbsent(fault, _ -> new ArrayList<>()).add(row(cells));
    }
  }

  private static String sum(List<FaultRun.Outcome> outcomes, ToIntFunction<Counts> count) {
    return String.valueOf(outcomes.stream().map(FaultRun.Outcome::jobs).mapToInt(count).sum());
  }

  private static String row(List<String> cells) {
    return "| " + String.join(" | ", cells) + " |\n";
  }

  String markdown() {
    var titles = new ArrayList<>(List.of("primary", "server, found by"));
    for (Client client : Client.MATRIX) titles.add(client.title);
    titles.addAll(List.of("jobs", "lost", "dropped", "twice", "resent"));
    return row(titles) + "|---|---|" + "--:|".repeat(titles.size() - 2) + "\n"
        + rows.values().stream().flatMap(List::stream).collect(Collectors.joining());
  }
}
