package nokv.raftstore.net;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.netty.util.internal.ThreadExecutorMap;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import nokv.raftstore.proto.Entry;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.GetResult;
import nokv.raftstore.proto.RaftMessage;
import nokv.raftstore.proto.RegionError;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.testkit.Await;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: a store takes in no large message for which it has no memory, and goes on with all others. Method: real sockets
 * and a store with room for 1 MiB.
 */
@Tag("extended")
class ReceiveMemoryTest extends LinkedStores<ReceiveMemoryTest.SlowStore> {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final int LIMIT = 1 << 20;
  private static final int LARGE = 700 << 10;

  /**
   * Answers large requests when the test does. It answers small ones when its disk has, with as many bytes as their
   * version says.
   */
  static final class SlowStore implements StoreEndpoint {
    final BlockingQueue<CompletableFuture<Response>> large = new LinkedBlockingQueue<>();
    final BlockingQueue<RaftMessage> messages = new LinkedBlockingQueue<>();
    volatile long pendingBytes;
    volatile CompletableFuture<Boolean> disk = CompletableFuture.completedFuture(true);
    /** The event loop of the last request. */
    volatile Executor loop = Runnable::run;

    @Override
    public CompletionStage<Response> handle(Request request) {
      loop = ThreadExecutorMap.currentExecutor();
      if (request.getSerializedSize() <= Network.LARGE_BYTES) {
        return disk.thenApply(_ -> value(request.getGet().getVersion()));
      }
      var answer = new CompletableFuture<Response>();
      large.add(answer);
      return answer;
    }

    private static Response value(long bytes) {
      var entry = Entry.newBuilder().setValue(ByteString.copyFrom(new byte[(int) bytes]));
      return Response.newBuilder().setGet(GetResult.newBuilder().setEntry(entry)).build();
    }

    @Override
    public void handleRaftMessage(RaftMessage message) {
      messages.add(message);
    }

    @Override
    public CompletionStage<Long> pendingEntryBytes() {
      return CompletableFuture.completedFuture(pendingBytes);
    }

    @Override
    public SnapshotSink receiveSnapshot() {
      throw new UnsupportedOperationException();
    }
  }

  ReceiveMemoryTest() {
    super(new SlowStore());
  }

  @Override
  GrpcServer serve() {
    return new GrpcServer(transport, "127.0.0.1:0", store, new ReceiveMemory(LIMIT));
  }

  @BeforeEach
  void awaitConnection() throws Exception {
    // The first connections of a process can take longer than the client waits for them.
    Await.until("the connection works",
        () -> get(client.call(1, request(1), LONG).handle((response, failure) -> failure == null)));
  }

  private static Request request(int bytes) {
    return EchoEndpoint.get("x".repeat(bytes));
  }

  private RegionError refusal(int bytes) throws Exception {
    return get(client.callAlone(1, request(bytes), LONG)).getRegionError();
  }

  @Test
  void aRequestThatNeverFitsIsRefusedForGood() throws Exception {
    RegionError error = refusal(LIMIT + 1);
    assertTrue(error.hasInvalidRequest(), error::toString);
    assertTrue(error.getMessage().contains("at most " + LIMIT + " bytes in its heap; give it more (-Xmx"),
        error::getMessage);
    assertTrue(store.large.isEmpty(), "the store has received it");
  }

  @Test
  void aRequestThatDoesNotFitNowIsRefusedUntilTheOthersAreAnswered() throws Exception {
    var first = client.callAlone(1, request(LARGE), Duration.ofSeconds(2)).toCompletableFuture();
    var answer = store.large.poll(60, TimeUnit.SECONDS);
    assertTrue(refusal(LARGE).hasServerIsBusy());
    get(client.call(1, request(1), LONG));
    assertFalse(refusal(1).hasServerIsBusy());
    // The store still works on the request of a client that has gone.
    boolean gone = get(first.handle((response, failure) -> failure != null));
    assertTrue(gone);
    assertTrue(refusal(LARGE).hasServerIsBusy());
    answer.complete(Response.getDefaultInstance());
    var second = client.callAlone(1, request(LARGE), LONG);
    store.large.poll(60, TimeUnit.SECONDS).complete(Response.getDefaultInstance());
    assertFalse(get(second).hasRegionError());
  }

