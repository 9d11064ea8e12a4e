package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a large command costs only its own client. Method: real processes with 1 GiB of heap execute the rows of
 * {@code large-commands.txt}, while another client writes another key. No command may fail, and no leader may change.
 * Each row is a test of its own, and prints the processor time of all servers and the longest pause of that client.
 *
 * <p>The system property {@code nokv.elements} is the size of the values, and {@code nokv.commands} a regular
 * expression that selects rows. {@code nokv.stores_per_row} is the number of stores at which each row runs, in turn.
 */
@Tag("extended")
final class LargeCommandsIT {
  private static final int ELEMENTS = Integer.getInteger("nokv.elements", 1_000_000) / 2 * 2;
  private static final Pattern SELECTED = Pattern.compile(System.getProperty("nokv.commands", ""));
  private static final int STORES = Integer.getInteger("nokv.stores_per_row", 3);
  private static final Pattern REPEATED = Pattern.compile("<(.*?)>|`(.*?)`");

  /** @param fill adds up to {@code together} elements */
  private record Value(String name, int together, String fill) {}

  /** @param leavesCopy true if the next row can use the key k as it is */
  private record Row(Value value, String commands, List<String> replies, boolean leavesCopy) {
    String name() {
      return value.name + " " + commands;
    }
  }

  private final ObservedServers servers = new ObservedServers();
  private final List<String> faults = Collections.synchronizedList(new ArrayList<>());

  /** What the key v holds, and whether k holds the same. */
  private Value filled;
  private boolean copied;
  private int turn;

  @TempDir
  Path directory;

  @AfterEach
  void stop() {
    servers.close();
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
    Value value = null;
    for (String line : lines()) {
      if (line.startsWith("[")) {
        String[] words = line.split(" ", 3);
        value = new Value(words[0], Integer.parseInt(words[1]), words[2]);
      } else if (line.contains(" => ")) {
        String[] sides = line.replaceFirst("^\\+ ", "").split(" => ", 2);
        rows.add(new Row(value, sides[0], List.of(sides[1].split(" or ")), line.startsWith("+")));
      }
    }
    return rows;
  }

  @Test
  void everyCommandHasARowOrAReason() throws IOException {
    servers.startNode(directory);
    try (RawClient client = servers.connect(0)) {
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
  @TestFactory
  Stream<DynamicTest> aNodeExecutesThemBesideAnotherWriter() throws IOException {
    servers.startNode(directory);
    return selectedRows();
  }

  @Tag("long")
  @TestFactory
  Stream<DynamicTest> everyStoreExecutesThemWithoutAnElection() throws IOException {
    servers.startStores(directory);
    return selectedRows();
  }

  private Stream<DynamicTest> selectedRows() throws IOException {
    List<Row> selected = rows().stream().filter(row -> SELECTED.matcher(row.name()).find()).toList();
    assertFalse(selected.isEmpty(), "nokv.commands selects no row");
    return selected.stream().map(row -> DynamicTest.dynamicTest(row.name(), () -> run(row)));
  }

  private void run(Row row) throws IOException {
    faults.clear();
    long elections = servers.elections();
    if (!row.value.equals(filled)) fill(row.value);
    for (int i = 0; i < Math.min(STORES, servers.size()); i++) runAt(turn++ % servers.size(), row);
    assertEquals(List.of(), faults, servers::logs);
    copied |= row.leavesCopy;
    assertFalse(servers.elections() > elections, () -> "an election\n" + servers.logs());
  }

  private void fill(Value value) throws IOException {
    copied = false;
    try (RawClient client = servers.connect(0)) {
      assertEquals("+OK\r\n", client.call("FLUSHALL"));
      for (int from = 0; from < ELEMENTS; from += value.together) {
        String reply = execute(client, value.fill, from, Math.min(ELEMENTS, from + value.together));
        assertFalse(reply.startsWith("-"), reply);
      }
    }
    filled = value;
  }

  private void prepareKeys(RawClient client, Row row) throws IOException {
    boolean creates = row.commands.contains("{k}");
    boolean changes = row.commands.matches(".* k\\b.*");
    assertTrue(client.call(creates ? "DEL t k" : "DEL t").startsWith(":"));
    if (changes && !copied) assertEquals(":1\r\n", client.call("COPY v k REPLACE"));
    if (creates || changes) copied = false;
  }

  private void runAt(int server, Row row) throws IOException {
    try (RawClient client = servers.connect(server); RawClient other = servers.connect(server)) {
      String name = row.name() + " at a " + client.call("ROLE").lines().toList().get(2);
      prepareKeys(client, row);
      long processor = servers.processorMillis();
      var done = new AtomicBoolean();
      var pause = CompletableFuture.supplyAsync(() -> ObservedServers.longestPauseMillis(other, done, faults),
          Thread.ofPlatform()::start);
      long start = System.nanoTime();
      try {
        String reply = execute(client, row.commands.replace("{k}", "k"), 0, ELEMENTS);
        if (row.replies.stream().noneMatch(reply::startsWith)) faults.add(name + ": " + reply);
      } finally {
        done.set(true);
      }
      System.out.printf("%6d ms, processor %6d ms, pause %5d ms: %s%n", (System.nanoTime() - start) / 1_000_000,
          servers.processorMillis() - processor, pause.join(), name);
    }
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
