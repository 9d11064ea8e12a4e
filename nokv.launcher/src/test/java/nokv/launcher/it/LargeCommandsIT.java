package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a large command costs only its own client. Method: real processes with 1 GiB of heap execute the rows of
 * {@code large-commands.txt}, while another client writes another key. No command may fail, and no leader may change.
 * The longest pause of that client is printed.
 *
 * <p>The system property {@code nokv.elements} is the size of the values, and {@code nokv.commands} a regular
 * expression that selects rows. {@code nokv.stores} is the number of stores at which each row runs, in turn.
 */
final class LargeCommandsIT {
  private static final int ELEMENTS = Integer.getInteger("nokv.elements", 1_000_000) / 2 * 2;
  private static final Pattern SELECTED = Pattern.compile(System.getProperty("nokv.commands", ""));
  private static final int STORES = Integer.getInteger("nokv.stores", 3);
  private static final Pattern REPEATED = Pattern.compile("<(.*?)>|`(.*?)`");
  private static final Map<String, String> HEAP = Map.of("NOKV_OPTS", "-Xmx1g");
  private static final int FILLED_TOGETHER = 2000;

  /** @param fill adds elements to the value */
  private record Row(String value, String fill, String commands, String reply) {}

  private final List<ServerProcess> servers = Collections.synchronizedList(new ArrayList<>());
  private final List<String> faults = Collections.synchronizedList(new ArrayList<>());

  @TempDir
  Path directory;

  @AfterEach
  void stop() {
    servers.forEach(ServerProcess::close);
  }

  private static List<String> lines() throws IOException {
    try (var table = LargeCommandsIT.class.getResourceAsStream("/large-commands.txt")) {
      return new String(table.readAllBytes(), StandardCharsets.UTF_8).replace("{n}", "" + ELEMENTS)
          .replace("{h}", "" + ELEMENTS / 2)
          .replace("{pending}", "XGROUP CREATE k g 0 ; XREADGROUP GROUP g c STREAMS k >").lines()
          .filter(line -> !line.startsWith("#")).toList();
    }
  }

  private static List<Row> rows() throws IOException {
    var rows = new ArrayList<Row>();
    String[] value = {};
    for (String line : lines()) {
      String[] sides = line.split(" => ", 2);
      if (line.startsWith("[")) value = line.split(" ", 2);
      else if (sides.length == 2) rows.add(new Row(value[0], value[1], sides[0], sides[1]));
    }
    return rows;
  }

  @Test
  void everyCommandHasARowOrAReason() throws IOException {
    servers.add(ServerProcess.start(directory));
    try (RawClient client = connect(0)) {
      var missing = new TreeSet<>(
          client.call("COMMAND LIST").lines().filter(line -> line.matches("[a-z][^|]*")).toList());
      assertTrue(missing.contains("json.set"));
      for (String line : lines()) if (line.startsWith("- ")) Stream.of(line.split(" ")).forEach(missing::remove);
      rows().stream().flatMap(row -> Stream.of(row.commands.split(" ; ")))
          .forEach(command -> missing.remove(command.split(" ", 2)[0].toLowerCase(Locale.ROOT)));
      assertEquals(Set.of(), missing, "add these commands to large-commands.txt");
    }
  }

  @Tag("long")
  @Test
  void aNodeExecutesThemBesideAnotherWriter() throws IOException {
    servers.add(ServerProcess.start(ServerProcess.DISTRIBUTION, HEAP, directory));
    runRows();
  }

  @Tag("long")
  @Test
  void everyStoreExecutesThemWithoutAnElection() throws IOException {
    startStores();
    runRows();
  }

  @Tag("long")
  @Test
  void eightWritersOfLargeValuesCauseNoElectionAndNoSnapshot() throws IOException {
    startStores();
    byte[] value = new byte[20_000_000];
    new SplittableRandom(1).nextBytes(value);
    long elections = elections();
    try (RawClient other = connect(0)) {
      var done = new AtomicBoolean();
      var pause = CompletableFuture.supplyAsync(() -> longestPauseMillis(other, done, "large values"),
          Thread.ofPlatform()::start);
      try {
        IntStream.range(0, 8)
            .mapToObj(writer -> CompletableFuture.runAsync(() -> write(writer, value), Thread.ofPlatform()::start))
            .toList().forEach(CompletableFuture::join);
      } finally {
        done.set(true);
      }
      System.out.printf("pause %5d ms: eight writers of 20 MB%n", pause.join());
    }
    assertEquals(List.of(), faults);
    assertEquals(elections, elections());
    for (ServerProcess server : servers) assertEquals(0, metric(server.get("/metrics"), "transport_snapshots_sent"));
  }

