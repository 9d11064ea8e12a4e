package nokv.protocol.resp.replication.replica;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.replication.replica.KeySelection.Existing;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.wire.Glob;
import nokv.runtime.history.UnfinishedImports;
import nokv.spi.Command;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/** The operator command {@code import}, for a server that serves clients and for one that only imports. */
public record ImportJob(ReplicationContext context, PrimaryFollower follower) {
  private static final int TIMEOUT_MILLIS = 60_000;
  private static final String SNAPSHOT_FILE = "import-snapshot.tmp";

  /** Returns the command with the given implementation. */
  public static Command command(Command.Action action) {
    return new Command("import", "Imports the data of a Redis or Valkey: from its files, or from a running server.",
        false, List.of(
            Option.of("rdb", Type.TEXT, "",
                "RDB file, append-only file, or append-only directory with its manifest."),
            Option.of("from", Type.TEXT, "", "Running server: redis://host[:port][/db], or rediss:// for TLS. Without "
                + "user:password@ before the host, resp.masteruser and resp.masterauth are the login."),
            Option.of("follow", Type.BOOLEAN, "false",
                "With from: replaces all keys and then follows the server as its replica, like REPLICAOF."),
            Option.of("match", Type.TEXT, "", "Imports only keys that match this pattern, as for KEYS."),
            Option.of("db", Type.TEXT, "", "Imports only these databases: numbers, separated by commas."),
            Option.of("skip", Type.BOOLEAN, "false", "Keeps keys that exist already. Without this and replace, the "
                + "import stops at the first one."),
            Option.of("replace", Type.BOOLEAN, "false", "Replaces keys that exist already. Implies verify."),
            Option.of("verify", Type.BOOLEAN, "false", "Reads everything first, and imports nothing if a file is "
                + "damaged. Otherwise the keys before the damage are imported."),
            Option.of("accept", Type.BOOLEAN, "false",
                "With rdb or from: succeeds although data are left out that NoKV "
                    + "cannot store. Alone: imports nothing, and accepts what earlier imports or REPLICAOF have left out "
                    + "or not finished.")),
        action);
  }

  /**
   * Runs the command.
   *
   * @param arguments its options
   */
  public Map<String, Object> run(Options arguments, Command.Progress progress) {
    return run(arguments, progress, () -> {});
  }

  /**
   * Runs the command.
   *
   * @param imported runs before this call ends, also with a failure, if keys or commands were imported
   */
  public Map<String, Object> run(Options arguments, Command.Progress progress, Runnable imported) {
    boolean live = arguments.has("from");
    if (onlyAccepts(arguments)) return accept();
    if (live == arguments.has("rdb")) {
      throw new InvalidArgumentException("expected either --rdb with a file, or --from with the address of a server");
    }
    if (arguments.bool("follow")) return follow(arguments);
    follower.requireIndependent();
    if (live) return copy(arguments, progress, imported);
    List<Path> files = FileImport.files(path(arguments));
    long bytes = files.stream().mapToLong(ImportJob::size).sum();
    return load(files, Files::newInputStream, bytes, arguments, progress, imported);
  }

  /** Returns true for {@code --accept} without a source. */
  public static boolean onlyAccepts(Options arguments) {
    return arguments.bool("accept") && !arguments.has("from") && !arguments.has("rdb");
  }

  /** Returns the warning about imports that are neither complete nor accepted; null = there are none. */
  public @Nullable String unfinished() {
    return UnfinishedImports.warning(context.store().get(ColumnFamily.STANDBY, UnfinishedImports.key()));
  }

  private Map<String, Object> accept() {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    if (PartialImportRecord.deleteKey(context) instanceof String key) result.put("deleted_incomplete_key", key);
    ImportMark.update(context.store(), imports -> {
      result.put("accepted", List.copyOf(imports.keySet()));
      imports.clear();
    });
    return result;
  }

  /** Names what is imported, without a password. */
  private static String source(Options arguments) {
    return (arguments.has("rdb")
        ? path(arguments).toAbsolutePath().normalize().toString()
        : "the Redis at " + PrimaryAddress.parse(arguments.text("from"))) + part(arguments);
  }

  /** Names the selected part of the source; empty = all of it. */
  private static String part(Options arguments) {
    var source = new StringBuilder();
    for (String part : List.of("db", "match")) {
      if (arguments.has(part)) source.append(" --").append(part).append(' ').append(arguments.text(part));
    }
    if (arguments.has("from") && PrimaryAddress.database(arguments.text("from")) >= 0) {
      source.append(" --db ").append(PrimaryAddress.database(arguments.text("from")));
    }
    return source.toString();
  }

  private static Path path(Options arguments) {
    return Path.of(arguments.text("rdb"));
  }

  private Map<String, Object> follow(Options arguments) {
    if (!arguments.has("from")) throw new InvalidArgumentException("--follow needs --from");
    for (String other : List.of("match", "db")) {
      if (arguments.has(other)) throw new InvalidArgumentException("--follow copies everything; remove --" + other);
    }
    if (arguments.bool("accept")) {
      throw new InvalidArgumentException("--follow cannot accept omissions in advance; remove --accept, and run "
          + "`import --accept` if INFO replication reports some");
    }
    PrimaryAddress primary = PrimaryAddress.parse(arguments.text("from"));
    follower.follow(primary);
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("following", primary.toString());
    return result;
  }

