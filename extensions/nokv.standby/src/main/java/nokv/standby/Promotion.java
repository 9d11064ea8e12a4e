package nokv.standby;

import java.util.List;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.UnavailableException;
import nokv.runtime.Node;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.VfsFiles;

/** The command {@code standby promote}. */
final class Promotion {
  static final String AS_IS = "as-is";
  private static final String IF_CURRENT = "if-current";

  private Promotion() {}

  /** Returns the command for a standby that runs in this process. */
  static Command ofRunning(Standby standby) {
    return command(context -> promote(standby, context.arguments()));
  }

  /** Returns the command for the directory of a stopped standby, or for a cluster. */
  static Command ofStore() {
    return command(context -> {
      try (var node = Node.assemble(context.node(), context.environment(), context.plugins())) {
        requireStandby(node);
        String source = context.arguments().bool(AS_IS) ? "" : StandbyOptions.of(context.node()).source();
        try (Standby standby = Standby.open(node, source, SourceWatch.Ports.UNKNOWN)) {
          if (standby == null) throw noStandby(node);
          return promote(standby, context.arguments());
        }
      }
    });
  }

  private static Command command(Command.Action action) {
    return new Command("standby promote",
        "Makes a standby a store of its own, which takes writes and never follows again. First gets the last changes, "
            + "and fails if the source does not deliver them.",
        false,
        List.of(Option.of(AS_IS, Option.Type.BOOLEAN, "false",
            "Gets no further changes from the source, and accepts their loss."),
            Option.of(IF_CURRENT, Option.Type.BOOLEAN, "false",
                "If the source does not deliver its last changes, describes the standby's state instead of failing.")),
        action);
  }

  private static Map<String, Object> promote(Standby standby, Options arguments) {
    return standby.promote(arguments.bool(AS_IS), arguments.bool(IF_CURRENT));
  }

  private static void requireStandby(Node node) {
    String directory = node.config().directory();
    // Opening the store would create one.
    if (node.config().topology().embedded()
        && (!node.vfs().exists(directory) || VfsFiles.listContent(node.vfs(), directory).isEmpty())) {
      throw noStandby(node);
    }
    StandbyStore store = node.store().unwrap(StandbyStore.class).orElse(null);
    if (store == null) {
      // A client opens without a StandbyStore if its cluster does not answer.
      boolean missed = !node.config().topology().embedded()
          && StandbyRecord.unpromoted(node.store().get(ColumnFamily.STANDBY, StandbyRecord.key())) != null;
      if (!missed) throw noStandby(node);
      throw new UnavailableException(Standby.describe(node) + " has answered too late; run the command again");
    }
    if (store.refresh() == 0) {
      throw new InvalidArgumentException(Standby.describe(node) + " has not begun its first copy, so it is not "
          + "promoted; start a gateway, and let it run until /health says ok");
    }
    if (store.record().phase() == StandbyRecord.Phase.PROMOTED) throw noStandby(node);
  }

  private static InvalidArgumentException noStandby(Node node) {
    return new InvalidArgumentException(Standby.describe(node) + " is no standby, or was promoted already; name the "
        + "standby with --workdir DIR, -Dmetrics.listen_addr=HOST:PORT or, for a cluster, --config FILE");
  }
}
