package nokv.launcher.admin;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.spi.Oracle;
import org.jspecify.annotations.Nullable;

/** The routes about the node itself: {@code /health}, {@code /stats}, {@code /tso} and {@code /checkpoint}. */
final class NodeRoutes {
  private static final Pattern BATCH = Pattern.compile("batch=(\\d{1,6})");
  private static final int MAX_BATCH = 10_000;

  /**
   * An open node.
   *
   * @param stats returns its statistics
   * @param probe throws if the node does not work; returns a warning about its data, or null
   */
  record OpenNode(Supplier<Map<String, Object>> stats, Supplier<@Nullable String> probe) {}

  volatile @Nullable OpenNode openNode;
  volatile @Nullable Oracle oracle;
  volatile @Nullable UnaryOperator<String> checkpointMaker;

  AdminResponse stats(AdminRequest request) {
    OpenNode node = openNode;
    return node == null ? AdminResponse.text(503, "starting\n") : AdminResponse.json(200, node.stats.get());
  }

  /** Like {@link #stats}, without the names of hot keys, which are data. */
  AdminResponse statsWithoutKeys(AdminRequest request) {
    OpenNode node = openNode;
    if (node == null) return stats(request);
    var stats = new LinkedHashMap<>(node.stats.get());
    if (stats.get("hot_keys") instanceof Map<?, ?> hot) {
      var figures = new LinkedHashMap<Object, Object>(hot);
      figures.replaceAll((name, value) -> value instanceof List ? List.of() : value);
      stats.put("hot_keys", figures);
    }
    return AdminResponse.json(200, stats);
  }

  /** Answers {@code /tso?batch=N} with N timestamps in ascending order. */
  AdminResponse timestamps(AdminRequest request) {
    Oracle source = oracle;
    if (source == null) {
      return AdminResponse.text(503, "this process has no timestamp oracle, or it is not open yet\n");
    }
    String query = request.query();
    Matcher batch = BATCH.matcher(query == null ? "batch=1" : query);
    int count = batch.matches() ? Integer.parseInt(batch.group(1)) : 0;
    if (count < 1 || count > MAX_BATCH) {
      return AdminResponse.text(400,
          "invalid query " + query + ", expected batch=N with N from 1 to " + MAX_BATCH + "\n");
    }
    var requests = new ArrayList<CompletableFuture<Long>>(count);
    for (int i = 0; i < count; i++) requests.add(source.next().toCompletableFuture());
    try {
      var timestamps = requests.stream().map(CompletableFuture::join).sorted().toList();
      return AdminResponse.json(200, Map.of("timestamps", timestamps));
    } catch (CompletionException e) {
      return AdminResponse.text(503, (e.getCause() == null ? e : e.getCause()).getMessage() + "\n");
    }
  }

  /** Answers {@code /checkpoint?name=N}. */
  AdminResponse checkpoint(AdminRequest request) {
    UnaryOperator<String> make = checkpointMaker;
    if (make == null) return AdminResponse.text(503, "this process has no store, or it is not open yet\n");
    String query = request.query();
    if (query == null || !query.startsWith("name=")) {
      return AdminResponse.text(400, "invalid query " + query + ", expected name=N\n");
    }
    return AdminResponse.json(200, Map.of("directory", make.apply(query.substring("name=".length()))));
  }

  AdminResponse health(AdminRequest request) {
    OpenNode node = openNode;
    if (node == null) return unhealthy("starting", null);
    String waitsFor = reason(node.stats.get(), "waits_for");
    if (waitsFor != null) return unhealthy("waiting", waitsFor);
    String warning;
    try {
      warning = node.probe.get();
    } catch (RuntimeException e) {
      return unhealthy("failed", String.valueOf(e.getMessage()));
    }
    if (readOnly(node.stats.get())) {
      return unhealthy("read-only", "an earlier disk failure; see the log, then restart the node");
    }
    String unwritable = reason(node.stats.get(), "unwritable");
    if (unwritable != null) return unhealthy("unwritable", unwritable);
    if (reason(node.stats.get(), "warning") instanceof String own)
      warning = warning == null ? own : own + "; " + warning;
    return answer(200, "ok", "warning", warning);
  }

  private static AdminResponse unhealthy(String status, @Nullable String cause) {
    return answer(503, status, "cause", cause);
  }

  private static AdminResponse answer(int code, String status, String name, @Nullable String reason) {
    var health = new LinkedHashMap<String, Object>();
    health.put("status", status);
    if (reason != null) health.put(name, reason);
    return AdminResponse.json(code, health);
  }

  /** Returns what is wrong with a part of the node, as its statistics report it under this name, or null. */
  private static @Nullable String reason(Map<String, Object> stats, String name) {
    for (Object group : stats.values()) {
      if (group instanceof Map<?, ?> figures && figures.get(name) instanceof String why) return why;
    }
    return null;
  }

  /** Returns true if any part reports that it is read-only. */
  private static boolean readOnly(Map<String, Object> stats) {
    return stats.values().stream()
        .anyMatch(group -> group instanceof Map<?, ?> figures && Boolean.TRUE.equals(figures.get("read_only")));
  }
}
