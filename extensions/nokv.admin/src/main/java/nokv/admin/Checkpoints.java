package nokv.admin;

import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.api.InvalidArgumentException;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.fence.UnfinishedMark.Operation;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.VfsException;
import nokv.spi.VfsFiles;
import nokv.spi.txn.Stages;

/** The named checkpoints in a node's directory. */
public final class Checkpoints {
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,99}");

  private Checkpoints() {}

  /** Returns the command that makes a checkpoint of a running node. */
  static Command command(Node node) {
    return new Command("checkpoint",
        "Makes a checkpoint: a copy by hard links in checkpoints/NAME of the node's directory.", false,
        List.of(Option.of("name", Option.Type.TEXT, "", "Name of the checkpoint; the current time by default.")),
        context -> Map.of("directory",
            make(node, context.arguments().has("name") ? context.arguments().text("name") : defaultName())));
  }

  /** Returns the current time as a name. */
  public static String defaultName() {
    return DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss", Locale.ROOT)
        .format(LocalDateTime.now(ZoneId.systemDefault()));
  }

  /**
   * Makes a checkpoint in {@code checkpoints/NAME} of the node's directory. Returns its absolute path, because the
   * command that reads it may run in another folder.
   */
  public static String make(Node node, String name) {
    String directory = directory(node.config().directory(), name);
    Stages.await(node.engine().checkpoint(directory));
    return Path.of(directory).toAbsolutePath().normalize().toString();
  }

  /** Returns the sorted names of the node's checkpoints. */
  static List<String> names(Node node) {
    String parent = node.config().directory() + "/checkpoints";
    if (!node.vfs().exists(parent)) return List.of();
    return node.vfs().list(parent).stream().filter(NAME.asMatchPredicate()).filter(name -> !isFile(parent + "/" + name))
        .toList();
  }

  private static boolean isFile(String path) {
    return Files.isRegularFile(Path.of(path), LinkOption.NOFOLLOW_LINKS);
  }

  /** Returns true if a checkpoint is being made or deleted, or if that was interrupted. */
  static boolean isUnfinished(Node node, String name) {
    try {
      List<String> files = node.vfs().list(directory(node.config().directory(), name));
      return files.isEmpty() || files.stream().anyMatch(UnfinishedMark::isMark);
    } catch (VfsException e) {
      return true; // It may be deleted meanwhile.
    }
  }

  /** Deletes a checkpoint of the node. Returns false if there is none of this name. */
  static boolean delete(Node node, String name) {
    String directory = directory(node.config().directory(), name);
    if (Files.isSymbolicLink(Path.of(directory))) {
      node.vfs().delete(directory); // Its target is not the node's.
      return true;
    }
    if (!node.vfs().exists(directory) || isFile(directory)) return false;
    try {
      if (!isUnfinished(node, name)) new UnfinishedMark(node.vfs(), directory, Operation.CHECKPOINT).set();
    } catch (VfsException e) {
      // Deleting a checkpoint is a remedy for a full disk.
      if (e.kind() != VfsException.Cause.NO_SPACE) throw e;
    }
    VfsFiles.deleteTree(node.vfs(), directory);
    return true;
  }

  /** Returns the directory of a checkpoint, or fails if the name is invalid. */
  public static String directory(String workdir, String name) {
    if (!NAME.matcher(name).matches()) {
      throw new InvalidArgumentException("invalid checkpoint name \"" + name
          + "\"; use up to 100 letters, digits, dots, dashes and underscores, and begin with a letter or digit");
    }
    return workdir + "/checkpoints/" + name;
  }
}