  /** Copies a running server: receives a snapshot as its replica, and imports that. */
  private Map<String, Object> copy(Options arguments, Command.Progress progress, Runnable imported) {
    String from = arguments.text("from");
    PrimaryAddress address = follower.withLogin(PrimaryAddress.parse(from));
    int database = PrimaryAddress.database(from);
    if (database >= 0 && arguments.has("db")) {
      throw new InvalidArgumentException("the address selects database " + database + "; remove --db");
    }
    Path file = follower.directory().resolve(SNAPSHOT_FILE);
    SpillFiles files = follower.files();
    try {
      long size;
      try (var connection = follower.connect(address, TIMEOUT_MILLIS); var snapshot = files.create(file)) {
        var out = new BufferedOutputStream(Channels.newOutputStream(snapshot));
        connection.sync(0, "", 0, Modules.NONE);
        connection.receiveSnapshot(out, bytes -> progress.report(bytes, 0));
        out.flush();
        size = snapshot.size();
      }
      return load(List.of(file), path -> Channels.newInputStream(files.open(path)), size, arguments, progress,
          imported);
    } catch (IOException e) {
      throw new UnavailableException("cannot copy the Redis at " + address + ": " + e.getMessage(), e);
    } finally {
      files.deleteQuietly(file);
    }
  }

  private Map<String, Object> load(List<Path> files, FileImport.Opener opener, long total, Options arguments,
      Command.Progress progress, Runnable imported) {
    KeySelection selection = selection(arguments);
    LongConsumer read = bytes -> progress.report(bytes, total);
    long start = context.environment().clock().nanos();
    // what is replaced is gone, so its replacement must be whole
    if (arguments.bool("verify") || arguments.bool("replace")) {
      var trial = new FileImport(context, selection, true, read);
      trial.run(files, opener);
      if (isIncomplete(trial.report(), arguments)) throw nothingImported(trial.report());
    }
    var mark = new ImportMark(context.store(), context.environment().clock(), source(arguments));
    var run = new FileImport(context, selection, false, read.andThen(bytes -> mark.renew()));
    mark.set();
    try {
      if (FileImport.hasCommands(files, opener)) {
        follower.runWithExpiredKeys(last -> {
          run.showExpired(last);
          run.run(files, opener);
        });
      } else {
        run.run(files, opener);
      }
    } catch (RuntimeException e) {
      // After any other failure, a commit may have taken effect without being counted.
      boolean refused = e instanceof InvalidArgumentException || e instanceof CorruptException;
      if (refused && !hasWritten(run.report())) mark.cancel(e);
      throw e instanceof NoKVException failure ? withProgress(failure, run.report()) : e;
    } finally {
      if (hasWritten(run.report())) imported.run();
    }
    if (isIncomplete(run.report(), arguments)) throw incomplete(run.report(), mark);
    mark.clear(selection.existing() != Existing.REFUSE && part(arguments).isEmpty());
    return describe(run.report(), total, context.environment().clock().nanos() - start);
  }

  private static boolean isIncomplete(ImportReport report, Options arguments) {
    return !report.omissions().isEmpty() && !arguments.bool("accept");
  }

  private static NoKVException nothingImported(ImportReport report) {
    return new NoKVException("nothing was imported, because the source has data that NoKV cannot store: "
        + report.omissions() + ". To do without them, repeat the import with --accept");
  }

  /** Leaves the store marked if it has a part of the data, and returns the failure. */
  private static NoKVException incomplete(ImportReport report, ImportMark mark) {
    if (!hasWritten(report)) {
      NoKVException failure = nothingImported(report);
      mark.cancel(failure);
      return failure;
    }
    mark.leaveOut();
    return new NoKVException("the import has left out " + report.omissions() + ". " + report.keys() + " keys and "
        + report.commands() + " commands were imported. To do without the rest, run `import --accept`");
  }

  private static boolean hasWritten(ImportReport report) {
    return report.keys() + report.commands() > 0;
  }

  private static long size(Path file) {
    try {
      return Files.size(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static KeySelection selection(Options arguments) {
    boolean skip = arguments.bool("skip");
    boolean replace = arguments.bool("replace");
    if (skip && replace) throw new InvalidArgumentException("--skip and --replace exclude each other; remove one");
    Set<Integer> databases = new HashSet<>();
    int selected = arguments.has("from") ? PrimaryAddress.database(arguments.text("from")) : -1;
    if (selected >= 0) databases.add(selected);
    for (String number : arguments.has("db") ? arguments.text("db").split(",") : new String[0]) {
      if (!number.trim().matches("\\d{1,9}")) {
        throw new InvalidArgumentException("--db is \"" + arguments.text("db") + "\", expected numbers such as 0,3");
      }
      databases.add(Integer.valueOf(number.trim()));
    }
    Glob match = arguments.has("match") ? new Glob(arguments.text("match").getBytes(StandardCharsets.UTF_8)) : null;
    return new KeySelection(match, databases, skip ? Existing.SKIP : replace ? Existing.REPLACE : Existing.REFUSE);
  }

  /** Adds to a failure what was imported before it. */
  private static NoKVException withProgress(NoKVException failure, ImportReport report) {
    String message = failure.getMessage() + "; before it, " + report.keys() + " keys and " + report.commands()
        + " commands were imported";
    return failure instanceof InvalidArgumentException
        ? new InvalidArgumentException(message, failure)
        : new NoKVException(message, failure);
  }

  private static Map<String, Object> describe(ImportReport report, long bytes, long nanos) {
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("keys", report.keys());
    result.put("commands", report.commands());
    result.put("bytes", bytes);
    result.put("seconds", Math.round(nanos / 1e8) / 10.0);
    result.put("left_out", report.leftOut());
    return result;
  }
}
