package nokv.raftstore.net;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Response;
import nokv.spi.Environment;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: requests and messages arrive, and errors are reported correctly and promptly, regardless of connection
 * failures. Uses real sockets and a proxy that can interrupt them.
 */
@Tag("extended")
class GrpcNetworkTest extends LinkedStores<EchoEndpoint> {
  private static final Duration LONG = Duration.ofSeconds(30);

  private final ManualClock clock = ManualClock.running();

  GrpcNetworkTest() {
    super(new EchoEndpoint());
  }

  @Override
  Environment environment() {
    return clock.in(super.environment());
  }

  private static RaftMessage message(long n) {
    return RaftMessage.newBuilder().setRegionId(n).setMessage(ByteString.copyFromUtf8("m" + n)).build();
  }

  @Test
  void everyCallGetsItsOwnAnswer() throws Exception {
    int threads = 8;
    int each = 2_000;
    var wrong = new java.util.concurrent.ConcurrentLinkedQueue<String>();
    var left = new CountDownLatch(threads * each);
    for (int t = 0; t < threads; t++) {
      int thread = t;
      Thread.ofVirtual().start(() -> {
        for (int i = 0; i < each; i++) {
          String key = "k" + thread + "-" + i;
          client.call(1, EchoEndpoint.get(key), LONG).whenComplete((response, failure) -> {
            if (failure != null || !EchoEndpoint.value(response).equals(key)) wrong.add(key + ": " + failure);
            left.countDown();
          });
        }
      });
    }
    assertTrue(left.await(20, TimeUnit.SECONDS), left.getCount() + " never answered");
    assertEquals(java.util.List.of(), new ArrayList<>(wrong));
    assertTrue((long) transport.stats().get("frames") < (long) threads * each,
        "gathered into frames: " + transport.stats());
  }

  @Test
  void aStoreThatWasRemovedFromTheClusterHasNoReachability() throws Exception {
    var addresses = new ConcurrentHashMap<>(Map.of(1L, wire.address()));
    try (var changing = new GrpcNetwork(transport, 0, addresses::get)) {
      get(changing.call(1, EchoEndpoint.get("a"), LONG).handle((response, failure) -> true));
      var reachable = environment.environment().metrics().getGauges().get("transport.store_reachable");
      assertTrue(reachable.getValue().toString().startsWith("{store=\"1\"="), reachable.getValue()::toString);
      addresses.clear();
      assertEquals(Map.of(), reachable.getValue());
    }
  }

  /** No proxy listens at the configured address, and no address is exempt from it. */
  @Test
  void storesAreReachedWithoutTheProxyOfTheJvm() throws Exception {
    var properties = Map.of("https.proxyHost", "127.0.0.1", "https.proxyPort", "1", "http.nonProxyHosts", "nowhere");
    properties.forEach(System::setProperty);
    try (var network = new GrpcNetwork(transport, 0, Map.of(1L, wire.address())::get)) {
      assertEquals("k", EchoEndpoint.value(get(network.call(1, EchoEndpoint.get("k"), LONG))));
    } finally {
      properties.keySet().forEach(System::clearProperty);
    }
  }

  @Test
  void raftMessagesArriveInOrder() throws Exception {
    for (int i = 0; i < 10_000; i++) peer.send(1, message(i));
    for (int i = 0; i < 10_000; i++) assertEquals(i, store.messages.poll(10, TimeUnit.SECONDS).getRegionId());
  }

  @Test
  void callsToAnUnreachableStoreFailImmediatelyAndAreReported() throws Exception {
    wire.close();
    long began = System.nanoTime();
    assertInstanceOf(UnavailableException.class, failure(client.call(1, EchoEndpoint.get("a"), LONG)));
    peer.send(1, message(1));
    assertEquals(1L, unreachable.poll(30, TimeUnit.SECONDS));
    assertTrue(System.nanoTime() - began < LONG.toNanos() / 2, "waited for the deadline");
  }

