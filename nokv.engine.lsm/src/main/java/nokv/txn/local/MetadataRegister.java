package nokv.txn.local;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.api.CorruptException;
import nokv.spi.Register;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * A register stored as a named metadata value of the engine: 8 bytes, little-endian, in the manifest and covered by its
 * checksums. Operations run one after another; each begins when the previous one is durable, which makes them
 * linearizable. No thread blocks meanwhile.
 */
final class MetadataRegister implements Register {
  private static final String PREFIX = "register.";

  private final StorageEngine engine;
  private final String name;
  private final boolean readOnly;
  private CompletableFuture<?> lastOperation = CompletableFuture.completedFuture(null);
  /** The last value that was set in a read-only store. */
  private volatile byte @Nullable [] unstored;

  /** @param readOnly keeps changes in memory: an oracle raises its ceiling also for the timestamps of reads */
  MetadataRegister(StorageEngine engine, String name, boolean readOnly) {
    this.engine = engine;
    this.name = PREFIX + name;
    this.readOnly = readOnly;
  }

  @Override
  public CompletionStage<Long> read() {
    return enqueue(() -> CompletableFuture.completedFuture(stored()));
  }

  @Override
  public CompletionStage<Boolean> compareAndSet(long expected, long next) {
    return enqueue(() -> {
      if (stored() != expected) return CompletableFuture.completedFuture(false);
      byte[] value = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(next).array();
      if (!readOnly) return engine.putMetadata(name, value).thenApply(ignored -> true);
      unstored = value;
      return CompletableFuture.completedFuture(true);
    });
  }

  private long stored() {
    byte[] value = unstored instanceof byte[] changed ? changed : engine.metadata(name);
    if (value == null) return 0;
    if (value.length != Long.BYTES) {
      throw new CorruptException("metadata \"" + name + "\" has " + value.length + " bytes, expected 8: another "
          + "program wrote it");
    }
    return ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getLong();
  }

  private <T> CompletionStage<T> enqueue(Supplier<CompletionStage<T>> operation) {
    var result = new CompletableFuture<T>();
    CompletionStage<?> before;
    synchronized (this) {
      before = lastOperation;
      lastOperation = result;
    }
    before.whenComplete((ignored, alsoIgnored) -> {
      try {
        operation.get().whenComplete((value, error) -> {
          if (error == null) result.complete(value);
          else result.completeExceptionally(Stages.cause(error));
        });
      } catch (RuntimeException | Error e) {
        result.completeExceptionally(e);
      }
    });
    return result;
  }
}
