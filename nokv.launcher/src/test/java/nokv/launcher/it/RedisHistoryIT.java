package nokv.launcher.it;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.SplittableRandom;
import nokv.history.RedisHistory;
import nokv.history.RedisHistoryClient;
import nokv.history.RedisHistoryClient.Role;
import nokv.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal: Redis clients of all fronts see one Redis, and an error means "not executed" unless it says otherwise. Method:
 * the processes of {@link ConsistencyIT} under {@link LeaderFaults}, with clients that send pipelines. Their history is
 * checked here, and exported for the checker in {@code testing/porcupine}.
 */
@Tag("long")
final class RedisHistoryIT {
  /** For each form. */
  private static final int FAULTS = Integer.getInteger("nokv.faults", 100);
  /** At least, in both forms together. The one with gateways is slower, and has a quarter of them. */
  private static final int OPERATIONS = Integer.getInteger("nokv.operations", 1_000_000);
  private static final Path EXPORTS = Path.of("target", "histories");
  private static final int PAIRS = 512;
  private static final int LONGEST_PIPELINE = 64;
  /** Of the clients at each front. */
  private static final List<Role> ROLES = List.of(Role.WRITER, Role.SCRIPTER, Role.READER);
  /** A reader soon asks again, so that a former leader gets reads that began after the writes of its successor. */
  private static final int READER_TIMEOUT_MILLIS = 300;
  private static final int TIMEOUT_MILLIS = 30_000;

  private final RedisHistory history = new RedisHistory(PAIRS);
  private final SplittableRandom random = new SplittableRandom(ConsistencyIT.SEED);
  @TempDir
  Path directory;

  @ParameterizedTest
  @MethodSource("nokv.launcher.it.ConsistencyIT#forms")
  void redisClientsSeeOneRedisUnderManyFaults(String form) throws Exception {
    List<String> gateways = ConsistencyIT.gateways(form);
    int stores = TestCluster.REPLICAS + (gateways.isEmpty() ? 0 : 1); // one to move replicas to
    long operations = OPERATIONS / 4L * (gateways.isEmpty() ? 3 : 1);
    String how = form + ", -Dnokv.seed=" + ConsistencyIT.SEED;
    System.out.println(how);
    try (var machines = new TestCluster(directory, stores, true, gateways, true); var clients = new ClientThreads()) {
      machines.clocks.leaveTrue();
      machines.startAll();
      for (Role role : ROLES) {
        for (String front : machines.gateways) clients.add(new Client(machines.gatewayPort(front), role)::step);
        awaitOperations(clients, history.answered() + 2L * PAIRS); // all at once would overload the cold JVMs
      }
      awaitOperations(clients, operations / FAULTS);
      assertEquals(List.of(), history.errors().stream().filter(error -> !error.startsWith("-LOADING")).toList(),
          "errors before the first fault");

      var faults = new LeaderFaults(machines, ConsistencyIT.SEED);
      while (faults.count() < FAULTS && !clients.failed()) {
        String fault = faults.strike();
        System.out.printf("%tT %s; %s%n", LocalTime.now(ZoneId.systemDefault()), fault, history);
        awaitOperations(clients, Math.max(history.answered() + PAIRS, operations * faults.count() / FAULTS));
        for (String name : machines.processNames) {
          assertTrue(machines.server(name).running(), () -> name + " has ended: " + machines.server(name).errors());
        }
      }
      clients.end(how);
      var auditor = new Client(machines.gatewayPort(), Role.AUDITOR);
      Await.until("all keys are read", () -> auditor.step() && auditor.commands.isDone());
      System.out.println(how + ": " + faults + ", " + history);
    } finally {
      history.export(Files.createDirectories(EXPORTS).resolve(form + ".tsv"));
    }
    assertNull(history.violation(), how);
  }

  private void awaitOperations(ClientThreads clients, long total) {
    while (history.answered() < total && !clients.failed()) {
      int before = history.answered();
      Await.until("the cluster answers", () -> history.answered() > before || clients.failed());
    }
  }

  /** Stays with its front, and keeps its connection after an error reply. */
  private final class Client {
    final RedisHistoryClient commands;
    private final int port;
    private final int leastTimeoutMillis;
    private final byte[] buffer = new byte[16 << 10];
    private Socket socket;
    /** Grows while replies are late: abandoned requests would overload a slow machine further. */
    private int timeoutMillis;

    Client(int port, Role role) {
      this.port = port;
      commands = new RedisHistoryClient(history, role, LONGEST_PIPELINE, random.split());
      leastTimeoutMillis = role == Role.READER ? READER_TIMEOUT_MILLIS : TIMEOUT_MILLIS;
      timeoutMillis = leastTimeoutMillis;
    }

    /** Executes one pipeline. Returns false if the connection has failed. */
    boolean step() throws IOException {
      try {
        if (socket == null) socket = new Socket("127.0.0.1", port);
        socket.setSoTimeout(timeoutMillis);
        socket.getOutputStream().write(commands.nextPipeline().getBytes(ISO_8859_1));
        while (commands.isWaiting()) {
          int count = socket.getInputStream().read(buffer);
          if (count < 0) throw new EOFException();
          commands.receive(new String(buffer, 0, count, ISO_8859_1));
        }
        timeoutMillis = Math.max(leastTimeoutMillis, timeoutMillis * 7 / 8);
        return true;
      } catch (IOException e) {
        if (e instanceof SocketTimeoutException) timeoutMillis = Math.min(TIMEOUT_MILLIS, 2 * timeoutMillis);
        commands.onDisconnected();
        if (socket != null) socket.close();
        socket = null;
        return false;
      }
    }
  }
}
