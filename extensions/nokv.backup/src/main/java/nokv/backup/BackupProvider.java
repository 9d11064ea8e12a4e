package nokv.backup;

import java.util.List;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.runtime.Node;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;

/** Offers the command {@code backup} on a running server or gateway, and the age of its last backup. Preview. */
public final class BackupProvider implements ServiceProvider {
  static final String STAGING = "staging_directory";

  /** For the service loader. */
  public BackupProvider() {}

  @Override
  public String name() {
    return "backup";
  }

  @Override
  public String block() {
    return "backup_upload";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of(STAGING, Type.TEXT, "",
        "Where a backup for a [bucket](../guide/buckets.md) is kept until it is uploaded. It needs room for "
            + "a full one. Unset = a private directory in `/var/tmp`."));
  }

  /** Loads the storages, so that the registry knows their options. */
  @Override
  public Provider withPlugins(PluginRegistry plugins) {
    plugins.all(BackupStorageProvider.class);
    return this;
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
        "Backs up all data to a bucket, or a directory on the machine of this process, from which restore can "
            + "recreate them.",
        false,
        List.of(Option.of("to", Type.TEXT, "", "Target directory or s3://BUCKET/PREFIX; must be empty or not exist."),
            Option.of("after", Type.TEXT, "",
                "Previous backup; only changes since then are backed up. Requires txn.keep_versions.")),
        context -> backup(node, context.arguments()));
    // For the command backup, which copies a checkpoint in a process of its own.
    var taken = new AdminRoute("POST", "/backup/taken", AdminRoute.Access.OPERATOR, request -> taken(node, request));
    var age = new BackupAge(node);
    return new Service() {
      @Override
      public List<AdminRoute> routes() {
        return List.of(taken);
      }

      @Override
      public List<Command> operatorCommands() {
        return List.of(backup);
      }

      @Override
      public void close() {
        age.close();
      }
    };
  }

  private static AdminResponse taken(Node node, AdminRequest request) {
    request.requireKnown(List.of("millis"), List.of());
    String millis = request.parameters().getOrDefault("millis", "");
    if (!millis.matches("\\d{1,18}")) {
      throw new InvalidArgumentException("\"millis\" is missing or invalid, expected the time of the backup");
    }
    BackupAge.record(node, Long.parseLong(millis));
    return AdminResponse.json(200, Map.of("ok", true));
  }

  private static Map<String, Object> backup(Node node, Options arguments) {
    if (!arguments.has("to")) {
      throw new InvalidArgumentException("\"to\" is missing, expected the directory for the backup");
    }
    String to = arguments.text("to");
    String after = arguments.has("after") ? arguments.text("after") : null;
    try (var writer = new BackupWriter(node, BackupSource.of(node), Steps.SILENT, null)) {
      return writer.write(to, after);
    }
  }
}
