package nokv.admin.client;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.NodeConfig;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the files of a running node: the node makes a checkpoint, which this process reads, so that the node is not
 * burdened. Afterwards the node deletes the checkpoint, for which this process may lack the permission. If this process
 * is killed before, the node notices it.
 */
public final class CheckpointReader {
  private static final Logger LOG = LoggerFactory.getLogger(CheckpointReader.class);

  private static final int ATTEMPTS = 3;

  private CheckpointReader() {}

  /**
   * Runs an action on a checkpoint, and again on a new one if an operator deletes it meanwhile.
   *
   * @param node the running node
   * @param action receives the config with the directory of the checkpoint, which is deleted when it returns. An
   *     action can open all files that it needs and return them: however this process ends then, nothing is left
   */
  public static <T> T read(NodeConfig config, AdminClient node, Function<NodeConfig, T> action) {
    for (int attempt = 1;; attempt++) {
      String name = newName();
      String directory = node.checkpoint(name);
      try {
        T result = action.apply(config.withDirectory(directory));
        // Open files outlast a deletion. But a check would report the missing files as damage of the store.
        if (result instanceof AutoCloseable || !isDeleted(directory)) return result;
        throw new UnavailableException("the checkpoint " + directory + " was deleted while this command read it; "
            + "run the command again");
      } catch (NoKVException e) {
        // The node may have taken the checkpoint for that of a killed process, before this one had locked it.
        boolean taken = e instanceof LockedException || isDeleted(directory);
        if (taken && attempt < ATTEMPTS) continue;
        if (Files.isReadable(Path.of(directory))) throw e;
        throw new UnavailableException("this command reads the files of the running node, but its checkpoint "
            + directory + " cannot be read here; run the command on the node's machine, as the node's user or as root",
            e);
      } finally {
        delete(node, name, directory);
      }
    }
  }

  /** Returns true also while the node deletes the files. */
  private static boolean isDeleted(String directory) {
    Path path = Path.of(directory);
    try (var files = Files.list(path)) {
      return files.anyMatch(file -> UnfinishedMark.isMark(String.valueOf(file.getFileName())));
    } catch (IOException e) {
      // The parent is missing too if the node's file system keeps its files elsewhere.
      return !Files.exists(path) && path.getParent() instanceof Path parent && Files.exists(parent);
    }
  }

  /** Returns a new name for the checkpoint of a reader. Unlike a process id, it is unique across containers. */
  public static String newName() {
    return "read-" + ProcessHandle.current().pid() + "-"
        + HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
  }

  private static void delete(AdminClient node, String name, String directory) {
    try {
      node.deleteCheckpoint(name);
    } catch (NoKVException e) {
      LOG.info("the node did not delete the checkpoint {} at once, and will within three minutes: {}", directory,
          e.getMessage());
    }
  }
}
