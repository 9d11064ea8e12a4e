package nokv.standby;

import nokv.api.InvalidArgumentException;
import nokv.spi.Node;
import nokv.spi.NodeConfig;

/** Refuses an unencrypted standby of an encrypted source, unless {@code standby.plain_copy} is set. */
final class CopyEncryption {
  private CopyEncryption() {}

  /** Returns true if a node's data are encrypted. A process without a store can only go by its configuration. */
  static boolean encrypts(Node node) {
    NodeConfig config = node.config();
    boolean hasFiles = config.topology().embedded() || config.storeId() != null;
    return hasFiles ? node.vfs().unencrypted() != null : encrypts(config);
  }

  static boolean encrypts(NodeConfig cluster) {
    return cluster.plugins().vfs().equals("encrypted");
  }

  /** Returns true if an encrypted source must refuse this standby. */
  static boolean wouldExpose(Node standby) {
    return !StandbyOptions.of(standby.config()).plainCopy() && !encrypts(standby);
  }

  static InvalidArgumentException refusal() {
    return new InvalidArgumentException("the source is encrypted, but the standby is not. Set plugins.vfs = encrypted "
        + "and a key at the standby, or standby.plain_copy = true");
  }
}
