package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import nokv.raftstore.store.apply.ApplyRound;
import nokv.runtime.commit.BatchWriter;
import nokv.spi.txn.RequestDeadline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: writes that share a commit have the outcomes of single writes. Method: count or drop their requests. */
@Execution(ExecutionMode.CONCURRENT)
class CombinedWritesTest {
  private final ScriptedCluster script = new ScriptedCluster(1, 3, "h", "p");
  private int prewrites;

  /** Each letter of a word is a key, and the word is its value. */
  private static WriteBatch batch(String word) {
    var batch = new WriteBatch();
    for (byte key : word.getBytes()) batch.put(new byte[] {key}, word.getBytes());
    return batch;
  }

  private List<CompletableFuture<Long>> write(WriteBatch... batches) {
    var clock = script.cluster.world.start();
    return script.client.writeEach(Arrays.stream(batches)
        .map(batch -> new BatchWriter.Commit(batch, RequestDeadline.since(clock, clock.nanos()))).toList())
        .stream().map(CompletionStage::toCompletableFuture).toList();
  }

  private String read(char key) {
    byte[] value = script.get(script.client.getAsync(ColumnFamily.DEFAULT, new byte[] {(byte) key}));
    return value == null ? "" : new String(value);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a b c i j x y", "ai bx jy ckz"})
  void eachRegionIsAskedOnce(String words) {
    "aix".chars().forEach(key -> read((char) key));
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && request.hasPrewrite()) prewrites++;
      return false;
    };
    write(Arrays.stream(words.split(" ")).map(CombinedWritesTest::batch).toArray(WriteBatch[]::new))
        .forEach(script::get);
    assertEquals(3, prewrites);
    for (String word : words.split(" ")) word.chars().forEach(key -> assertEquals(word, read((char) key)));
  }

  @Test
  void aSilentRegionFailsOnlyItsWritesAndDelaysOthersOnce() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request
        && request.getContext().getRegionId() == 3;
    var outcomes = write(batch("a"), batch("bi"), batch("cx"), batch("y"));
    script.cluster.await("the write to one region", Duration.ofMillis(100), outcomes.get(0)::isDone);
    script.cluster.await("the write to two", Duration.ofMillis(700), outcomes.get(1)::isDone);
    script.cluster.await("the next", Duration.ofMillis(100), write(batch("dj"), batch("ez")).getFirst()::isDone);
    script.pass(Duration.ofSeconds(10));
    assertEquals(List.of(false, false, true, true),
        outcomes.stream().map(CompletableFuture::isCompletedExceptionally).toList());
    script.settle();
    assertEquals(List.of("a", "bi", "dj", "", ""), List.of(read('a'), read('i'), read('j'), read('c'), read('x')));
  }

  @Test
  void writesOfTheSameKeysStayAtomic() {
    script.cluster.network.delayMillis = 5;
    for (int round = 0; round < 10; round++) {
      write(batch("aib"), batch("aix"), batch("b"), batch("iay"), batch("x")).forEach(script::get);
      assertEquals(read('a'), read('i'));
    }
  }

  @Test
  void aStoreAppliesAllItsRegionsInOneBatch() {
    var tasks = new ArrayList<Runnable>();
    var round = new ApplyRound(tasks::add, script.store(1).engine);
    var sequences = new ArrayList<Long>();
    for (byte key : "aix".getBytes()) {
      round.join(failed -> null);
      round.join(batch -> {
        batch.put(0, new byte[] {key}, 1, 0, 0, new byte[0]);
        return applied -> sequences.add(applied.resultNow());
      });
    }
    tasks.forEach(Runnable::run);
    assertEquals(Collections.nCopies(3, sequences.getFirst()), sequences);
  }

  @Test
  void anInvalidWriteFailsAlone() {
    var outcomes = write(new WriteBatch().put(new byte[KvStore.MAX_KEY_BYTES + 1], new byte[0]), batch("a"));
    script.get(outcomes.getLast());
    assertInstanceOf(InvalidArgumentException.class, outcomes.getFirst().exceptionNow());
  }
}