  private void write(int writer, byte[] value) {
    try (RawClient client = connect(writer % servers.size())) {
      for (int i = 0; i < 4; i++) {
        client.command(List.of("SET".getBytes(StandardCharsets.UTF_8), new byte[] {'v', (byte) writer}, value));
        assertEquals("+OK\r\n", client.reply());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void startStores() throws IOException {
    String members = Stream.generate(() -> "127.0.0.1:" + FreePorts.free()).limit(3).collect(Collectors.joining(","));
    Stream.of("1", "2", "3").map(id -> CompletableFuture.runAsync(() -> {
      try {
        servers.add(ServerProcess.start(ServerProcess.DISTRIBUTION, HEAP, directory.resolve(id), "--members", members,
            "--store-id", id));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }, Thread.ofPlatform()::start)).toList().forEach(CompletableFuture::join);
    for (int i = 0; i < 3; i++) {
      try (RawClient client = connect(i)) {
        Await.until("the store writes, and knows the others",
            () -> client.call("DEL t").startsWith(":") && client.call("CLUSTER INFO").contains("cluster_size:1\r")
                && client.call("CLUSTER INFO").contains("cluster_known_nodes:3\r"));
      }
    }
  }

  private RawClient connect(int server) throws IOException {
    var client = new RawClient(new InetSocketAddress(servers.get(server).port("resp")));
    client.socket().setSoTimeout(600_000);
    return client;
  }

  private void runRows() throws IOException {
    String filled = "";
    int turn = 0;
    for (Row row : rows()) {
      if (!SELECTED.matcher(row.value + " " + row.commands).find()) continue;
      if (!row.value.equals(filled)) fill(row);
      filled = row.value;
      for (int i = 0; i < Math.min(STORES, servers.size()); i++) run(row, turn++ % servers.size());
    }
    assertTrue(turn > 0, "nokv.commands selects no row");
    assertEquals(List.of(), faults);
  }

  private void fill(Row row) throws IOException {
    try (RawClient client = connect(0)) {
      client.call("FLUSHALL");
      for (int from = 0; from < ELEMENTS; from += FILLED_TOGETHER) {
        String reply = execute(client, row.fill, from, Math.min(ELEMENTS, from + FILLED_TOGETHER));
        assertFalse(reply.startsWith("-"), reply);
      }
    }
  }

  private void run(Row row, int server) throws IOException {
    try (RawClient client = connect(server); RawClient other = connect(server)) {
      String name = row.value + " " + row.commands + " at a " + client.call("ROLE").lines().toList().get(2);
      long elections = elections();
      client.call("DEL k t");
      if (row.commands.matches(".* k\\b.*")) assertEquals(":1\r\n", client.call("COPY v k"), name);
      var done = new AtomicBoolean();
      var pause = CompletableFuture.supplyAsync(() -> longestPauseMillis(other, done, name),
          Thread.ofPlatform()::start);
      long start = System.nanoTime();
      try {
        String reply = execute(client, row.commands, 0, ELEMENTS);
        if (!reply.startsWith(row.reply)) faults.add(name + ": " + reply);
      } finally {
        done.set(true);
      }
      System.out.printf("%6d ms, pause %5d ms: %s%n", (System.nanoTime() - start) / 1_000_000, pause.join(), name);
      if (elections() > elections) faults.add(name + ": an election");
    }
  }

  /** Returns the number of elections besides the first of each region: a split has one, too. */
  private long elections() throws IOException {
    if (servers.size() == 1) return 0;
    long count = 0;
    for (ServerProcess server : servers) {
      String metrics = server.get("/metrics");
      count += metric(metrics, "region_elections") - metric(metrics, "region_leaders");
    }
    return count;
  }

  private static long metric(String metrics, String name) {
    return (long) Double
        .parseDouble(Pattern.compile("(?m)^\\w*" + name + "(?:_total)?(?:\\{.*})? (\\S+)").matcher(metrics)
            .results().findFirst().orElseThrow().group(1));
  }

  private long longestPauseMillis(RawClient writer, AtomicBoolean done, String beside) {
    long longest = 0;
    try {
      do {
        long start = System.nanoTime();
        String reply = writer.call("INCR other");
        longest = Math.max(longest, System.nanoTime() - start);
        if (!reply.startsWith(":")) faults.add("the writer beside " + beside + ": " + reply);
        Thread.sleep(10);
      } while (!done.get());
    } catch (IOException | InterruptedException e) {
      faults.add("the writer beside " + beside + ": " + e);
    }
    return longest / 1_000_000;
  }

  /** Executes commands with some elements. Returns the first line of the first error, or of the last reply. */
  private static String execute(RawClient client, String commands, int from, int to) throws IOException {
    String reply = "";
    for (String command : commands.split(" ; ", -1)) {
      String expanded = REPEATED.matcher(command).replaceAll(part -> {
        String each = Objects.requireNonNullElse(part.group(1), part.group(2));
        return IntStream.range(from, to).mapToObj(i -> each.replace("#", "" + i))
            .collect(Collectors.joining(part.group(1) == null ? "" : " "));
      });
      var words = new ArrayList<byte[]>();
      for (String word : expanded.split(" ", -1)) {
        words.add((word.equals("{dump}") ? dump(client) : word).getBytes(StandardCharsets.ISO_8859_1));
      }
      client.command(words);
      reply = client.reply().lines().findFirst().orElse("-the connection is closed");
      if (reply.startsWith("-")) break;
    }
    return reply;
  }

  private static String dump(RawClient client) throws IOException {
    String reply = client.call("DUMP v");
    return reply.substring(reply.indexOf('\n') + 1, reply.length() - 2);
  }
}
