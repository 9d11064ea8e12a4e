package nokv.raftstore.net;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import nokv.api.InvalidArgumentException;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;
import nokv.raftstore.proto.Context;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.Request;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.testkit.Await;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: a large message delays no small one, arrives if there is time, and is not sent in vain. Method: real sockets
 * over a link of 2 MB/s, on which 6 MB take longer than a silent connection survives.
 */
@Execution(ExecutionMode.CONCURRENT)
@Tag("extended")
class LargeMessageTest extends LinkedStores<EchoEndpoint> {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final int LARGE = 6 << 20;

  LargeMessageTest() {
    super(new EchoEndpoint());
  }

  @BeforeEach
  void slowDown() throws Exception {
    // The first connections of a process can take longer than the client waits for them.
    Await.until("both connections work",
        () -> get(client.call(1, EchoEndpoint.get("a"), LONG).handle((response, failure) -> failure == null))
            && get(client.callAlone(1, EchoEndpoint.get("a"), LONG).handle((response, failure) -> failure == null)));
    wire.slowDown(2_000_000);
  }

  private static long millisSince(long began) {
    return (System.nanoTime() - began) / 1_000_000;
  }

  /** The answer is as large as the request. */
  @Test
  void smallRequestsOvertakeLargeOnesAndLargeAnswers() throws Exception {
    var large = client.callAlone(1, EchoEndpoint.get("x".repeat(LARGE)), LONG).toCompletableFuture();
    int answered = 0;
    for (; !large.isDone(); answered++) {
      assertEquals("b", EchoEndpoint.value(get(client.call(1, EchoEndpoint.get("b"), LONG))));
      Thread.sleep(20);
    }
    assertEquals(LARGE, EchoEndpoint.value(get(large)).length());
    assertTrue(answered > 5, "only " + answered + " small requests were answered meanwhile");
  }

  private static RaftMessage append(long region, long previous, int bytes) {
    var entry = new LogEntry(1, previous + 1, LogEntry.Kind.values()[0], new byte[bytes]);
    return raft(region, new Message.Append(1, 2, 1, previous, 1, List.of(entry), previous));
  }

  private static RaftMessage raft(long region, Message message) {
    return RaftMessage.newBuilder().setRegionId(region).setMessage(MessageCodec.encode(message)).build();
  }

  /** The leader repeats the append with every heartbeat, as long as the follower has not acknowledged it. */
  @Test
  void heartbeatsOvertakeALargeAppendThatIsSentOnceAndInOrder() throws Exception {
    peer.send(1, append(7, 100, LARGE));
    peer.send(1, append(7, 101, 10));
    peer.send(1, append(8, 50, 10));
    for (int round = 1; round <= 5; round++) {
      peer.send(1, raft(7, new Message.Heartbeat(1, 2, 1, 100, round)));
      if (round == 1) peer.send(1, append(7, 101, 10));
    }
    var arrived = new ArrayList<String>();
    for (int i = 0; i < 9; i++) {
      var message = store.messages.poll(60, TimeUnit.SECONDS);
      arrived.add(message.getRegionId() + " " + switch (MessageCodec.decode(message.getMessage())) {
        case Message.Append append -> "append after " + append.previousIndex();
        case Message other -> other.getClass().getSimpleName();
      });
    }
    assertEquals(List.of("7 append after 100", "7 append after 101", "7 append after 101"), arrived.subList(6, 9));
    assertTrue(unreachable.isEmpty(), "the connection broke");
  }

  @Test
  void aRepeatedLargeAppendIsDroppedWhileTheFirstIsOnItsWay() throws Exception {
    for (int i = 0; i < 20; i++) peer.send(1, append(7, 100, LARGE));
    peer.send(1, append(7, 101, 10));
    assertTrue(store.messages.poll(60, TimeUnit.SECONDS).getSerializedSize() > LARGE);
    assertTrue(store.messages.poll(60, TimeUnit.SECONDS).getSerializedSize() < 200, "sent again");
    wire.slowDown(Long.MAX_VALUE);
    // Once it has arrived, a repetition means that the store has lost it.
    long began = System.nanoTime();
    do {
      peer.send(1, append(7, 100, LARGE));
      assertTrue(millisSince(began) < 30_000, "never sent again");
    } while (store.messages.poll(50, TimeUnit.MILLISECONDS) == null);
  }

  @Test
  void whatCannotBeSentInTimeFailsThenAndAtOnceTheNextTime() throws Exception {
    var request = EchoEndpoint.get("x".repeat(LARGE)).toBuilder().setContext(Context.newBuilder().setRegionId(1))
        .build();
    long began = System.nanoTime();
    assertInstanceOf(UnavailableException.class, failure(client.callAlone(1, request, Duration.ofSeconds(1))));
    assertTrue(millisSince(began) < LONG.toMillis() / 2, "gave up after " + millisSince(began) + " ms");
    var refused = client.callAlone(1, request, Duration.ofSeconds(1)).toCompletableFuture();
    assertTrue(refused.isCompletedExceptionally(), "was sent again");
    var reason = assertInstanceOf(InvalidArgumentException.class, failure(refused));
    assertTrue(reason.getMessage().contains("the limit is "), reason.getMessage());
    Request smaller = EchoEndpoint.get("x".repeat(Network.LARGE_BYTES));
    get(client.callAlone(1, smaller, Duration.ofSeconds(20)));
  }

  @Test
  void aLargeRequestToAStoreThatHangsEndsBeforeItsDeadline() throws Exception {
    wire.block();
    long began = System.nanoTime();
    assertInstanceOf(UnavailableException.class,
        failure(client.callAlone(1, EchoEndpoint.get("x".repeat(LARGE)), LONG)));
    assertTrue(millisSince(began) < LONG.toMillis() / 2, "gave up after " + millisSince(began) + " ms");
  }

  /** Method: small messages still arrive, and a waiting request keeps the connection from being idle. Takes 30 s. */
  @Test
  void aConnectionForLargeMessagesThatFallsSilentIsReplaced() throws Exception {
    wire.silenceNewest();
    assertInstanceOf(OutcomeUnknownException.class,
        failure(client.callAlone(1, EchoEndpoint.get("lost"), Duration.ofHours(1))));
    assertEquals("b", EchoEndpoint.value(get(client.callAlone(1, EchoEndpoint.get("b"), LONG))));
  }
}
