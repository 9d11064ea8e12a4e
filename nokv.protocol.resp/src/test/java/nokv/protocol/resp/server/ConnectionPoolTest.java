package nokv.protocol.resp.server;

import static nokv.protocol.resp.server.GatewayLinksTest.awaitBlocked;
import static nokv.protocol.resp.server.GatewayLinksTest.links;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: connections to different gateways see one server, also while the gateways are replaced one by one. */
@Isolated("replies stop waiting for a gateway that gets no processor for a second")
final class ConnectionPoolTest {
  private static final String OK = "+OK\r\n";
  private static final String NIL = "$-1\r\n";

  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final List<TestServer> servers = new ArrayList<>();
  private final List<RawClient> clients = new ArrayList<>();

  @AfterEach
  void close() throws IOException {
    for (RawClient client : clients) client.close();
    servers.reversed().forEach(TestServer::close);
    store.close();
  }

  private RawClient start(TestServer server) throws IOException {
    servers.add(server);
    Await.until("all are linked", () -> servers.stream()
        .allMatch(each -> links(each).isComplete() && links(each).status().size() == 2 * (servers.size() - 1)));
    return connect();
  }

  private RawClient startGateway() throws IOException {
    return start(TestServer.gatewayOn(store));
  }

  /** Connects to the newest server. */
  private RawClient connect() throws IOException {
    clients.add(servers.getLast().client());
    return clients.getLast();
  }

  private RawClient replaceAllGateways() throws IOException {
    RawClient client = startGateway();
    while (servers.size() > 1) servers.removeFirst().close();
    return client;
  }

  @Test
  void everyScanGoesOnAtAnotherGateway() throws IOException {
    List<RawClient> pool = List.of(startGateway(), startGateway());
    for (String write : List.of("SET e%s 1", "HSET h e%s 1", "SADD s e%s", "ZADD z 1 e%s")) {
      pool.getFirst().pipeline(200, i -> write.formatted(write.substring(0, 2).repeat(40) + i));
    }
    for (String scan : List.of("SCAN", "HSCAN h", "SSCAN s", "ZSCAN z")) {
      String cursor = "0";
      long found = 0;
      int pages = 0;
      do {
        List<String> page = pool.get(pages++ % 2).call(scan + " " + cursor + " COUNT 10").lines().toList();
        assertEquals("*2", page.getFirst(), scan);
        cursor = page.get(2);
        found += page.stream().filter(line -> line.startsWith("e")).count();
      } while (!cursor.equals("0"));
      assertEquals(200, found, scan);
      assertTrue(pages >= 20, scan);
    }
  }

  /** Method: twice as many members arrive as a call reads. */
  @Test
  void aScanAtTwoGatewaysOvertakesAscendingNames() throws IOException {
    List<RawClient> pool = List.of(startGateway(), startGateway());
    String cursor = "0";
    int calls = 0;
    do {
      assertTrue(calls < 100, "no end");
      int first = 1_000_000 + 400 * calls;
      pool.getFirst().call(
          IntStream.range(first, first + 400).mapToObj(i -> " m" + i).collect(Collectors.joining("", "SADD s", "")));
      cursor = pool.get(calls++ % 2).call("SSCAN s " + cursor + " COUNT 200").lines().toList().get(2);
    } while (!cursor.equals("0"));
  }

  @Test
  void scriptsAreLoadedAndFlushedEverywhereBeforeTheReply() throws IOException {
    RawClient one = startGateway();
    RawClient other = startGateway();
    String sha = one.call("SCRIPT LOAD 'return 7'").lines().toList().getLast();
    for (int i = 0; i < 10; i++) {
      assertEquals("*1\r\n:1\r\n", other.call("SCRIPT EXISTS " + sha));
      assertEquals(":7\r\n", other.call("EVALSHA " + sha + " 0"));
      assertEquals(OK, one.call("SCRIPT FLUSH"));
      assertEquals("*1\r\n:0\r\n", other.call("SCRIPT EXISTS " + sha));
      assertTrue(other.call("EVALSHA " + sha + " 0").startsWith("-NOSCRIPT"));
      one.call(i % 2 == 0 ? "EVAL 'return 7' 0" : "SCRIPT LOAD 'return 7'");
    }
  }

  @Test
  void theIdOfAClientNamesNoClientOfAnotherGateway() throws IOException {
    RawClient one = startGateway();
    RawClient other = startGateway();
    for (int i = 0; i < 5; i++) connect().call("PING");
    try (var last = servers.getFirst().client()) {
      String kill = "CLIENT KILL ID " + last.call("CLIENT ID").substring(1).strip();
      assertEquals(":0\r\n", other.call(kill));
      assertEquals(":1\r\n", one.call(kill));
    }
  }

  @Test
  void sharedParametersHoldEverywhereBeforeTheReply() throws IOException {
    List<RawClient> pool = List.of(startGateway(), startGateway());
    String get = "CONFIG GET maxmemory-samples notify-keyspace-events";
    for (int i = 1; i < 30; i++) {
      String events = List.of("''", "Ex", "KA").get(i % 3);
      assertEquals(OK, pool.get(i % 2).call("CONFIG SET maxmemory-samples " + i + " notify-keyspace-events " + events));
      assertEquals(pool.get(1 - i % 2).call(get), pool.get(i % 2).call(get));
    }
  }

