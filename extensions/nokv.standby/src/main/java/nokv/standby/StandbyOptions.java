package nokv.standby;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/**
 * Options of the {@code standby} block: the store of which a node or cluster is a copy.
 *
 * @param source an address or a file; empty = none
 * @param password of the source's admin endpoint; empty = none
 * @param authorities trusted for a source with TLS; null = the public ones
 * @param plainCopy true if the standby may keep the data of an encrypted source unencrypted
 */
public record StandbyOptions(String source, String password, @Nullable Path authorities, boolean plainCopy) {
  static final String BLOCK = "standby";
  static final List<Option> ALL = List.of(
      Option.of("source", Type.TEXT, "",
          "Makes this node or cluster a read-only [standby](../guide/standby.md) of another store: the admin "
              + "endpoint of a node or gateway, as `https://HOST:PORT` or on loopback as `HOST:PORT`, or the config "
              + "file of a node or cluster. Unset = follows none."),
      Option.of("password", Type.TEXT, "",
          "Password of the source's admin endpoint. Unset = that in its config file, or none. With a password, the "
              + "standby's own clients need one too.")
          .asSecret(),
      Option.of("tls_ca", Type.TEXT, "",
          "PEM file with the authorities of a source at `https://HOST:PORT`, or with its own certificate. Unset = the "
              + "public authorities."),
      Option.of("plain_copy", Type.BOOLEAN, "false",
          "Whether a standby without encryption may follow an encrypted source."));

  public static StandbyOptions of(NodeConfig config) {
    var options = Options.parse(config.source() + ": " + BLOCK, ALL, config.blocks().getOrDefault(BLOCK, Map.of()));
    return new StandbyOptions(options.has("source") ? options.text("source") : "",
        options.has("password") ? options.text("password") : "",
        options.has("tls_ca") ? Path.of(HomeDirectory.expand(options.text("tls_ca"))) : null,
        options.bool("plain_copy"));
  }

  /** Returns the source, without the password. */
  @Override
  public String toString() {
    return source;
  }
}
