package nokv.admin;

import java.util.Map;
import nokv.api.ClosedException;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Command;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * Marks the directory of a running node while it imports, so that the node does not start again on a part of the keys.
 * An import that fails while the node goes on has reported what it has imported, and leaves no file, which would stop
 * a start weeks later, but only its warning in the store. Thread-safe.
 */
public final class RunningImports implements AutoCloseable {
  private final Node node;
  private @Nullable UnfinishedMark mark;
  private int running;
  private volatile boolean closed;

  public RunningImports(Node node) {
    this.node = node;
  }

  /** Returns the command {@code import} with the mark, and any other as it is. */
  public Command marking(Command command) {
    if (!command.name().equals("import")) return command;
    return new Command(command.name(), command.doc(), command.readOnly(), command.options(), context -> {
      begin();
      try {
        Map<String, Object> result = command.action().run(context);
        Stages.await(node.engine().flush());
        return result;
      } finally {
        end();
      }
    });
  }

  private synchronized void begin() {
    if (closed) throw new ClosedException("the node is stopping");
    if (mark == null) mark = new UnfinishedMark(node.vfs(), node.config().directory(), UnfinishedMark.Operation.IMPORT);
    mark.set();
    running++;
  }

  private synchronized void end() {
    if (--running > 0 || closed || mark == null) return;
    mark.clear();
  }

  /** Leaves the mark of imports that are still running. Call it before the frontends are closed. */
  @Override
  public void close() {
    closed = true;
  }
}