  /** Method: the other gateway reads its records slowly. */
  @Test
  void usersAndReplicaofHoldEverywhereBeforeTheReply() throws IOException {
    RawClient one = startGateway();
    RawClient other = start(TestServer.gatewayOn(new InterceptedStore(store, (target, method, family, key) -> {
      if (method.equals("scan")) Thread.sleep(30);
    })));
    assertEquals(OK, one.call("ACL SETUSER app on >secret"));
    assertEquals(OK, connect().call("AUTH app secret"));
    one.send("MULTI\r\nACL DELUSER app\r\nEXEC\r\n");
    for (int i = 0; i < 3; i++) one.reply();
    assertTrue(other.call("AUTH app secret").startsWith("-WRONGPASS"));
    try (var silent = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      assertEquals(OK, one.call("REPLICAOF 127.0.0.1 " + silent.getLocalPort()));
      assertTrue(other.call("SET k v").startsWith("-READONLY"));
      assertEquals(OK, one.call("REPLICAOF NO ONE"));
      assertEquals(OK, other.call("SET k v"));
    }
    assertEquals(OK, one.call("CONFIG SET requirepass secret"));
    assertTrue(connect().call("GET k").startsWith("-NOAUTH"));
  }

  /** Method: block the only event loop of the other gateway for a moment. */
  @Test
  void aPauseHasEndedEverywhereBeforeTheReply() throws IOException {
    start(TestServer.gateway(store, "io_threads", "1"));
    RawClient operator = startGateway();
    assertEquals(OK, operator.call("CLIENT PAUSE 600000 ALL"));
    var _ = GatewayLinksTest.freeze(servers.getFirst()).completeOnTimeout(true, 100, TimeUnit.MILLISECONDS);
    assertEquals(OK, operator.call("CLIENT UNPAUSE"));
    assertNull(((RespFrontend) servers.getFirst().frontend()).components().pause().remaining());
  }

  @Test
  void aGatewayThatStartsOrStopsFailsNoCommandForAllGateways() throws IOException {
    RawClient operator = startGateway();
    for (String command : List.of("SCRIPT FLUSH", "CONFIG SET maxmemory 1gb", "CLIENT PAUSE 1")) {
      servers.add(TestServer.gatewayOn(store));
      assertEquals(OK, connect().call(command));
      servers.removeLast().close();
      assertEquals(OK, operator.call(command));
    }
  }

  /** Method: block the only event loop of a gateway, so that its link is lost during the first commands. */
  @Test
  @Tag("slow")
  void aCommandForAllGatewaysFailsUnlessEachConfirmsIt() throws IOException {
    start(TestServer.gateway(store, "io_threads", "1"));
    RawClient operator = startGateway();
    List<RawClient> pool = List.of(operator, connect(), connect());
    List<String> commands = List.of("SCRIPT FLUSH", "CONFIG SET maxmemory 1gb", "CLIENT PAUSE 600000 WRITE");
    String refusal = "-ERR the gateway at ";
    var thawed = GatewayLinksTest.freeze(servers.getFirst());
    try {
      for (int round = 0; round < 2; round++) {
        for (int i = 0; i < pool.size(); i++) pool.get(i).send(commands.get(i) + "\r\n");
        for (RawClient each : pool) assertTrue(each.reply().contains(" not confirmed "));
        assertTrue(operator.call("CLIENT UNPAUSE").startsWith(refusal));
      }
      assertEquals(OK, operator.call("CONFIG SET timeout 0"));

      operator.send("INCR n\r\nSCRIPT FLUSH\r\nCLIENT REPLY SKIP\r\nSCRIPT FLUSH\r\n"
          + "MULTI\r\nINCR n\r\nSCRIPT FLUSH\r\nINCR n\r\nEXEC\r\n");
      assertEquals(":1\r\n", operator.reply());
      assertTrue(operator.reply().startsWith(refusal));
      for (int i = 0; i < 4; i++) operator.reply();
      String results = operator.reply();
      assertTrue(results.startsWith("*3\r\n:2\r\n" + refusal) && results.endsWith("\r\n:3\r\n"), results);
    } finally {
      thawed.complete(true);
    }
    Await.until("the link is back", () -> operator.call("CLIENT PAUSE 1").equals(OK));
  }

  @Test
  void cursorsScriptsAndEventsOutliveTheirGateway() throws IOException {
    RawClient first = startGateway();
    first.call("MSET a 1 b 1");
    String cursor = first.call("SCAN 0 COUNT 1").lines().toList().get(2);
    String sha = first.call("SCRIPT LOAD 'return 7'").lines().toList().getLast();
    first.call("CONFIG SET notify-keyspace-events Ex");
    replaceAllGateways();
    RawClient third = replaceAllGateways();
    assertEquals("*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n", third.call("SCAN " + cursor));
    assertEquals(":7\r\n", third.call("EVALSHA " + sha + " 0"));
    third.call("SUBSCRIBE __keyevent@0__:expired");
    connect().call("SET brief 1 PX 50");
    assertTrue(third.reply().endsWith("brief\r\n"));
  }

