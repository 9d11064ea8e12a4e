package nokv.tso;

import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.tso.proto.TimestampRequest;
import nokv.tso.proto.TimestampResponse;
import nokv.tso.proto.TimestampsGrpc.TimestampsStub;

/** A request that a server passes on to those that its client cannot reach. They do not pass it on again. */
final class RelayedRequest implements StreamObserver<TimestampResponse> {
  private final CompletableFuture<TimestampResponse> first = new CompletableFuture<>();
  private final AtomicInteger openCalls = new AtomicInteger(1);

  private RelayedRequest() {}

  /** Completes with the timestamps, or with none if no server gave any within its stub's deadline. */
  static CompletionStage<TimestampResponse> send(List<TimestampsStub> servers, TimestampRequest original) {
    var request = new RelayedRequest();
    for (TimestampsStub server : servers) {
      request.openCalls.incrementAndGet();
      StreamObserver<TimestampRequest> call = server.give(request);
      call.onNext(original.toBuilder().clearUnreachable().build());
      call.onCompleted();
    }
    request.onCompleted();
    return request.first;
  }

  @Override
  public void onNext(TimestampResponse response) {
    if (response.getFirst() != 0) first.complete(response);
  }

  @Override
  public void onError(Throwable error) {
    onCompleted();
  }

  @Override
  public void onCompleted() {
    if (openCalls.decrementAndGet() == 0) first.complete(TimestampResponse.getDefaultInstance());
  }
}
