package nokv.bench;

import java.nio.file.Path;
import java.util.List;

/**
 * Engines by name. All have about the same memory: {@value #CACHE_BYTES} bytes of cache and three write buffers of
 * {@value #WRITE_BUFFER_BYTES} bytes.
 */
final class Engines {
  static final long CACHE_BYTES = 256L << 20;
  static final long WRITE_BUFFER_BYTES = 64L << 20;
  static final List<String> NAMES = List.of("nokv", "nokv-skiplist", "nokv-feed", "nokv-encrypted", "rocksdb",
      "blobdb", "lmdb", "mvstore");

  /** Engines that keep unsynced writes when the process is killed. {@link Row#REOPEN} requires this. */
  static final List<String> SURVIVING_PROCESS_KILL = List.of("nokv", "nokv-skiplist", "rocksdb", "blobdb");

  private Engines() {}

  /**
   * Opens an engine.
   *
   * @param sync true = a write returns only when it is durable
   */
  static Engine open(String name, Path directory, boolean sync) throws Exception {
    return switch (name) {
      case "nokv" -> new NoKvEngine(directory, sync, config -> config, false);
      case "nokv-feed" -> new NoKvEngine(directory, sync, config -> config, true);
      case "nokv-encrypted" -> new NoKvEngine(directory, sync, NoKvEngine::encrypted, false);
      case "nokv-skiplist" -> new NoKvEngine(directory, sync, NoKvEngine::withSkipList, false);
      case "rocksdb" -> new RocksEngine(directory, sync, false);
      case "blobdb" -> new RocksEngine(directory, sync, true);
      case "lmdb" -> new LmdbEngine(directory, sync);
      case "mvstore" -> new MvStoreEngine(directory, sync);
      default -> throw new IllegalArgumentException("no engine named " + name + "; available: " + NAMES);
    };
  }
}