  @Test
  void aPauseHoldsAtGatewaysThatStopOrStartAndEndsAtAny() throws IOException {
    RawClient first = startGateway();
    RawClient second = startGateway();
    assertEquals(OK, first.call("CLIENT PAUSE 600000 WRITE"));
    sendHeldWrite(second);
    RawClient third = replaceAllGateways();
    assertEquals("", second.reply());
    sendHeldWrite(third);
    assertEquals(OK, startGateway().call("CLIENT UNPAUSE"));
    assertEquals(":1\r\n", third.reply());
    assertEquals(":2\r\n", startGateway().call("INCR n"));
  }

  private void sendHeldWrite(RawClient writer) throws IOException {
    writer.send("INCR n\r\n");
    RawClient observer = connect();
    Await.until("the write is held", () -> observer.info("blocked_clients") == 1);
    assertEquals(NIL, observer.call("GET n"));
  }

  /** Method: pause in the middle of a pipeline that needs many commits, because each WATCH runs alone. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nothingCommitsAfterTheReplyToAPause(boolean cluster) throws IOException {
    RawClient operator = cluster ? startGateway() : start(TestServer.on(store, false));
    RawClient writer = cluster ? startGateway() : connect();
    for (int round = 0; round < 5; round++) {
      String before = operator.call("GET n");
      writer.send("INCR n\r\nWATCH w\r\n".repeat(100));
      while (operator.call("GET n").equals(before)) Thread.onSpinWait();
      assertEquals(OK, operator.call("CLIENT PAUSE 600000 WRITE"));
      String paused = operator.call("GET n");
      for (int i = 0; i < 20; i++) assertEquals(paused, operator.call("GET n"));
      operator.call("CLIENT UNPAUSE");
      for (int i = 0; i < 200; i++) writer.reply();
    }
    operator.send("MULTI\r\nSET k v\r\nCLIENT PAUSE 600000 WRITE\r\nEXEC\r\n");
    for (int i = 0; i < 3; i++) operator.reply();
    assertEquals("*2\r\n" + OK + OK, operator.reply(), "a pause does not wait for its own reply");
  }

  @ParameterizedTest
  @ValueSource(strings = {"BLPOP q 0", "LPOP q", "DEL q"})
  void aClientThatLeavesDuringAPauseChangesNothingAndFreesItsConnection(String command) throws Exception {
    RawClient operator = start(TestServer.on(store, false));
    operator.call("RPUSH q job");
    assertEquals(OK, operator.call("CLIENT PAUSE 600000 WRITE"));
    try (RawClient worker = connect()) {
      worker.send(command + "\r\n");
      Await.until("the command is held", () -> operator.call("INFO clients").contains("blocked_clients:1"));
    }
    Await.until("the connection is closed", () -> operator.call("INFO clients").contains("connected_clients:1\r"));
    operator.call("CLIENT UNPAUSE");
    assertEquals(":2\r\n", operator.call("RPUSH q next"));
  }

  /** Method: a push at a server that the pause does not reach stands for one that is reported late. */
  @Test
  void aBlockedClientTakesNothingDuringAPause() throws Exception {
    RawClient operator = startGateway();
    RawClient worker = connect();
    servers.add(TestServer.on(store, false));
    RawClient producer = connect();
    worker.send("BLPOP q 0\r\n");
    awaitBlocked(servers.getFirst(), 1);
    assertEquals(OK, operator.call("CLIENT PAUSE 600000 WRITE"));
    producer.call("RPUSH q x");
    ((RespFrontend) servers.getFirst().frontend()).blocked().retryAll();
    Thread.sleep(100); // a longer pause does not make the test weaker
    assertEquals(":1\r\n", operator.call("LLEN q"));
    operator.call("CLIENT UNPAUSE");
    assertTrue(worker.reply().endsWith("x\r\n"));
  }

  /** Method: block the only event loop of a gateway. The replies must come before its link is given up. */
  @Test
  @Tag("slow")
  void aStalledGatewayHoldsNoClientsAndLosesNoMessages() throws IOException {
    RawClient far = start(TestServer.gateway(store, "io_threads", "1"));
    RawClient near = startGateway();
    far.call("SUBSCRIBE news");
    var thawed = GatewayLinksTest.freeze(servers.getFirst());
    try {
      near.call("HELLO 3");
      for (int i = 0; i < 10; i++) near.call("SUBSCRIBE c" + i);
      near.call("CLIENT TRACKING ON");
      assertEquals("_\r\n", near.call("GET cached"));
      assertEquals(":1\r\n", near.call("PUBLISH news late"));
    } finally {
      thawed.complete(true);
    }
    assertTrue(far.reply().endsWith("late\r\n"));
    assertEquals(">2\r\n$10\r\ninvalidate\r\n_\r\n", near.reply());
  }
}