  @Test
  void aKilledStoreIsDetectedImmediatelyAndReconnected() throws Exception {
    get(client.call(1, EchoEndpoint.get("a"), LONG));
    peer.send(1, message(1));
    assertNotNull(store.messages.poll(30, TimeUnit.SECONDS));
    var lost = client.call(1, EchoEndpoint.get("hold"), LONG);
    assertNotNull(store.held.poll(30, TimeUnit.SECONDS));
    long began = System.nanoTime();
    wire.cut();
    assertInstanceOf(OutcomeUnknownException.class, failure(lost));
    assertEquals(1L, unreachable.poll(30, TimeUnit.SECONDS));
    assertTrue(System.nanoTime() - began < StoreConnection.SILENCE_MILLIS * 1_000_000,
        "noticed after " + (System.nanoTime() - began) / 1_000_000 + " ms");
    assertInstanceOf(UnavailableException.class, failure(client.call(1, EchoEndpoint.get("b"), LONG)),
        "known to be down");
    wire.repair();
    assertEquals("c", EchoEndpoint.value(retryUntilAnswered(client, "c")));
    for (int n = 100;; n++) {
      peer.send(1, message(n));
      if (store.messages.poll(20, TimeUnit.MILLISECONDS) != null) break;
      assertTrue(System.nanoTime() - began < 30_000_000_000L, "messages never went on");
    }
  }

  /** Repeats a request until it succeeds, like a router. */
  private static Response retryUntilAnswered(Network network, String key) throws Exception {
    long began = System.nanoTime();
    while (true) {
      var call = network.call(1, EchoEndpoint.get(key), LONG).toCompletableFuture()
          .handle((response, failure) -> response);
      var response = get(call);
      if (response != null) return response;
      assertTrue(System.nanoTime() - began < 30_000_000_000L, "never answered again");
      Thread.yield();
    }
  }

  @Test
  void aPausedStoreIsDetectedByItsSilence() throws Exception {
    get(client.call(1, EchoEndpoint.get("a"), LONG));
    peer.send(1, message(1));
    assertNotNull(store.messages.poll(30, TimeUnit.SECONDS));
    wire.block();
    long began = System.nanoTime();
    var lost = client.call(1, EchoEndpoint.get("b"), LONG);
    assertInstanceOf(OutcomeUnknownException.class, failure(lost));
    assertEquals(1L, unreachable.poll(30, TimeUnit.SECONDS));
    long millis = (System.nanoTime() - began) / 1_000_000;
    assertTrue(millis > 1_000 && millis < LONG.toMillis() / 2, "noticed after " + millis + " ms");
    wire.repair();
    assertEquals("c", EchoEndpoint.value(retryUntilAnswered(client, "c")));
  }

  @Test
  void callsToASuspectedStoreFailUntilItAnswers() throws Exception {
    var pending = peer.call(1, EchoEndpoint.get("hold"), LONG);
    assertNotNull(store.held.poll(30, TimeUnit.SECONDS));
    wire.block();
    peer.suspect(1);
    assertInstanceOf(OutcomeUnknownException.class, failure(pending));
    assertTrue(failure(peer.call(1, EchoEndpoint.get("a"), LONG)).getMessage().endsWith("is silent"));
    wire.repair();
    assertEquals("b", EchoEndpoint.value(retryUntilAnswered(peer, "b")));
  }

  @Test
  void aPauseOfThisProcessDoesNotBreakConnections() throws Exception {
    peer.send(1, message(1));
    assertNotNull(store.messages.poll(30, TimeUnit.SECONDS));
    var slow = client.call(1, EchoEndpoint.get("hold"), Duration.ofMinutes(5));
    assertNotNull(store.held.poll(30, TimeUnit.SECONDS));
    clock.advance(Duration.ofSeconds(30));
    assertInstanceOf(OutcomeUnknownException.class,
        failure(client.call(1, EchoEndpoint.get("hold"), Duration.ofMillis(500))),
        "the links have looked at the clock since");
    assertFalse(slow.toCompletableFuture().isDone(), "broke the connection");
    assertNull(unreachable.peek());
  }

