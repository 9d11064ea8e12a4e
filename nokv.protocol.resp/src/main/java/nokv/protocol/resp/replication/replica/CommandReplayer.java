package nokv.protocol.resp.replication.replica;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/**
 * Replays the commands that another server has written to an append-only file or to its replicas. Drops the replies,
 * but reports errors and writes without effect, because the other server sends only commands that have changed its
 * data. Not thread-safe.
 */
final class CommandReplayer {
  private static final int ARGUMENT_BYTES = 24;
  private static final int MAX_REPLY_BYTES = 1 << 30;
  private static final int MAX_RETAINED_REPLY_BYTES = 1 << 20;
  /** Commands whose effect does not depend on the selected database. */
  private static final Set<String> GLOBAL = Set.of("flushall", "swapdb", "function", "script");

  private record Change(long bytes, byte @Nullable [] reads, Consumer<Keyspace> action) {}

  private final ChangeApplier applier;
  private final ReplicationContext context;
  private final KeySelection selection;
  private final ImportReport report;
  private final PrimaryClient client = new PrimaryClient();
  private ByteBuf replies = Unpooled.buffer(256);
  private int database;
  /** Keys that are deleted before a command uses them; null = the stream has a DEL for each. */
  private @Nullable ExpiredKeys expiredKeys;
  /** The changes since MULTI, which take effect with EXEC; null = no transaction. */
  private @Nullable List<Change> transaction;

  CommandReplayer(ReplicationContext context, ChangeApplier applier, KeySelection selection, ImportReport report) {
    this.context = context;
    this.applier = applier;
    this.selection = selection;
    this.report = report;
  }

  Modules modules() {
    return context.server().modules();
  }

  /** Names the Redis that has executed the next commands. The earlier ones must have been committed or dropped. */
  void setSourceVersion(String redis) {
    client.setSourceVersion(redis);
  }

  /** Like {@link #setSourceVersion}, for the parameters of its modules; null = they are unknown. */
  void setSourceSettings(@Nullable Map<String, Double> settings) {
    client.sourceSettings = settings;
    client.usedSourceSettings = false;
  }

  @Nullable
  Map<String, Double> sourceSettings() {
    return client.sourceSettings;
  }

  /** Returns true if a command has read one of these parameters since they were set. */
  boolean hasUsedSourceSettings() {
    return client.usedSourceSettings;
  }

  int database() {
    return database;
  }

  void select(int index) {
    database = index;
  }

  /** Sets the keys that are deleted before the next commands use them; null = the stream has a DEL for each. */
  void setExpiredKeys(@Nullable ExpiredKeys expired) {
    expiredKeys = expired;
  }

  /** Returns true between MULTI and EXEC. If the stream ends there, the commands since MULTI have no effect. */
  boolean isInTransaction() {
    return transaction != null;
  }

  /** Drops the commands since MULTI. */
  void discardTransaction() {
    transaction = null;
  }

  /**
   * Returns true if the next command should have its own commit, together with those since MULTI if it is EXEC. The
   * store may divide a larger commit, and its parts would have no positions.
   */
  boolean isLarge(byte[][] args) {
    long bytes = size(args);
    if (transaction != null && ByteString.isWord(args[0], "EXEC")) for (Change each : transaction) bytes += each.bytes;
    return bytes >= ChangeApplier.FULL_BYTES;
  }

  /** Adds the next command of the stream to the changes. */
  void replay(byte[][] args) {
    String name = new String(args[0], StandardCharsets.UTF_8).toLowerCase(Locale.ROOT);
    switch (name) {
      case "select" -> database = args.length > 1 && RedisNumbers.isLong(args[1])
          ? (int) RedisNumbers.parseLong(args[1], 0, args[1].length)
          : 0;
      case "multi" -> transaction = new ArrayList<>();
      case "exec" -> {
        if (transaction != null) {
          for (Change change : transaction) applier.add(change.bytes, change.reads, change.action);
        }
        transaction = null;
      }
      case "ping", "replconf", "config" -> {
        // for the connection only; NoKV sends CONFIG to make a Redis stop where this class reports a loss
      }
      case "expiremember", "expirememberat", "pexpirememberat" ->
        execute(name, KeyDbCommands.toFieldExpiry(name, args));
      case "bitconvert", "bless" -> {
        // change the encoding of bitmaps and eviction, not the data
      }
      case "keydb.mvccrestore" -> execute(name, KeyDbCommands.toRestore(args));
      default -> execute(name, args);
    }
  }

