package nokv.launcher.cli;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import nokv.api.ConfigException;
import nokv.config.HoconTopologyReader;
import nokv.runtime.Node;
import nokv.runtime.assembly.MemberList;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Options shared by all commands, which select the node. */
public final class NodeOptions {
  /** With a number from 0 on: a variable with {@code KEY=VALUE} of a {@code -D} option of the parent process. */
  private static final String PARENT_OPTION = "NOKV_PARENT_OPTION_";

  @Option(names = "--config", paramLabel = "FILE",
      description = "Config file, HOCON or JSON. Default: a single node with default options.")
  public @Nullable Path config;

  @Option(names = "--members", paramLabel = "HOST[:PORT],...",
      description = "The stores of a cluster of equal processes, in the order of their IDs; port 20170 by default. "
          + "Implies -Dresp.in_stores=true and -Draft.leaders=together.")
  public @Nullable String members;

  @Option(names = "--join-as", paramLabel = "HOST[:PORT]",
      description = "With --members and a new --store-id: the address of a store that is not in that list. The store "
          + "joins the running cluster. Keep the option for later starts.")
  @Nullable
  String joinAs;

  @Option(names = "--workdir", paramLabel = "DIR", description = "Data directory of the node; nokv-data by default.")
  public @Nullable String workdir;

  @Option(names = "-D", paramLabel = "KEY=VALUE", mapFallbackValue = "",
      description = "Overrides one key of the file, such as -Dengine.sync=none. Can be repeated.")
  public Map<String, String> overrides = new LinkedHashMap<>();

  @Option(names = "--store-id", paramLabel = "ID", description = "ID of the store in the topology.")
  @Nullable
  Long storeId;

  @Option(names = "--addr-scope", paramLabel = "local|docker", defaultValue = "local",
      description = "Addresses of the stores to use: listen_addr and addr, or docker_listen_addr and docker_addr.")
  public AddrScope addrScope = AddrScope.local;

  private final Map<String, String> implied = new LinkedHashMap<>();
  private @Nullable Members listed;

  /** Names as on the command line. */
  public enum AddrScope { local, docker }

  /**
   * Reads the configuration of the node.
   *
   * @throws ConfigException with the first error, as one line
   */
  public NodeConfig read(PluginRegistry plugins) {
    return read(plugins, null);
  }

  /**
   * Reads the configuration of a server.
   *
   * @param bind the host on which a store of {@code --members} listens; null = its host in the list
   */
  public NodeConfig read(PluginRegistry plugins, @Nullable String bind) {
    var reader = new HoconTopologyReader();
    var read = reader.readWithMembers(config, overrides(), plugins);
    if (members != null && config != null) {
      var withoutFlag = reader.readWithMembers(config, ownOverrides(), plugins);
      if (!withoutFlag.config().topology().embedded() && !Objects.equals(withoutFlag.members(), read.members())) {
        throw new ConfigException(config + ": lists stores, and so does --members; remove one of the two");
      }
    }
    NodeConfig node = read.config();
    String source = members == null ? node.source() : "--members";
    Members all = read.members() instanceof MemberList list
        ? new Members(members == null ? "members" : source, list)
        : null;
    listed = all;
    if (joinAs != null) {
      if (all == null || storeId == null) {
        throw new ConfigException("--join-as needs --members with the first stores of the cluster, or members in the "
            + "config file, and a new --store-id");
      }
      node = node.withTopology(all.join(node.topology(), storeId, joinAs));
    }
    if (addrScope == AddrScope.docker) node = node.withTopology(withDockerAddresses(node.topology()));
    if (storeId == null) return node;
    var ids = node.topology().stores().stream().map(store -> store.storeId()).toList();
    if (!ids.contains(storeId)) {
      throw new ConfigException("--store-id " + storeId + " is not a store of " + source + ", expected one of " + ids
          + (all == null ? "" : "; to add a store to the cluster, give its address with --join-as"));
    }
    node = node.withStoreId(storeId);
    return all == null ? node : all.withDefaults(node, storeId, workdir != null, bind, plugins);
  }

  /**
   * Returns the stores that {@link #read} has found in {@code --members} or {@code members}, with that of
   * {@code --join-as}; null if there is no such list.
   */
  public @Nullable Members members() {
    return listed;
  }

  /** Sets an option for which a flag of the command stands. */
  public void imply(String key, String value) {
    implied.put(key, value);
  }

  /** Returns the overrides, including --members and --workdir, which {@code ${workdir}} in the file stands for. */
  public Map<String, String> overrides() {
    Map<String, String> own = ownOverrides();
    if (members == null) return own;
    for (String key : List.of("stores", "members")) {
      if (own.containsKey(key)) throw new ConfigException("-D" + key + " and --members both list stores; remove one");
    }
    var given = new LinkedHashMap<>(MemberList.IMPLIED);
    given.put("members", MemberList.parse("--members", members).addresses().stream()
        .collect(Collectors.joining("\", \"", "[\"", "\"]")));
    // The flag takes precedence over stores in a variable.
    given.put("stores", "[]");
    given.putAll(own);
    return given;
  }

  private Map<String, String> ownOverrides() {
    var given = new LinkedHashMap<String, String>();
    for (int i = 0; System.getenv(PARENT_OPTION + i) instanceof String option; i++) {
      String[] keyAndValue = option.split("=", 2);
      if (keyAndValue.length == 2) given.put(keyAndValue[0], keyAndValue[1]);
    }
    given.putAll(overrides);
    given.putAll(implied);
    if (workdir == null) return given;
    if (workdir.isBlank()) throw new ConfigException("--workdir is empty, expected a directory");
    given.put("workdir", workdir);
    return given;
  }

  /**
   * Returns the variables that pass the {@code -D} options to child processes. Options can be secrets, and every user
   * of the machine can read a command line.
   */
  public Map<String, String> variablesForChildren() {
    var variables = new LinkedHashMap<String, String>();
    for (Map<String, String> each : List.of(overrides, implied)) {
      each.forEach((key, value) -> variables.put(PARENT_OPTION + variables.size(), key + "=" + value));
    }
    return variables;
  }

  private static Topology withDockerAddresses(Topology topology) {
    var stores = topology.stores().stream()
        .map(store -> new Topology.Store(store.storeId(), store.dockerListenAddr(), store.dockerAddr(),
            store.dockerListenAddr(), store.dockerAddr(), store.zone()))
        .toList();
    return new Topology(topology.maxRetries(), topology.tso(), stores, topology.regions());
  }

  /** Fails if the node's directory does not exist, because opening the store would create it. */
  public static void requireDirectory(Node node) {
    String directory = node.config().directory();
    if (!node.vfs().exists(directory)) {
      throw new ConfigException("directory " + directory + " does not exist; set it with --workdir DIR, "
          + "or name a running node with -Dmetrics.listen_addr=HOST:PORT");
    }
  }
}