  /** Sends random bytes, some after a valid HTTP/2 preface. Failures print the seed. */
  @Test
  void invalidInputDoesNotAffectOtherClients() throws Exception {
    long seed = LongRun.seed();
    var random = new Random(seed);
    byte[] preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1);
    for (int i = 0; i < 50; i++) {
      try (var socket = new Socket(InetAddress.getLoopbackAddress(), server.port())) {
        byte[] garbage = new byte[random.nextInt(4_000)];
        random.nextBytes(garbage);
        if (random.nextBoolean()) socket.getOutputStream().write(preface);
        socket.getOutputStream().write(garbage);
      } catch (IOException e) {
        // The server has closed the connection already.
      }
    }
    assertEquals("a", EchoEndpoint.value(get(client.call(1, EchoEndpoint.get("a"), LONG))), "seed " + seed);
  }

  @Test
  void aHalfClosedConnectionCountsAsBroken() throws Exception {
    retryUntilAnswered(client, "a");
    var lost = client.call(1, EchoEndpoint.get("hold"), LONG);
    assertNotNull(store.held.poll(30, TimeUnit.SECONDS));
    wire.halfClose();
    assertInstanceOf(OutcomeUnknownException.class, failure(lost));
    assertEquals("c", EchoEndpoint.value(retryUntilAnswered(client, "c")));
  }

  @Test
  void aLateAnswerIsAnUnknownOutcomeWhileOthersAreAnswered() throws Exception {
    var late = client.call(1, EchoEndpoint.get("hold"), Duration.ofMillis(300));
    assertEquals("a", EchoEndpoint.value(get(client.call(1, EchoEndpoint.get("a"), LONG))));
    assertInstanceOf(OutcomeUnknownException.class, failure(late));
    assertEquals("b", EchoEndpoint.value(get(client.call(1, EchoEndpoint.get("b"), LONG))));
  }

  @Test
  void tooLargeRequestsAndFullQueuesAreRefused() throws Exception {
    assertInstanceOf(InvalidArgumentException.class,
        failure(client.call(1, EchoEndpoint.get("x".repeat(GrpcTransport.REQUEST_BYTES)), LONG)));
    get(client.call(1, EchoEndpoint.get("a"), LONG));
    wire.block();
    var calls = new ArrayList<CompletableFuture<Response>>();
    String megabyte = "hold" + "x".repeat(1 << 20);
    for (int i = 0; i < 40; i++) calls.add(client.call(1, EchoEndpoint.get(megabyte), LONG).toCompletableFuture());
    assertInstanceOf(UnavailableException.class, failure(calls.getLast()));
  }

  @Test
  void messagesBeyondTheLimitAreDroppedAndReported() throws Exception {
    peer.send(1, message(0));
    assertNotNull(store.messages.poll(30, TimeUnit.SECONDS));
    wire.block();
    var megabyte = RaftMessage.newBuilder().setMessage(ByteString.copyFrom(new byte[1 << 20])).build();
    for (int i = 0; i < 100; i++) peer.send(1, megabyte);
    assertEquals(1L, unreachable.poll(30, TimeUnit.SECONDS));
    assertTrue((long) transport.stats().get("drops") > 10, transport.stats().toString());
  }

  @Test
  void closingFailsCallsInProgress() throws Exception {
    var call = client.call(1, EchoEndpoint.get("hold"), LONG);
    assertNotNull(store.held.poll(30, TimeUnit.SECONDS));
    client.close();
    assertInstanceOf(OutcomeUnknownException.class, failure(call));
    assertInstanceOf(ClosedException.class, failure(client.call(1, EchoEndpoint.get("a"), LONG)));
  }

  @Test
  void aStoreWithoutAddressIsUnavailable() {
    assertInstanceOf(UnavailableException.class, failure(client.call(77, EchoEndpoint.get("a"), LONG)));
  }

  @Test
  void anAddressInUseIsReportedInOneLine() {
    var failure = assertThrows(ConfigException.class,
        () -> new GrpcServer(transport, "127.0.0.1:" + server.port(), store));
    assertTrue(failure.getMessage().contains("cannot be bound"), failure.getMessage());
  }

  @Test
  void aConnectionThatHasReachedAnotherStoreLooksForItsOwnAgain() throws Exception {
    var other = new EchoEndpoint();
    other.storeId = 2;
    store.storeId = 1;
    var addresses = new ConcurrentHashMap<Long, String>();
    try (var successor = new GrpcServer(transport, "127.0.0.1:0", other);
        var network = new GrpcNetwork(transport, 3, addresses::get)) {
      addresses.put(1L, "127.0.0.1:" + successor.port());
      get(network.call(1, EchoEndpoint.get("a"), LONG));
      addresses.put(1L, wire.address());
      Await.until("a message reaches store 1", () -> {
        network.call(1, EchoEndpoint.get("a"), LONG);
        network.send(1, message(1));
        return !store.messages.isEmpty();
      });
    }
  }
}
