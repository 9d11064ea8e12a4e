package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.protocol.resp.TestServer;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a write skips the blocked clients that it cannot serve, and no others. */
@ParameterizedClass
@ValueSource(booleans = {false, true})
@Tag("extended")
final class ManyBlockedClientsTest {
  private static final int WORKERS = 100;

  private final boolean gateway;
  private final AtomicInteger accesses = new AtomicInteger();
  private final List<RawClient> workers = new ArrayList<>();
  private TestServer server;
  private RawClient client;

  ManyBlockedClientsTest(boolean gateway) {
    this.gateway = gateway;
  }

  @BeforeEach
  void start() throws IOException {
    var store = new InterceptedStore(NoKV.options().vfs("mem").set("engine.sync", "none").open(),
        (target, method, family, key) -> {
          if (target instanceof Transaction && ColumnFamily.REDIS.equals(family)) accesses.incrementAndGet();
        });
    server = gateway ? TestServer.gateway(store) : TestServer.on(store);
    server.frontend().ready().toCompletableFuture().join();
    Await.until("keys are not polled", () -> GatewayLinksTest.links(server).isComplete());
    client = server.client();
    for (String group : List.of("s g", "s h", "t g")) client.call("XGROUP CREATE " + group + " 0 MKSTREAM");
  }

  @AfterEach
  void stop() throws IOException {
    for (RawClient worker : workers) worker.close();
    client.close();
    server.close();
  }

  /** Returns a new client whose command has blocked. The reply to its PING saves most of the polling for that. */
  private RawClient block(String command) throws IOException {
    RawClient worker = server.client();
    workers.add(worker);
    worker.send("PING\r\n" + command + "\r\n");
    worker.reply();
    GatewayLinksTest.awaitBlocked(server, workers.size());
    return worker;
  }

  private static void assertGets(String part, RawClient worker) throws IOException {
    String reply = worker.reply();
    assertTrue(reply.contains(part), reply);
  }

  /** Method: count the accesses to records. Each execution of a worker has at least one. */
  @ParameterizedTest
  @CsvSource({
      "XREADGROUP GROUP g w% COUNT % BLOCK 0 STREAMS s >, XADD s 2 f v, 1",
      "XREADGROUP GROUP g w% NOACK BLOCK 0 STREAMS t s > >, XADD s 2 f v, 1",
      "XREADGROUP GROUP g w% CLAIM 3600000 BLOCK 0 STREAMS s >, XNACK s g FAIL IDS 1 1, 1",
      "XREADGROUP GROUP g w% BLOCK 0 STREAMS s >, XACK s g 1, 0",
      "XREAD BLOCK 0 STREAMS s t $ %, XACK s g 1, 0",
      "BRPOP own% k 0, LPUSH k x, 1",
      "BLMOVE k own% LEFT LEFT 0, LPUSH k x, 1",
      "BZMPOP 0 1 k MIN COUNT %, ZADD k 1 x, 1",
      "BZPOPMIN k 0, LPUSH k x, 0"})
  void aWriteDoesNotExecuteEveryWorker(String wait, String write, int served) throws IOException {
    client.call("XADD s 1 f v");
    client.call("XREADGROUP GROUP g busy STREAMS s >");
    for (int i = 1; i <= WORKERS; i++) block(wait.replace("%", Integer.toString(i)));
    accesses.set(0);
    client.call(write);
    GatewayLinksTest.awaitBlocked(server, WORKERS - served);
    assertTrue(accesses.get() < WORKERS, accesses + " accesses");
  }

  @Test
  void aPollExecutesNoBlockedReader() throws IOException {
    client.call("XGROUP CREATECONSUMER s g poller");
    for (int i = 1; i <= WORKERS; i++) block("XREAD BLOCK 0 STREAMS s " + i);
    accesses.set(0);
    for (int i = 0; i < 3; i++) client.call("XREADGROUP GROUP g poller BLOCK 1 STREAMS s >");
    assertTrue(accesses.get() < WORKERS, accesses + " accesses");
  }

  @Test
  void eachGroupAndEachPlainReaderGetsTheEntry() throws IOException {
    RawClient ahead = block("XREAD BLOCK 0 STREAMS s 1");
    RawClient first = block("XREADGROUP GROUP g a NOACK BLOCK 0 STREAMS s >");
    RawClient second = block("XREADGROUP GROUP g b BLOCK 0 STREAMS s >");
    List<RawClient> others = List.of(block("XREADGROUP GROUP h a BLOCK 0 STREAMS s >"),
        block("XREAD BLOCK 0 STREAMS s $"), block("XREAD BLOCK 0 STREAMS t s 1 $"),
        block("XREAD BLOCK 0 STREAMS s s 1 0"), block("XREAD BLOCK 0 STREAMS s s 0 1"));
    client.call("XADD s 1 f one");
    assertGets("one", first);
    for (RawClient each : others) assertGets("one", each);
    client.call("XADD s 2 f two");
    assertGets("two", second);
    assertGets("two", ahead);
  }

  @Test
  void differentCommandsAreServedInOrderOfArrival() throws IOException {
    block("BZPOPMIN k 0");
    for (int i = 0; i < 2; i++) {
      for (String pop : List.of("BLPOP k 0", "BLMOVE k to LEFT LEFT 0", "BLMPOP 0 1 k LEFT")) block(pop);
    }
    client.call("RPUSH k job1 job2 job3 job4 job5 job6");
    for (int i = 1; i <= 6; i++) assertGets("job" + i, workers.get(i));
  }

  @Test
  void allConsumersOfADeletedGroupOrStreamGetAnError() throws IOException {
    for (int i = 0; i < 6; i++) block("XREADGROUP GROUP " + (i < 3 ? "g" : "h") + " w" + i + " BLOCK 0 STREAMS s >");
    client.call("XGROUP DESTROY s h");
    for (RawClient each : workers.subList(3, 6)) assertGets("-NOGROUP", each);
    client.call("DEL s");
    for (RawClient each : workers.subList(0, 3)) assertGets("-UNBLOCKED", each);
  }

  /** Method: only the first of two equal claimers learns when the entry is due, and it leaves before then. */
  @Test
  void aClaimerBehindOthersGetsAnEntryThatBecomesIdle() throws IOException {
    RawClient owner = block("XREADGROUP GROUP g owner BLOCK 0 STREAMS s >");
    block("XREADGROUP GROUP g plain BLOCK 0 STREAMS s >");
    block("XREADGROUP GROUP g patient CLAIM 3600000 BLOCK 0 STREAMS s >");
    RawClient leaving = block("XREADGROUP GROUP g leaving CLAIM 100 BLOCK 0 STREAMS s t > >");
    RawClient last = block("XREADGROUP GROUP g last CLAIM 100 BLOCK 30000 STREAMS s >");
    client.pipeline(2, i -> i == 0 ? "XADD s 1 f job" : "XADD t 1 f job");
    for (RawClient each : List.of(owner, leaving, last)) assertGets("job", each);
  }
}