  private void execute(String name, byte[][] args) {
    if (!selection.databases().isEmpty() && !includesDatabases(name, args)) return;
    Consumer<Keyspace> change = change(GLOBAL.contains(name) ? 0 : database, args);
    if (change == null) return;
    RedisCommand command = context.server().table().get().require(args);
    if (!includes(command, args)) return;
    if (expiredKeys != null) change = expiredKeys.execution(change, database, command.keys(args), args);
    int[] positions = command.access().apply(args) == Access.BLIND ? new int[0] : command.keys(args);
    byte[] key = positions.length == 0 ? null : RedisKey.metadata(args[positions[0]], database);
    if (transaction != null) transaction.add(new Change(size(args), key, change));
    else if (command.access().apply(args) == Access.SWEEP) applier.commitAlone(change);
    else applier.add(size(args), key, change);
  }

  private boolean includesDatabases(String name, byte[][] args) {
    var used = new ArrayList<Long>();
    if (!GLOBAL.contains(name)) used.add((long) database);
    for (int i = 1; i < args.length; i++) {
      boolean names = name.equals("swapdb") || name.equals("move") && i == 2
          || name.equals("copy") && i > 3 && ByteString.isWord(args[i - 1], "DB");
      if (names && RedisNumbers.isLong(args[i])) used.add(RedisNumbers.parseInteger(args[i]));
    }
    return includesAll(used.stream().filter(selection::includes).count(), used.size());
  }

  private boolean includes(RedisCommand command, byte[][] args) {
    int[] positions = command.keys(args);
    int included = 0;
    for (int position : positions) if (selection.includes(database, args[position])) included++;
    return includesAll(included, positions.length);
  }

  private boolean includesAll(long included, int used) {
    if (included > 0 && included < used) report.leaveOut("commands on selected and other keys");
    return included == used;
  }

  private static long size(byte[][] args) {
    long bytes = 0;
    for (byte[] argument : args) bytes += ARGUMENT_BYTES + argument.length;
    return bytes;
  }

  /** Returns the change that executes a command, or null if it is left out. */
  @Nullable
  Consumer<Keyspace> change(int database, byte[]... args) {
    if (database < 0 || database >= ServerSettings.DATABASES) {
      report.recordLoss("a command on database " + database);
      report.leaveOut("commands on databases above " + (ServerSettings.DATABASES - 1));
      return null;
    }
    RedisCommand command;
    try {
      command = context.server().table().get().require(args);
    } catch (RedisError e) {
      report.recordLoss(shown(args) + ", which is not supported");
      report.leaveOut("commands " + shown(args) + ", which are not supported");
      return null;
    }
    var request = new Request(command, args, Access.ALONE, database, false, null, null);
    return keys -> run(keys, request);
  }

  private static String shown(byte[][] args) {
    return new String(args[0], 0, Math.min(args[0].length, 32), StandardCharsets.UTF_8).toUpperCase(Locale.ROOT);
  }

  private void run(Keyspace keys, Request request) {
    if (replies.capacity() > MAX_RETAINED_REPLY_BYTES) replies = Unpooled.buffer(256);
    var reply = new ReplyWriter(replies.clear(), MAX_REPLY_BYTES);
    long effects = keys.effects();
    context.server().runner().execute(new ServerCall(context.commands(), keys).setClient(client).begin(request, reply));
    boolean changed = keys.effects() != effects;
    keys.changes.afterCommit(report::countCommand);
    if (replies.isReadable() && replies.getByte(0) == '-') {
      lose(keys, request, "failed: " + replies.toString(1, replies.readableBytes() - 3, StandardCharsets.UTF_8));
    } else
      if (!changed
          && DeclinedWrites.isOne(Objects.requireNonNull(request.command()), request.args(), replies, keys)) {
            lose(keys, request, "had no effect");
          }
  }

  private void lose(Keyspace keys, Request request, String outcome) {
    String loss = shown(request.args()) + ", which " + outcome;
    report.recordLoss(loss);
    keys.changes.afterCommit(() -> report.leaveOut("commands " + loss));
  }
}
