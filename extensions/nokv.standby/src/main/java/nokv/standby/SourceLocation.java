package nokv.standby;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminLink;
import nokv.api.ConfigException;
import nokv.runtime.access.PortRule;
import nokv.runtime.access.Security;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.TopologyReader;

/** What the name of a source stands for, with the credentials that the standby presents there. */
sealed interface SourceLocation {
  Pattern ADDRESS = Pattern.compile("(?<tls>https://)?(?<address>(\\[[\\w:.%-]+]|[\\w.-]+):\\d{1,5})/?");

  /** Returns true if the source keeps its data from clients without credentials. */
  boolean isProtected();

  /**
   * Does not wait for the source.
   *
   * @param plain see {@link CopyEncryption#wouldExpose}
   */
  Source connect(Environment environment, boolean plain);

  /** A node or gateway. The password is empty if there is none. */
  record Endpoint(AdminLink link, String password) implements SourceLocation {
    @Override
    public boolean isProtected() {
      return !password.isEmpty();
    }

    @Override
    public Source connect(Environment environment, boolean plain) {
      return new AdminSource(link, password, plain, environment.io());
    }

    @Override
    public String toString() {
      return link.address();
    }
  }

  /** The stores of a cluster. */
  record Cluster(NodeConfig config, PluginRegistry plugins) implements SourceLocation {
    @Override
    public boolean isProtected() {
      return Security.of(config).authenticates()
          || PortRule.frontendPorts(config, plugins).stream().anyMatch(Port::restricts);
    }

    @Override
    public Source connect(Environment environment, boolean plain) {
      return new ClusterSource(config, plain, environment, plugins);
    }
  }

  /**
   * Reads the name of a source, and the files that it needs.
   *
   * @param standby the configuration of the standby
   * @throws ConfigException if the name is invalid, or the network could read the password and the data
   */
  static SourceLocation of(String name, NodeConfig standby, PluginRegistry plugins) {
    var options = StandbyOptions.of(standby);
    Matcher parts = ADDRESS.matcher(name);
    if (options.authorities() != null && !name.startsWith("https://")) {
      throw new ConfigException("standby.tls_ca applies only to a standby.source that begins with https://; add that, "
          + "or remove standby.tls_ca");
    }
    if (parts.matches()) {
      String address = parts.group("address");
      return endpoint(parts.group("tls") == null
          ? AdminLink.plain(address)
          : AdminLink.encrypted(address, "standby.tls_ca", options.authorities()), options.password(), standby);
    }
    NodeConfig source = readFile(name, plugins);
    if (!source.topology().embedded()) return new Cluster(source, plugins);
    return endpoint(AdminLink.of(source),
        options.password().isEmpty() ? AdminClient.password(source) : options.password(), standby);
  }

  private static Endpoint endpoint(AdminLink link, String password, NodeConfig standby) {
    if (password.isEmpty() || link.isEncrypted() || PortRule.isLoopback(link.address())
        || PortRule.isTrusted(standby)) {
      return new Endpoint(link, password);
    }
    throw new ConfigException("the password of " + link.address() + " and all its data would cross the network "
        + "unencrypted; set metrics.tls_cert and tls_key at the source, and standby.source = \"https://"
        + link.address() + "\" here. " + PortRule.OR_TRUST);
  }

  private static NodeConfig readFile(String name, PluginRegistry plugins) {
    if (!new File(name).isFile()) {
      throw new ConfigException("standby.source is \"" + StandbyOptions.ALL.getFirst().display(name) + "\", expected "
          + "HOST:PORT of an admin endpoint, such as https://10.0.0.1:9100, or the config file of a node or cluster");
    }
    TopologyReader reader = ServiceLoader.load(TopologyReader.class).findFirst().map(TopologyReader::ofOtherNodes)
        .orElseThrow(() -> new ConfigException("standby.source names a file, but no config reader was found; add the "
            + "artifact nokv:nokv.config to the module path or class path"));
    List<String> problems = reader.validate(Path.of(name), Map.of(), plugins);
    if (!problems.isEmpty()) throw new ConfigException("standby.source: " + String.join("; ", problems));
    return reader.read(Path.of(name), Map.of(), plugins);
  }
}
