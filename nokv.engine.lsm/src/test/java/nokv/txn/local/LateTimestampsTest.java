package nokv.txn.local;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.codahale.metrics.MetricRegistry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Oracle;
import nokv.spi.Replicator;
import nokv.spi.txn.Stages;
import nokv.testkit.ColdVfs;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Goal: writes keep their order while the oracle waits for its disk. Method: an oracle that the test holds. */
@Timeout(60)
final class LateTimestampsTest {
  private static final byte[] KEY = {1};

  private volatile CompletableFuture<Boolean> released = CompletableFuture.completedFuture(true);
  private final Environment.Owned threads = Environment.system(2, 64 << 20, new MetricRegistry());
  private final NodeConfig config = NodeConfig.embedded("db");
  private final Node node = new ColdVfs(MemVfs.strict(1)).node(config, threads.environment());
  private final Replicator replicator = new LocalReplicatorProvider().open(threads.environment(),
      config.options(new LocalReplicatorProvider()), config, node::engine);
  private final Oracle oracle = new HeldOracle(new LocalOracleProvider().open(threads.environment(),
      config.options(new LocalOracleProvider()), config, replicator));
  private final KvStore store = replicator.store(oracle);

  @AfterEach
  void close() {
    released.complete(true);
    store.close();
    oracle.close();
    replicator.close();
    node.close();
    threads.close();
  }

  private List<CompletableFuture<Long>> write(long from, long to) {
    return LongStream.range(from, to).mapToObj(number -> new WriteBatch().put(KEY, Codec.LONG.encode(number)))
        .map(batch -> store.writeAsync(batch).toCompletableFuture()).toList();
  }

  @Test
  void noWriteOvertakesThoseThatWaitForATimestamp() {
    released = new CompletableFuture<>();
    var held = write(0, 500);
    assertFalse(held.stream().anyMatch(CompletableFuture::isDone));
    threads.environment().io().execute(() -> released.complete(true));
    List<Long> versions = Stream.concat(held.stream(), write(500, 1000).stream()).map(Stages::await).toList();
    assertEquals(versions.stream().sorted().distinct().toList(), versions);
    assertArrayEquals(Codec.LONG.encode(999L), store.get(KEY));
  }

  @Test
  void aFailureOfTheOracleFailsTheWaitingWritesAndNoLaterOne() {
    released = new CompletableFuture<>();
    var held = write(0, 100);
    released.completeExceptionally(new UnavailableException("no time"));
    for (var write : held) assertThrows(UnavailableException.class, () -> Stages.await(write));
    released = CompletableFuture.completedFuture(true);
    assertNull(store.get(KEY));
    assertEquals(1, store.increment(ColumnFamily.DEFAULT, KEY, 1));
  }

  private final class HeldOracle implements Oracle {
    private final Oracle inner;

    HeldOracle(Oracle inner) {
      this.inner = inner;
    }

    @Override
    public long tryNext() {
      return released.state() == Future.State.SUCCESS ? inner.tryNext() : 0;
    }

    @Override
    public CompletionStage<Long> next() {
      return released.thenCompose(_ -> inner.next());
    }

    @Override
    public Map<String, Object> stats() {
      return Map.of();
    }

    @Override
    public void close() {
      inner.close();
    }
  }
}
