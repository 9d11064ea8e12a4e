package nokv.backup;

import java.util.List;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.Node;
import nokv.spi.Option.Type;
import nokv.spi.Option;
import nokv.spi.Options;

/** Offers the command {@code backup} on a running server or gateway. Preview. */
public final class BackupProvider implements ServiceProvider {
  /** For the service loader. */
  public BackupProvider() {}

  @Override
  public String name() {
    return "backup";
  }

  /** So that a gateway listens while it waits for its cluster. */
  @Override
  public Stage stage() {
    return Stage.STORE;
  }

  @Override
  public int priority() {
    return 1;
  }

  @Override
  public Service open(ServiceContext opened) {
    Node node = opened.host().node();
    var backup = new Command("backup",
        "Backs up all data to a directory on the machine of this process, from which restore can recreate them.", false,
        List.of(Option.of("to", Type.TEXT, "", "Target directory; must be empty or not exist."),
            Option.of("after", Type.TEXT, "",
                "Previous backup; only changes since then are backed up. Requires txn.keep_versions, or "
                    + "raft.keep_versions in a cluster.")),
        context -> backup(node, context.arguments()));
    return new Service() {
      @Override
      public List<Command> operatorCommands() {
        return List.of(backup);
      }

      @Override
      public void close() {}
    };
  }

  private static Map<String, Object> backup(Node node, Options arguments) {
    if (!arguments.has("to")) {
      throw new InvalidArgumentException("\"to\" is missing, expected the directory for the backup");
    }
    String to = arguments.text("to");
    String after = arguments.has("after") ? arguments.text("after") : null;
    return Backups.describe(Backups.write(node, to, after, bytes -> {}), to);
  }
}
