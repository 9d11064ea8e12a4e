package nokv.standby;

import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.runtime.health.ClusterEncryption;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.NodeConfig;

/** Refuses an unencrypted standby of an encrypted source, unless {@code standby.plain_copy} is set. */
final class CopyEncryption {
  private CopyEncryption() {}

  /** Returns true if a node's data are encrypted. A process without a store asks its cluster, and so blocks. */
  static boolean encrypts(Node node) {
    NodeConfig config = node.config();
    if (config.topology().embedded() || config.storeId() != null) return node.vfs().unencrypted() != null;
    KvStore client = node.store().unwrap(StandbyStore.class).map(StandbyStore::unguarded).orElse(node.store());
    return client.unwrap(ClusterEncryption.class).filter(ClusterEncryption::isEncrypted).isPresent();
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
