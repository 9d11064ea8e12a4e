package nokv.launcher;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import nokv.admin.client.AdminClient;
import nokv.admin.text.KeyValueText;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.cli.ResultPrinter;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreSource;
import nokv.spi.PluginRegistry;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "top",
    description = "Shows a running node's throughput, latency, disk, clients and hot keys. On a terminal it "
        + "refreshes until Ctrl-C; otherwise it prints once.")
final class TopCommand extends AbstractNodeCommand {
  private static final String CLEAR_SCREEN = "\033[H\033[2J";

  /** How a figure is derived from the statistics. */
  private enum Kind {
    /** The difference of a counter, for each second. */
    RATE,
    /** The value itself. */
    VALUE
  }

  private record Figure(String block, String name, Kind kind, String group, String statistic) {}

  /** A node has only some of the groups: one of a cluster has no Redis clients, a gateway no disk. */
  private static final List<Figure> FIGURES = List.of(
      new Figure("operations", "commands/s", Kind.RATE, "resp", "commands"),
      new Figure("operations", "errors/s", Kind.RATE, "resp", "errors"),
      new Figure("operations", "writes/s", Kind.RATE, "write", "visible_sequence"),
      new Figure("operations", "transactions/s", Kind.RATE, "txn", "committed"),
      new Figure("operations", "conflicts/s", Kind.RATE, "txn", "conflicts"),
      new Figure("latency", "command p50 µs", Kind.VALUE, "resp", "latency_p50_micros"),
      new Figure("latency", "command p99 µs", Kind.VALUE, "resp", "latency_p99_micros"),
      new Figure("latency", "sync p99 µs", Kind.VALUE, "wal", "sync_latency_p99_micros"),
      new Figure("disk", "log bytes/s", Kind.RATE, "wal", "bytes"),
      new Figure("disk", "flushed bytes/s", Kind.RATE, "flush", "bytes"),
      new Figure("disk", "compacted bytes/s", Kind.RATE, "compaction", "bytes_written"),
      new Figure("disk", "write stalls/s", Kind.RATE, "write", "stalls"),
      new Figure("disk", "table bytes", Kind.VALUE, "lsm", "table_bytes"),
      new Figure("disk", "value log bytes", Kind.VALUE, "value_log", "bytes"),
      new Figure("clients", "connections", Kind.VALUE, "resp", "connections"),
      new Figure("clients", "received bytes/s", Kind.RATE, "resp", "bytes_in"),
      new Figure("clients", "sent bytes/s", Kind.RATE, "resp", "bytes_out"));

  @Option(names = "--interval", paramLabel = "DURATION", defaultValue = "1s",
      description = "Interval over which throughput is measured. Default: 1s.")
  private String interval = "1s";
  @Option(names = "--json", description = "Prints JSON, once.")
  private boolean json;

  TopCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() throws InterruptedException {
    long nanos = KeyValueText.parseTtl(interval).toNanos();
    var node = new AdminClient(options.read(plugins));
    PrintWriter out = spec.commandLine().getOut();
    var source = new StoreSource(StoreSource.Kind.NODE, node.address());
    boolean repeat = !json && System.console() != null && System.console().isTerminal();
    Map<String, Object> before = node.stats();
    long start = System.nanoTime();
    do {
      TimeUnit.NANOSECONDS.sleep(nanos);
      Map<String, Object> now = node.stats();
      long end = System.nanoTime();
      var frame = frame(before, now, (end - start) / 1e9);
      if (repeat) out.print(CLEAR_SCREEN + "NoKV on " + node.address() + "; Ctrl-C exits\n\n");
      if (repeat) ResultPrinter.print(out, frame, false);
      else ResultPrinter.print(spec.commandLine(), new StoreAccess.Used<>(frame, source), json);
      before = now;
      start = end;
    } while (repeat);
    return ExitCode.OK;
  }

  /** Returns the figures by block. */
  static Map<String, Object> frame(Map<String, Object> before, Map<String, Object> now, double seconds) {
    var blocks = new LinkedHashMap<String, Object>();
    for (Figure figure : FIGURES) {
      if (!(statistic(now, figure) instanceof Number value)) continue;
      long shown = value.longValue();
      if (figure.kind == Kind.RATE) {
        // a counter begins anew when the node restarts
        long old = statistic(before, figure) instanceof Number number ? number.longValue() : 0;
        shown = Math.round(Math.max(0, shown - old) / seconds);
      }
      @SuppressWarnings("unchecked")
      var block = (Map<String, Object>) blocks.computeIfAbsent(figure.block, name -> new LinkedHashMap<>());
      block.put(figure.name, shown);
    }
    if (now.get("hot_keys") instanceof Map<?, ?> hot) {
      addHotKeys(blocks, "most read keys", hot.get("reads"));
      addHotKeys(blocks, "most written keys", hot.get("writes"));
    }
    return blocks;
  }

  private static @Nullable Object statistic(Map<String, Object> stats, Figure figure) {
    return stats.get(figure.group) instanceof Map<?, ?> group ? group.get(figure.statistic) : null;
  }

  private static void addHotKeys(Map<String, Object> blocks, String name, @Nullable Object keys) {
    if (!(keys instanceof List<?> list) || list.isEmpty()) return;
    var rows = new ArrayList<Map<String, Object>>();
    for (Object element : list) {
      if (!(element instanceof Map<?, ?> key)) continue;
      var row = new LinkedHashMap<String, Object>();
      row.put("times/s", key.get("per_second"));
      row.put("family", key.get("family"));
      row.put("key", key.get("key"));
      rows.add(row);
    }
    blocks.put(name, rows);
  }
}
