package nokv.config;

import java.util.List;
import java.util.Map;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;

/**
 * Options of the {@code standby} block: the store of which a node or cluster is a copy.
 *
 * @param source an address or a file; empty = none
 * @param password of the source's admin endpoint; empty = none
 */
public record StandbyOptions(String source, String password) {
  public static final String BLOCK = "standby";
  public static final List<Option> ALL = List.of(
      Option.of("source", Type.TEXT, "",
          "Makes this node or cluster a read-only [standby](../guide/standby.md) of another store: HOST:PORT of the "
              + "admin endpoint of a node or gateway, or the config file of a node or cluster. Unset = follows none."),
      Option.of("password", Type.TEXT, "",
          "Password of the source's admin endpoint. Unset = that in its config file, or none.").asSecret());

  public static StandbyOptions of(NodeConfig config) {
    var options = Options.parse(config.source() + ": " + BLOCK, ALL, config.blocks().getOrDefault(BLOCK, Map.of()));
    return new StandbyOptions(options.has("source") ? options.text("source") : "",
        options.has("password") ? options.text("password") : "");
  }

  /** Returns the source, without the password. */
  @Override
  public String toString() {
    return source;
  }
}
