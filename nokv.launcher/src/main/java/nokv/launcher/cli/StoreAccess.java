package nokv.launcher.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import nokv.admin.client.AdminClient;
import nokv.api.ConfigException;
import nokv.api.LockedException;
import nokv.api.UnavailableException;
import nokv.config.HoconTopologyReader;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;

/*
 * Which store a command uses
 *
 * The options of a command can name a running node, by the address of its admin endpoint, and a directory. The more
 * explicit one counts: an option before a variable, a variable before the config file.
 *
 * - The node: it answers. No directory is opened, even if the node does not respond. An address in the config file
 *   names the node only if the node responds and there is no directory: the node then runs in another folder. A
 *   variable is often set for the server, so it yields to an existing directory of the config file while the node does
 *   not respond.
 * - The directory: the command opens it. If a running node has it open, or this user has no permission for it, the node
 *   at metrics.listen_addr answers.
 * - Both alike: the node if it responds, otherwise the directory.
 *
 * A node that answers for a directory must serve that directory, because another node may listen on this address.
 */
/** Lets a command work on the store that its options mean. Thread-safe. */
public final class StoreAccess {
  /** Where a value comes from, the least explicit first. */
  private enum Origin { DEFAULT, FILE, VARIABLE, OPTION }

  /**
   * The answer of a store.
   *
   * @param answer what the command returned
   * @param source the store
   */
  public record Used<T>(T answer, StoreSource source) {}

  private final NodeConfig config;
  private final Origin address;
  private final Origin directory;

  /**
   * Reads the options of a command.
   *
   * @throws ConfigException with the first error of the configuration, as one line
   */
  public StoreAccess(NodeOptions options, PluginRegistry plugins) {
    config = options.read(plugins);
    var settings = new HoconTopologyReader().settings(options.config, options.overrides(), plugins);
    address = origin(settings, "metrics.listen_addr");
    directory = origin(settings, "workdir");
  }

  private static Origin origin(List<Map<String, Object>> settings, String key) {
    var setting = settings.stream().filter(each -> key.equals(each.get("key"))).findFirst().orElseThrow();
    String from = String.valueOf(setting.get("from"));
    // port 0 is for a server, which then chooses one
    if (from.equals("default") || String.valueOf(setting.get("value")).endsWith(":0")) return Origin.DEFAULT;
    if (from.startsWith("NOKV_") || from.startsWith("-Dnokv.")) return Origin.VARIABLE;
    return from.startsWith("-D") ? Origin.OPTION : Origin.FILE;
  }

  /** Returns the configuration that the options select. */
  public NodeConfig config() {
    return config;
  }

  /**
   * Returns true if the options name a running node and no directory. For a command that only works on directories, a
   * variable names no node.
   */
  public boolean isNode() {
    return directory == Origin.DEFAULT && address != Origin.VARIABLE && prefersNode();
  }

  private boolean prefersNode() {
    if (address.compareTo(directory) <= 0) return false;
    if (address == Origin.FILE) return !Files.exists(path()) && new AdminClient(config).isListening();
    boolean mayBeStopped = address == Origin.VARIABLE && directory == Origin.FILE && Files.exists(path());
    return !mayBeStopped || new AdminClient(config).isListening();
  }

  private Path path() {
    return Path.of(config.directory()).toAbsolutePath().normalize();
  }

  /**
   * Runs a command on a directory, or on the node that serves it.
   *
   * @param writes true if the command needs the permission to change the directory
   * @param onDirectory the command, for a directory that no other process has open
   * @param onNode the command, for a running node
   */
  public <T> Used<T> run(boolean writes, Function<NodeConfig, T> onDirectory, Function<AdminClient, T> onNode) {
    if (prefersNode()) return ask(new AdminClient(config), onNode);
    boolean namedAlike = address == directory && address.compareTo(Origin.FILE) > 0;
    if (namedAlike && new AdminClient(config).isListening())
      return askOwner("is named beside an admin address", onNode);
    if (isDenied(writes)) return askOwner("needs a permission that this user does not have", onNode);
    boolean isNew = isEmpty();
    T answer;
    try {
      answer = onDirectory.apply(config);
    } catch (LockedException running) {
      return askOwner("is in use", onNode);
    }
    var kind = isNew && !isEmpty() ? StoreSource.Kind.NEW_DIRECTORY : StoreSource.Kind.DIRECTORY;
    return new Used<>(answer, new StoreSource(kind, path().toString()));
  }

  /** Runs a command on the cluster of the config file. */
  public <T> Used<T> runOnCluster(Function<NodeConfig, T> onCluster) {
    return new Used<>(onCluster.apply(config), new StoreSource(StoreSource.Kind.CLUSTER, config.source()));
  }

  private static <T> Used<T> ask(AdminClient node, Function<AdminClient, T> onNode) {
    return new Used<>(onNode.apply(node), new StoreSource(StoreSource.Kind.NODE, node.address()));
  }

  /** @param reason why the directory is not opened */
  private <T> Used<T> askOwner(String reason, Function<AdminClient, T> onNode) {
    var node = new AdminClient(config, path() + " " + reason + ", but ");
    String served = node.directory();
    if (served != null && (served.isEmpty() || !isSame(Path.of(served), path()))) {
      throw new UnavailableException(path() + " " + reason + ", but the node on " + node.address() + " serves "
          + (served.isEmpty() ? "no directory" : served)
          + "; give the address of the right node with -Dmetrics.listen_addr=HOST:PORT, or only one of the two");
    }
    return ask(node, onNode);
  }

  private static boolean isSame(Path one, Path other) {
    try {
      return one.equals(other) || Files.isSameFile(one, other);
    } catch (IOException e) {
      return false;
    }
  }

  private boolean isDenied(boolean writes) {
    Path path = path();
    // A directory that an operator has made may be open to all, but the store's files in it are not.
    Path lock = path.resolve("LOCK");
    if (Files.exists(lock) && !Files.isReadable(lock)) return true;
    return Files.exists(path)
        && !(Files.isReadable(path) && Files.isExecutable(path) && (!writes || Files.isWritable(path)));
  }

  /** Returns true if the directory does not exist or has no content. */
  private boolean isEmpty() {
    try (var content = Files.list(path())) {
      return content.findAny().isEmpty();
    } catch (IOException e) {
      return true;
    }
  }
}
