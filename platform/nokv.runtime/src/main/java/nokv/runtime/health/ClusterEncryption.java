package nokv.runtime.health;

/** What {@link nokv.api.KvStore#unwrap} of a cluster's client says about the stores' files. Thread-safe. */
public interface ClusterEncryption {
  /** Asks a store if it encrypts its data. Blocks. */
  boolean isEncrypted();
}
