package nokv.conformance;

import java.util.Arrays;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import nokv.testkit.StoredFiles;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.opentest4j.TestAbortedException;

/**
 * Common part of the contracts of parts that keep files.
 *
 * @param <P> the kind of provider
 */
public abstract class OnDiskContract<P extends Provider> extends ProviderContract<P> {
  /** The node's data directory. */
  static final String DIRECTORY = "node";

  private Vfs disk;

  /**
   * Creates the file system for the part under test. Override it together with {@link #afterPowerLoss}.
   *
   * @return an empty file system; by default {@code mem}, for which {@code nokv.vfs} must be on the class path
   */
  protected Vfs newDisk() {
    var plugins = PluginRegistry.installed();
    var provider = plugins.get(VfsProvider.class, "mem");
    return provider.open(environment(), Options.parse("mem", provider.options(), Map.of()), plugins);
  }

  /**
   * Returns the file system as the next boot finds it after a power loss. With {@code nokv.vfs.MemVfs}:
   * {@code MemVfs.strict(1)} is the disk and {@code ((MemVfs) disk).afterPowerLoss(0)} the result.
   *
   * @param disk the result of {@link #newDisk}, in use
   * @return a copy without unsynced changes; null, the default, skips the tests that need it
   */
  protected @Nullable Vfs afterPowerLoss(Vfs disk) {
    return null;
  }

  @BeforeEach
  final void createDirectory() {
    disk = newDisk();
    disk.createDirectories(DIRECTORY);
    disk.syncDirectory(".");
  }

  final Vfs disk() {
    return disk;
  }

  /** Goes on with the disk that a power loss leaves. */
  final void losePower() {
    Vfs left = afterPowerLoss(disk);
    if (left == null)
      throw new TestAbortedException("override newDisk and afterPowerLoss to test what a power loss leaves");
    disk = left;
  }

  static byte[] bytes(int length, long seed) {
    var bytes = new byte[length];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  /** Returns a hash of the content of each file below the data directory. */
  final Map<String, Integer> files() {
    var files = new TreeMap<String, Integer>();
    for (String path : StoredFiles.list(disk, DIRECTORY))
      files.put(path, Arrays.hashCode(StoredFiles.read(disk, path)));
    return files;
  }
}
