package nokv.protocol.resp.server;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.protocol.resp.ManualTime;
import nokv.spi.ForwardingKvStore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: clients read no expired key while the timestamps of a cluster stand still, as they do when no majority of its
 * disks writes. Method: a gateway whose snapshots all have one old timestamp.
 */
final class LaggingTimestampsTest {
  private static final class LaggingStore extends ForwardingKvStore {
    volatile @Nullable Snapshot frozen;

    LaggingStore(KvStore store) {
      super(store);
    }

    @Override
    public Snapshot snapshot() {
      if (!(frozen instanceof Snapshot old)) return inner.snapshot();
      return (Snapshot) Proxy.newProxyInstance(Snapshot.class.getClassLoader(), new Class<?>[] {Snapshot.class},
          (proxy, method, arguments) -> method.getName().equals("close") ? null : method.invoke(old, arguments));
    }

    @Override
    public CompletionStage<Snapshot> snapshotAsync() {
      return CompletableFuture.completedFuture(snapshot());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readsFromAnOldSnapshotFindNoKeyThatHasExpiredSince(boolean onEventLoop) throws IOException {
    try (var time = new ManualTime()) {
      var store = new LaggingStore(time.store());
      try (var gateway = time.serveGateway(onEventLoop ? new DelayedStore(store) : store);
          var client = gateway.client()) {
        for (String write : List.of("SET a 1 EX 5", "SET b 2 EX 60", "SET c 3", "HSET h f v", "EXPIRE h 5")) {
          client.call(write);
        }
        try (Snapshot last = time.store().snapshot()) {
          store.frozen = last;
          time.pass(Duration.ofSeconds(6));
          var reads = List.of("GET a", "GET b", "MGET a c", "EXISTS a b h", "TTL a", "HGET h f", "HLEN h");
          assertEquals(List.of("$-1\r\n", "$1\r\n2\r\n", "*2\r\n$-1\r\n$1\r\n3\r\n", ":1\r\n", ":-2\r\n", "$-1\r\n",
              ":0\r\n"), client.pipeline(reads.size(), reads::get));
          store.frozen = null;
        }
      }
    }
  }
}
