package nokv.protocol.resp.commands.data;

import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Abandons a command, and the batch that it may have written to, because it would hold up others. They are executed
 * again on a task. It has one of four causes:
 *
 * <ul>
 * <li>A command works on too many elements, or a script takes too long for an event loop: see {@link ElementLimit}.
 * <li>On a gateway, the cluster does not answer a read of a script. Scripts run one at a time, so all others would wait
 *     too. The script is executed again when the answer has come.
 * <li>On a gateway, the keys of a shared batch are late. Each client then waits only for its own.
 * <li>A script that has written is killed. Its next execution only replies the error.
 * </ul>
 */
public final class RerunException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Has no read to wait for. */
  public static final RerunException NOW = new RerunException(null);

  /** The read to wait for; null = none. */
  public final transient @Nullable CompletionStage<?> read;

  public RerunException(@Nullable CompletionStage<?> read) {
    super("the command takes too long for its thread", null, false, false);
    this.read = read;
  }
}
