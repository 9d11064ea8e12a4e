package nokv.spi;

import java.util.List;
import java.util.Map;

/**
 * Operator command of a plugin, such as {@code manifest}, {@code check} or {@code regions}. The launcher offers the
 * command by name and prints its result as a table, or as JSON with {@code --json}.
 *
 * @param name one lower-case word, or two such as {@code region split}, which the launcher offers as subcommand
 *     {@code split} of {@code region}; unique among all plugins of a node
 * @param doc help text of one sentence
 * @param readOnly true if the command changes nothing
 * @param options command-line options, given as {@code --name value}
 * @param action the implementation
 */
public record Command(String name, String doc, boolean readOnly, List<Option> options, Action action) {
  /** Implementation of a command. */
  @FunctionalInterface
  public interface Action {
    /**
     * Runs the command. Blocks until it is done.
     *
     * @param context the node, its plugins and the command's options
     * @return a JSON tree of maps with text keys, lists, texts, numbers and booleans; {@code ok = false} makes the
     *     launcher exit with code 1
     * @throws nokv.api.NoKVException if the command fails; the launcher prints the message as one line
     */
    Map<String, Object> run(Context context);
  }

  /**
   * Target of a command: the directory of a stopped node, or a running cluster, for which the command opens a client (a
   * node without store ID). The command opens the parts that it needs and closes them.
   *
   * @param node the configuration: directory, selected plugins and all plugins' options
   * @param environment clock, threads and other resources of the process
   * @param plugins all installed plugins, including those of the launcher's {@code plugins} folder; pass them to
   *     {@code Node.assemble}
   * @param arguments the command's own options
   * @param progress receives the progress of long operations
   */
  public record Context(NodeConfig node, Environment environment, PluginRegistry plugins, Options arguments,
      Progress progress) {}

  /** Receives the progress of a long operation, for display. */
  @FunctionalInterface
  public interface Progress {
    /**
     * Reports the progress.
     *
     * @param bytes bytes processed so far
     * @param total estimated bytes in total; 0 = unknown
     */
    void report(long bytes, long total);
  }

  /**
   * Creates a command that changes nothing and has no options.
   *
   * @param name the command's name
   * @param doc help text of one sentence
   * @param action the implementation
   * @return the command
   */
  public static Command readOnly(String name, String doc, Action action) {
    return new Command(name, doc, true, List.of(), action);
  }

  /**
   * Declares that this command opens the data directory itself. A running node holds the directory's lock, so its admin
   * endpoint does not offer the command. The launcher runs a read-only command on a temporary checkpoint of a running
   * node; for any other command, it tells the user to stop the node. Preview.
   *
   * @return a copy of this command for which {@link #needsStoppedNode} is true
   */
  public Command onStoppedNode() {
    return new Command(name, doc, readOnly, options, new StoppedNodeAction(action));
  }

  /**
   * Returns whether this command cannot run inside a running node. Preview.
   *
   * @return true if the command was declared with {@link #onStoppedNode}
   */
  public boolean needsStoppedNode() {
    return action instanceof StoppedNodeAction;
  }

  /** Marks the action, because a further record component would break the constructor that plugins call. */
  private record StoppedNodeAction(Action target) implements Action {
    @Override
    public Map<String, Object> run(Context context) {
      return target.run(context);
    }
  }
}
