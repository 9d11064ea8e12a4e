package nokv.spi;

import java.util.concurrent.CompletionStage;

/**
 * Thrown by {@link EngineBatch#prepare} if the batch has to wait, such as for a timestamp. The engine keeps it at the
 * head of its queue, so that no later batch overtakes it, and prepares it again when {@link #ready} has completed. An
 * engine that rejects the batch instead cannot keep the order of asynchronous writes. Preview.
 */
public final class NotReadyException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final transient CompletionStage<?> ready;

  /**
   * Creates the exception, without a stack trace.
   *
   * @param ready ends the wait, however it completes
   */
  public NotReadyException(CompletionStage<?> ready) {
    super("the batch has to wait", null, false, false);
    this.ready = ready;
  }

  /**
   * Returns the end of the wait.
   *
   * @return completes on any thread
   */
  public CompletionStage<?> ready() {
    return ready;
  }
}
