package nokv.launcher;

import nokv.launcher.cli.NodeOptions;
import nokv.spi.internal.SecurityOptions;
import picocli.CommandLine.Option;

/** The flag {@code --trusted-network} of the commands that open ports. */
final class TrustedNetwork {
  private final NodeOptions node;

  TrustedNetwork(NodeOptions node) {
    this.node = node;
  }

  @Option(names = "--trusted-network",
      description = "Allows ports without a password, token or client certificate. Every client that reaches such a "
          + "port can read and write all data.")
  void set(boolean trusted) {
    if (trusted) node.imply(SecurityOptions.BLOCK + "." + SecurityOptions.TRUSTED_NETWORK, "true");
  }
}
