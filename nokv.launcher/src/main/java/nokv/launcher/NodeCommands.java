package nokv.launcher;

import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.spi.Backup;
import nokv.spi.Command;
import nokv.spi.Node;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;

/** The launcher's commands that the admin endpoint of a running process offers. */
final class NodeCommands {
  private NodeCommands() {}

  static List<Command> of(Node node) {
    var checkpoint = new Command("checkpoint",
        "Makes a checkpoint: a copy by hard links in checkpoints/NAME of the node's directory.", false,
        List.of(Option.of("name", Type.TEXT, "", "Name of the checkpoint; the current time by default.")),
        context -> checkpoint(node, context.arguments()));
    var backup = new Command("backup",
        "Backs up all data to a directory on the machine of this process, from which restore can recreate them.", false,
        List.of(Option.of("to", Type.TEXT, "", "Target directory; must be empty or not exist."),
            Option.of("after", Type.TEXT, "",
                "Previous backup; only changes since then are backed up. Requires txn.keep_versions, or "
                    + "raft.keep_versions in a cluster.")),
        context -> backup(node, context.arguments()));
    if (node.config().topology().embedded()) return List.of(checkpoint, backup);
    // A store has only a part of the data; a gateway reads all of them.
    return List.of(node.config().storeId() == null ? backup : checkpoint);
  }

  /** Returns the default name of a checkpoint. */
  static String currentTime() {
    return DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss", Locale.ROOT)
        .format(LocalDateTime.now(ZoneId.systemDefault()));
  }

  private static Map<String, Object> checkpoint(Node node, Options arguments) {
    return Map.of("directory",
        CheckpointCommand.make(node, arguments.has("name") ? arguments.text("name") : currentTime()));
  }

  private static Map<String, Object> backup(Node node, Options arguments) {
    if (!arguments.has("to")) {
      throw new InvalidArgumentException("\"to\" is missing, expected the directory for the backup");
    }
    String to = arguments.text("to");
    long from = BackupOrigin.nextVersion(node, arguments.has("after") ? arguments.text("after") : null);
    node.store().backup(Path.of(to), from, bytes -> {});
    return new LinkedHashMap<>(BackupCommand.describe(Backup.read(node.vfs(), to), to));
  }
}
