package nokv.runtime.assembly;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import nokv.api.Snapshot;
import nokv.spi.txn.Stages;
import org.junit.jupiter.api.Test;

final class CallbacksTest {
  @Test
  void aSnapshotThatArrivesAfterACancellationIsClosed() {
    var calls = new ArrayList<String>();
    var opening = new CompletableFuture<Snapshot>();
    Stages.plain(new Callbacks(Runnable::run).isolate(opening)).toCompletableFuture().cancel(true);
    new Callbacks(Runnable::run).isolate(opening).toCompletableFuture().cancel(true);
    opening.complete((Snapshot) Proxy.newProxyInstance(Snapshot.class.getClassLoader(),
        new Class<?>[] {Snapshot.class}, (_, method, _) -> calls.add(method.getName())));
    assertEquals(List.of("close", "close"), calls);
  }
}
