package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.raftstore.proto.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: reads that share a request have the results and errors of single reads. Method: a {@link ScriptedCluster} with
 * two regions that counts or drops requests.
 */
@Execution(ExecutionMode.CONCURRENT)
class CombinedGetsTest {
  private static final ColumnFamily FAMILY = ColumnFamily.DEFAULT;
  private static final byte[] A = {'a'};
  private static final byte[] B = {'b'};
  private static final byte[] Y = {'y'};
  private static final byte[] Z = {'z'};

  private final ScriptedCluster script = new ScriptedCluster(1, 3, "m");
  private int asked;

  private void put(byte[] key, byte[] value) {
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, key, value)));
  }

  private List<CompletionStage<byte[]>> read(byte[]... keys) {
    return script.client.getEach(FAMILY, List.of(keys));
  }

  @Test
  void eachRegionIsAskedOnce() {
    put(A, A);
    put(Z, Z);
    script.cluster.network.filter = (from, to, said) -> {
      if (said instanceof Request request && (request.hasGet() || request.hasBatchGet())) asked++;
      return false;
    };
    var values = read(A, Z, B, A, Y).stream().map(script::get).toArray();
    assertArrayEquals(new byte[][] {A, Z, null, A, null}, values);
    assertEquals(2, asked);
  }

  @Test
  void anyNumberOfKeysOfAnySizeHaveTheirOwnValues() {
    var random = new SplittableRandom(1);
    var model = new HashMap<Byte, byte[]>();
    for (int round = 0; round < 20; round++) {
      for (int i = 0; i < 5; i++) {
        byte key = (byte) random.nextInt('a', 'z');
        model.put(key, new byte[random.nextInt(4) == 0 ? random.nextInt(200_000) : random.nextInt(3)]);
        random.nextBytes(model.get(key));
        put(new byte[] {key}, model.get(key));
      }
      var keys = new ArrayList<byte[]>();
      for (int i = random.nextInt(200); i > 0; i--) keys.add(new byte[] {(byte) random.nextInt('a', 'z')});
      var values = script.client.getEach(FAMILY, keys);
      for (int i = 0; i < keys.size(); i++) assertArrayEquals(model.get(keys.get(i)[0]), script.get(values.get(i)));
    }
  }

  @Test
  void anAcknowledgedWriteIsReadWhileItIsStillALock() {
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request && request.hasCommit();
    script.get(script.client.writeAsync(new WriteBatch().put(FAMILY, A, A).put(FAMILY, Z, Z)));
    var values = read(A, B, Y, Z);
    assertNull(script.get(values.get(1)));
    script.cluster.network.filter = null;
    assertArrayEquals(new byte[][] {A, null, null, Z}, values.stream().map(script::get).toArray());
  }

  @Test
  void aSilentRegionFailsOnlyItsKeysAndWithinTheDeadline() {
    put(A, A);
    script.cluster.network.filter = (from, to, said) -> said instanceof Request request
        && request.getContext().getRegionId() == 2;
    long start = script.cluster.world.nanos();
    var values = read(A, Y, B, Z);
    assertArrayEquals(A, script.get(values.getFirst()));
    assertFalse(values.getLast().toCompletableFuture().isDone());
    var failure = assertThrows(CompletionException.class, () -> script.get(values.getLast()));
    assertInstanceOf(UnavailableException.class, failure.getCause());
    assertTrue(script.cluster.world.nanos() - start < Duration.ofSeconds(11).toNanos());
  }

  @Test
  void aKeyThatIsTooLongFailsAlone() {
    put(A, A);
    var values = read(new byte[KvStore.MAX_KEY_BYTES + 1], A);
    var failure = assertThrows(CompletionException.class, () -> script.get(values.getFirst()));
    assertInstanceOf(InvalidArgumentException.class, failure.getCause());
    assertArrayEquals(A, script.get(values.getLast()));
  }
}