  private static Request read(int answerBytes) {
    return Request.newBuilder().setGet(Get.newBuilder().setVersion(answerBytes)).build();
  }

  @Test
  void aBurstOfReadsFromMemoryWaitsForItsOwnAnswers() throws Exception {
    var reads = new ArrayList<CompletionStage<Response>>();
    for (int i = 0; i < 100; i++) reads.add(client.call(1, read(LARGE), LONG));
    for (CompletionStage<Response> read : reads) assertEquals(LARGE, get(read).getGet().getEntry().getValue().size());
    awaitNoAnswerIsHeld();
  }

  @Test
  void readsThatEndTogetherAreRefusedIfTheirAnswersHaveNoRoom() throws Exception {
    store.disk = new CompletableFuture<>();
    var reads = new ArrayList<CompletionStage<Response>>();
    for (int i = 0; i < 100; i++) reads.add(client.call(1, read(i == 0 ? 100 : LARGE), LONG));
    Await.until("all reads wait for the disk", () -> store.disk.getNumberOfDependents() == reads.size());
    Response value = SlowStore.value(LARGE);
    // The store's event loop cannot send anything meanwhile.
    store.loop.execute(() -> store.disk.complete(true));
    int refused = 0;
    for (CompletionStage<Response> read : reads.subList(1, reads.size())) {
      if (get(read).getRegionError().hasServerIsBusy()) refused++;
      else assertEquals(value, get(read));
    }
    assertTrue(refused >= 95 && refused < 99, refused + " were refused");
    assertFalse(get(reads.getFirst()).hasRegionError(), "a small answer was refused");
    awaitNoAnswerIsHeld();
  }

  @Test
  void answersForAClientThatHasGoneReturnTheirMemory() throws Exception {
    try (var leaving = new GrpcNetwork(transport, 0, Map.of(1L, wire.address())::get)) {
      var first = leaving.call(1, read(LARGE), LONG);
      for (int i = 0; i < 20; i++) {
        var _ = leaving.call(1, read(LARGE), LONG);
        var _ = leaving.callAlone(1, read(LARGE), LONG);
      }
      get(first);
    }
    awaitNoAnswerIsHeld();
  }

  /** An answer above the limit is sent only when the store holds no other. */
  private void awaitNoAnswerIsHeld() throws Exception {
    Await.until("all answers have returned their memory",
        () -> !get(client.callAlone(1, read(4 * LIMIT), LONG)).hasRegionError());
  }

  private static RaftMessage append(long region, int bytes) {
    var entry = new LogEntry(1, 5, LogEntry.Kind.DATA, new byte[bytes]);
    return RaftMessage.newBuilder().setRegionId(region)
        .setMessage(MessageCodec.encode(new Message.Append(1, 2, 1, 4, 1, List.of(entry), 4))).build();
  }

  @Test
  void aLargeRaftMessageWaitsUntilEarlierEntriesAreAppliedAndDelaysNoSmallOne() throws Exception {
    store.pendingBytes = LARGE;
    peer.send(1, append(7, LARGE));
    peer.send(1, append(8, 10));
    assertEquals(8, store.messages.poll(60, TimeUnit.SECONDS).getRegionId());
    assertNull(store.messages.poll(200, TimeUnit.MILLISECONDS), "received without memory");
    store.pendingBytes = 0;
    assertEquals(7, store.messages.poll(60, TimeUnit.SECONDS).getRegionId());
  }

  /** Its leader has much more memory. */
  @Test
  void aRaftMessageThatNeverFitsIsReportedAndHoldsUpNoOther() throws Exception {
    peer.send(1, append(7, 9 << 20));
    Await.until("the large message is reported", () -> environment.environment().events().after(0).stream()
        .anyMatch(event -> event.kind().equals("message-too-large")));
    while (store.messages.isEmpty()) {
      peer.send(1, append(8, LARGE));
      Thread.sleep(20);
    }
    assertEquals(8, store.messages.remove().getRegionId());
  }

  @Test
  void theDefaultHeapHoldsAValueOf50MiBAndASmallOneDoesNot() {
    assertTrue(ReceiveMemory.limit(1L << 30, 160 << 20) > 51 << 20);
    assertTrue(ReceiveMemory.limit(256 << 20, 160 << 20) < 8 << 20);
    assertEquals(1 << 20, ReceiveMemory.limit(64 << 20, 160 << 20));
  }
}
