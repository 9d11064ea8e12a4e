package nokv.simulation;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import nokv.api.KvStore;
import nokv.api.SnapshotTooOldException;
import nokv.runtime.Node;
import nokv.runtime.backup.BackupChain;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import nokv.spi.VfsFiles;

/** A chain of a full backup and incremental ones, on the disk of the process that takes them. */
final class Backups {
  private static final int LONGEST_CHAIN = 4;

  private final World world;
  private final Settings settings;
  private List<String> chain = List.of();
  /** The first version that the chain lacks. */
  private long end;

  Backups(World world, Settings settings) {
    this.world = world;
    this.settings = settings;
  }

  boolean isEmpty() {
    return chain.isEmpty();
  }

  /** Returns the version whose state the chain has. */
  long version() {
    return end - 1;
  }

  /** Extends the chain, or begins a new one. After a failure, the chain is as before. Blocks. */
  void take(KvStore store) {
    if (!chain.isEmpty() && chain.size() < LONGEST_CHAIN) {
      try {
        take(store, chain, end);
        return;
      } catch (SnapshotTooOldException e) {
        world.detail("backup", "begins a new chain: " + e.getMessage());
      }
    }
    take(store, List.of(), 0);
  }

  private void take(KvStore store, List<String> earlier, long from) {
    var longer = new ArrayList<>(earlier);
    longer.add(newDirectory("backup"));
    end = store.backup(Path.of(longer.getLast()), from, _ -> {});
    chain = longer;
    world.detail("backup", chain + " has version " + version());
  }

  private String newDirectory(String prefix) {
    return prefix + "-" + Long.toHexString(world.random.nextLong());
  }

  /** Restores the chain as a single node in the calling process, and checks that. Blocks. */
  void restore(SimulatedDisk disk, Consumer<KvStore> check) {
    SimulatedProcess process = SimulatedProcess.current();
    String directory = newDirectory("restored");
    try (Node target = Machine.assemble(settings.nodeConfig(directory), process, disk)) {
      BackupChain.read(target.vfs(), chain).restore(target, 0, _ -> {});
    }
    try (Node restored = Machine.assemble(settings.nodeConfig(directory), process, disk)) {
      check.accept(restored.store());
    }
    VfsFiles.deleteTree(disk.mount(), directory);
  }
}
