package nokv.protocol.resp.commands.data;

import java.util.concurrent.CompletionStage;
import nokv.api.NoKVException;
import org.jspecify.annotations.Nullable;

/**
 * Ends a script on a gateway because the cluster does not answer one of its reads. Scripts run one at a time, so all
 * others would wait too. The script is executed again when the answer has come.
 */
public final class SlowReadException extends NoKVException {
  private static final long serialVersionUID = 1L;

  private final transient CompletionStage<?> read;

  SlowReadException(CompletionStage<?> read) {
    super("the cluster takes too long to answer a read of the script");
    this.read = read;
  }

  /** Waits for the answer. Returns null, or why the read has failed. */
  public @Nullable Throwable awaitAnswer() {
    return read.handle((answer, failure) -> failure).toCompletableFuture().join();
  }
}
