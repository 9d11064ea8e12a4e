package nokv.protocol.resp.server.execution;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.server.RespFrontend;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The plans of requests. In the table, {@code *n} stands for n arguments and n after a number sign for one of n KiB.
 * The commands after EXEC are those that it executes.
 */
final class PlannerTest {
  private static final TestServer SERVER = TestServer.inMemory();
  private static final CommandTable COMMANDS = ((RespFrontend) SERVER.frontend()).commands();

  @AfterAll
  static void close() {
    SERVER.close();
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      # request               | misses, or cause | node      | cluster   | takes a slot
      SET k v                 |                  | LOOP      | LOOP      | false
      INCR k                  |                  | LOOP      | LOOP      | false
      INCR k                  | 8                | LOOP      | LOOP      | false
      INCR k                  | 9                | ALONE     | ALONE     | false
      SET k #191              |                  | LOOP      | LOOP      | false
      SET k #192              |                  | LOOP      | ALONE     | false
      SET k #4096             |                  | ALONE     | ALONE     | false
      RPUSH k *254            |                  | LOOP      | LOOP      | false
      RPUSH k *255            |                  | BATCH     | BATCH     | false
      RPUSH k *8190           |                  | BATCH     | ALONE     | false
      RPUSH k *8191           |                  | ALONE     | ALONE     | true
      SORT k STORE to         |                  | BATCH     | BATCH     | false
      SORT k STORE to         | MANY_ELEMENTS    | ALONE     | ALONE     | true
      RENAME k to             | PREPARATION      | ALONE     | ALONE     | false
      KEYS k                  |                  | ALONE     | ALONE     | false
      EVAL return 1 k         |                  | BATCH     | BATCH     | false
      EVAL return 1 k         | 64               | BATCH     | BATCH     | false
      EVAL return 1 k         | 65               | ALONE     | ALONE     | false
      EVAL return 1 k *9000   |                  | ALONE     | ALONE     | false
      WATCH k                 |                  | LOOP      | LOOP      | false
      WAIT 0 0                |                  | BATCH     | BATCH     | false
      WATCH k                 | 9                | ALONE     | ALONE     | false
      EXEC;INCR a;INCR b      |                  | LOOP      | LOOP      | false
      EXEC;SORT k STORE to    |                  | BATCH     | BATCH     | false
      EXEC;SORT k STORE to    | MANY_ELEMENTS    | ALONE     | ALONE     | true
      EXEC;EVAL return 0      | 64               | BATCH     | BATCH     | false
      EXEC;EVAL return 0      | 65               | ALONE     | ALONE     | false
      EXEC;FLUSHDB;SET k v    |                  | EXCLUSIVE | EXCLUSIVE | false
      EXEC;FLUSHDB;SET k #200 |                  | EXCLUSIVE | EXCLUSIVE | false
      FLUSHALL                |                  | EXCLUSIVE | EXCLUSIVE | false
      """)
  void aPlanFollowsFromTheRequestAndItsLastAttempt(String text, @Nullable String before, Plan node, Plan cluster,
      boolean slot) {
    Request request = request(text);
    Deferral deferral = before == null ? null : deferral(before);
    assertEquals(node, Planner.plan(request, deferral, request.isPrompt(), NodeLocation.LIMITS.bytes()));
    assertEquals(cluster, Planner.plan(request, deferral, request.isPrompt(), ClusterLocation.LIMITS.bytes()));
    assertEquals(slot, Planner.needsSlot(request, deferral));
  }

  @ParameterizedTest
  @CsvSource({"RENAME k to,true", "EXEC;SORT k STORE to,true", "EVAL return 1 k,false", "EXEC;EVAL return 0,false"})
  void onANodeALongRequestRunsBesideTheWriterUnlessItMayWriteUndeclaredKeys(String text, boolean beside) {
    var node = StoreLocation.of(SERVER.store(), SERVER.store(), false);
    assertEquals(beside, node.ownsKeys(Plan.ALONE, request(text).isConfined()));
  }

  private static @Nullable Deferral deferral(String text) {
    if (!Character.isDigit(text.charAt(0))) return new Deferral(0, Deferral.Cause.valueOf(text));
    Deferral last = null;
    for (int i = Integer.parseInt(text); i > 0; i--) last = Deferral.afterMiss(last, 0, new CompletableFuture<>(), 0);
    return last;
  }

  private static Request request(String text) {
    String[] commands = text.split(";", -1);
    byte[][] args = arguments(commands[0]);
    RedisCommand command = COMMANDS.require(args);
    if (commands.length == 1) return new Request(command, args, command.access().apply(args), 0, false, null, null);
    var queued = new MultiState();
    for (int i = 1; i < commands.length; i++) queued.add(request(commands[i]));
    return new Request(command, args, queued.access(), 0, false, null, queued);
  }

  private static byte[][] arguments(String command) {
    var args = new ArrayList<byte[]>();
    for (String word : command.split(" ", -1)) {
      switch (word.charAt(0)) {
        case '*' -> args.addAll(Collections.nCopies(Integer.parseInt(word.substring(1)), new byte[1]));
        case '#' -> args.add(new byte[Integer.parseInt(word.substring(1)) << 10]);
        default -> args.add(word.getBytes(US_ASCII));
      }
    }
    return args.toArray(byte[][]::new);
  }
}
