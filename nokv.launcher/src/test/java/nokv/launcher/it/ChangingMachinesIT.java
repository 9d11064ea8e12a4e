package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.launcher.InProcessLauncher;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.Program;
import nokv.testkit.RawClient;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a cluster of {@code --members} outlives its machines and their addresses. Method: real processes, whose names
 * come from a file and lead to the loopback addresses of Linux.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(300)
final class ChangingMachinesIT {
  private final List<String> members = new ArrayList<>();
  private final Map<Integer, Process> stores = new HashMap<>();
  @TempDir
  Path directory;

  @AfterEach
  void stopAll() {
    for (Process store : stores.values()) store.destroyForcibly().onExit().join();
  }

  private void names(String lines) throws IOException {
    Files.move(Files.writeString(directory.resolve("next"), "127.0.0.1 localhost\n" + lines + "\n"),
        directory.resolve("hosts"), StandardCopyOption.ATOMIC_MOVE);
  }

  private ProcessBuilder launcher(List<String> arguments) {
    return ServerProcess.process(ServerProcess.DISTRIBUTION,
        Map.of("NOKV_OPTS", "-Xmx256m -XX:TieredStopAtLevel=1 -Djdk.net.hosts.file=" + directory.resolve("hosts")),
        arguments);
  }

  private void start(int id, String workdir, String... more) throws IOException {
    var arguments = new ArrayList<>(List.of("serve", "--members", String.join(",", members), "--store-id=" + id,
        "--workdir=" + directory.resolve(workdir), "-Dresp.listen_addr=127.0.0.1:0",
        "-Dmetrics.listen_addr=127.0.0.1:0"));
    arguments.addAll(List.of(more));
    stores.put(id,
        launcher(arguments).redirectErrorStream(true).redirectOutput(directory.resolve(id + ".log").toFile()).start());
  }

  private String log(int id) throws IOException {
    return Files.readString(directory.resolve(id + ".log"));
  }

  private String awaitLog(int id, String text) throws IOException {
    return Await.result("store " + id + " logs " + text, () -> log(id), log -> log.contains(text));
  }

  private void awaitReply(int id, String command, String part) throws IOException {
    String port = Pattern.compile("resp on \\S+:(\\d+)").matcher(awaitLog(id, "nokv: ready")).results().findFirst()
        .orElseThrow().group(1);
    Await.result(command, () -> {
      try (var client = new RawClient(new InetSocketAddress("127.0.0.1", Integer.parseInt(port)))) {
        return client.call(command);
      }
    }, reply -> reply.contains(part));
  }

  private String onCluster(String... words) {
    var arguments = new ArrayList<>(List.of(words));
    arguments.add("--members=" + String.join(",", members));
    return InProcessLauncher.run(arguments.toArray(String[]::new));
  }

  @Tag("long")
  @Test
  void storesWaitForLateNamesAndAStopWaitsForAStoreWithANewAddress() throws Exception {
    for (int id = 1; id <= 3; id++) members.add("n" + id + ":" + FreePorts.free());
    names("");
    start(1, "a", "--stop-wait=200");
    start(2, "b", "--stop-wait=200", "--bind=127.0.0.2");
    start(3, "c", "--bind=127.0.0.3");
    awaitLog(1, "the name does not resolve");
    awaitLog(2, "the frontends wait for the cluster");
    names("127.0.0.1 n1\n127.0.0.2 n2\n127.0.0.3 n3");
    awaitReply(1, "INFO replication", "stores_may_fail:1");
    assertFalse(log(2).contains("\tat ") || log(2).contains("io.grpc"), log(2));

    stores.get(3).destroyForcibly().waitFor();
    stores.get(1).destroy();
    awaitLog(1, "delays its stop");
    awaitReply(1, "SET k v", "OK");
    start(3, "c", "--bind=127.0.0.4");
    names("127.0.0.1 n1\n127.0.0.2 n2\n127.0.0.4 n3");
    assertFalse(awaitLog(1, "nokv: stopped").contains("may break the quorum"));
    assertEquals(0, stores.get(1).waitFor());
    awaitReply(2, "APPEND k w", ":2");
    awaitReply(3, "GET k", "vw");
  }

  @Tag("long")
  @Test
  void oneServerGrowsIntoThreeAndAReplacementAtANewAddressGetsAdviceThatWorks() throws Exception {
    for (int id = 1; id <= 3; id++) members.add("127.0.0.1:" + FreePorts.free());
    names("");
    String single = "--workdir=" + directory.resolve("a");
    InProcessLauncher.run("put", "k", "kept", single);
    onCluster("promote", "--store-id=1", single);
    start(1, "a");
    start(2, "b");
    start(3, "c");
    awaitReply(2, "INFO replication", "stores_may_fail:1");

    stores.get(1).destroyForcibly().waitFor();
    String lost = members.set(0, "127.0.0.1:" + FreePorts.free());
    start(1, "misplaced");
    assertFalse(awaitLog(1, "WARN events: store 1 runs at").contains("nokv: ready"));
    assertTrue(log(1).contains("looks for it at " + lost), log(1));
    Await.result("it does not count as up", () -> onCluster("store", "list"),
        list -> list.lines().anyMatch(row -> row.contains(lost) && !row.contains(" up ")));

    stores.get(1).destroyForcibly().waitFor();
    members.add(members.set(0, lost));
    start(4, "d");
    onCluster("store", "replace", "--store=1");
    awaitReply(4, "INFO replication", "stores_may_fail:1");
    assertTrue(onCluster("get", "k").contains("kept"));
  }

  @Tag("slow")
  @Test
  void aSingleServerSaysThatItsNameDoesNotResolve() throws Exception {
    names("");
    String result = Program
        .run(launcher(List.of("serve", "--workdir=" + directory.resolve("a"), "-Dresp.listen_addr=n1:0"))).toString();
    assertTrue(result.contains("cannot listen on n1:0: the name does not resolve"), result);
  }
}
