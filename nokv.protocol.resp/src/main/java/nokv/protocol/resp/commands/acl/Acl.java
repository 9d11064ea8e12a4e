package nokv.protocol.resp.commands.acl;

import static nokv.protocol.resp.commands.acl.UserDefinitions.key;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.wire.RedisError;
import nokv.runtime.access.PortRule;
import nokv.runtime.access.Security;
import nokv.runtime.standby.StandbyStore;
import nokv.spi.EventLog;
import nokv.spi.NodeConfig;
import nokv.spi.PeriodicTask;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/*
 * How users are stored
 *
 * Users defined in the node's file (resp.users, resp.requirepass) have the rights given there and cannot be changed by
 * commands. All other users are records in the store, see docs/reference/formats/redis.md, so they survive a restart
 * and are shared by all gateways of a cluster. ACL SETUSER and the other commands change the record in their own
 * transaction; after the commit, `reload` reads all records again and updates this cache. Every change also writes a
 * new generation. Other gateways receive a message about the change (`onChange`) and read the records too. While that
 * may fail, they poll the generation every POLL_MILLIS, and otherwise less often: a restore sends no message.
 *
 * Every command is checked when it arrives (`CommandPreprocessor`), those of a transaction again at EXEC, and
 * those of a script when they are called, always by `check` here. What lasts, such as a blocked command or a
 * subscription, is checked again after each reload (`onRightsChanged`).
 *
 * Until the users have been read, commands fail with LOADING: an unavailable store must not let unauthenticated clients
 * in.
 *
 * A client that connects while the default user needs no password is logged in implicitly. As in Redis, it stays so
 * when a command sets a password. A password that arrives otherwise comes with data that it protects: at the start,
 * from the source of a standby, from a restore. It begins a new epoch, which ends the implicit logins of those before.
 */
public final class Acl {
  private static final Logger LOG = LoggerFactory.getLogger(Acl.class);
  private static final byte[] GENERATION = {2};
  private static final long POLL_MILLIS = 200;
  private static final int POLLS_PER_ROUTINE_READ = 10;
  private static final long MAX_USER_BYTES = HeapGuard.share(8);
  /** Memory of a user and of each rule, besides their text. */
  private static final int USER_BYTES = 600;
  private static final int RULE_BYTES = 100;
  /** Values of {@link Principal#loginEpoch}. */
  private static final long NO_LOGIN = -1;
  private static final long EXPLICIT_LOGIN = Long.MAX_VALUE;

  private final CommandTable commands;
  private final CommandContext commandContext;
  private final KvStore store;
  private final Runnable onRightsChanged;
  /** True if other frontends write to the store. */
  private final boolean sharedStore;
  /** True if a login or a restricted default user would break the {@link PortRule}. */
  private final boolean storesAreOpen;
  private final BooleanSupplier pollsNeeded;
  private final Supplier<CompletionStage<?>> onChange;
  private final Map<String, AclRights> configuredRights;
  private final Map<String, AclUser> users = new ConcurrentSkipListMap<>();
  private final AclUser defaultUser;
  private final AclLog log = new AclLog();
  /** Completes when the users have been read. */
  private final CompletableFuture<Void> loaded = new CompletableFuture<>();
  /** Must succeed before the first read of the users, and so before any command. */
  private volatile Runnable beforeCommands = () -> {};
  private volatile long generation;
  /** True if the users may have changed since they were read. */
  private volatile boolean outdated;
  /** True if a standby or restore has brought data whose users could not be read yet. */
  private volatile boolean behindData;
  private final AtomicLong epoch = new AtomicLong();
  private final PeriodicTask polls;
  private long pollCount;

  /**
   * Creates the access control of a frontend; {@link #start} reads the users.
   *
   * @param pollsNeeded returns true while changes by other frontends may not be reported to {@link #refresh}
   * @param onChange called after a command here has changed users; its reply waits for the result
   * @param changed called when rights may have changed
   */
  public Acl(CommandTable commands, CommandContext common, KvStore store, RespOptions options, NodeConfig config,
      BooleanSupplier pollsNeeded, Supplier<CompletionStage<?>> onChange, Runnable changed) {
    this.pollsNeeded = pollsNeeded;
    this.onChange = onChange;
    this.commands = commands;
    this.commandContext = common;
    this.store = store;
    this.sharedStore = !config.topology().embedded();
    this.storesAreOpen = sharedStore && !PortRule.isTrusted(config) && !Security.of(config).authenticates();
    this.onRightsChanged = changed;
    this.configuredRights = UserDefinitions.configured(commands, options.users(), options.password());
    this.defaultUser = new AclUser(AclUser.DEFAULT,
        configuredRights.getOrDefault(AclUser.DEFAULT, AclRights.ofDefaultUser(commands)));
    users.put(AclUser.DEFAULT, defaultUser);
    this.polls = PeriodicTask.onDemand(common.environment(), "users", Duration.ofMillis(POLL_MILLIS), this::poll);
  }

  // Loading

  /** Reads the users, and starts polling for changes if other gateways can make them. */
  public void start(Runnable beforeCommands) {
    this.beforeCommands = beforeCommands;
    try {
      reload(false);
    } catch (NoKVException e) {
      LOG.warn("reading the users failed, clients get LOADING until a retry succeeds: {}", e.getMessage());
    }
    if (needsPolls()) polls.wake();
    if (sharedStore) commandContext.settings().beforeLoadingEnds(this::reloadAfterRestore);
  }

  /** A restore writes the generation before the users, so the last read may have found only some of them. */
  private void reloadAfterRestore() {
    generation = -1;
    reloadFromSource();
  }

  /** Completes when the users have been read; until then, commands fail. */
  public CompletionStage<Void> loaded() {
    return loaded;
  }

  private boolean poll() {
    boolean routine = sharedStore && ++pollCount % POLLS_PER_ROUTINE_READ == 0;
    if (!isReady() || outdated || pollsNeeded.getAsBoolean() || routine) reloadIfChanged(false);
    return needsPolls();
  }

  private boolean needsPolls() {
    return sharedStore || store.unwrap(StandbyStore.class).isPresent() || !loaded.isDone();
  }

  private boolean isReady() {
    return loaded.isDone() && !behindData;
  }

  /** Reads the users again if their generation has changed. Blocks. Returns false if that failed. */
  private boolean reloadIfChanged(boolean byCommand) {
    outdated = false;
    try {
      if (!loaded.isDone() || storedGeneration(keys()) != generation) reload(byCommand);
      behindData = false;
      return true;
    } catch (NoKVException e) {
      outdated = true;
      LOG.debug("reading the users failed, will retry: {}", e.getMessage());
      return false;
    }
  }

  /** Reads the users that have arrived with data. Blocks. If that fails, so do commands until a retry succeeds. */
  public void reloadFromSource() {
    if (!reloadIfChanged(false)) behindData = true;
  }

  /**
   * Reads the users again, because another frontend may have changed them. Does not block.
   *
   * @param reported true if it has reported a change
   * @return completes when the read has succeeded or failed
   */
  public CompletionStage<?> refresh(boolean reported) {
    boolean byCommand = reported && !commandContext.settings().isStandby();
    return CompletableFuture.runAsync(() -> reloadIfChanged(byCommand), commandContext.environment().io());
  }

  public void close() {
    polls.close();
  }

  private static long storedGeneration(Keyspace keys) {
    byte[] record = SystemRecords.get(keys, GENERATION);
    return record == null ? 0 : java.nio.ByteBuffer.wrap(record).getLong(1);
  }

  /**
   * Updates the users from the store, and ends what their connections may no longer do.
   *
   * @param byCommand true if a command has changed them, which leaves implicit logins valid
   */
  synchronized void reload(boolean byCommand) {
    if (!loaded.isDone()) beforeCommands.run();
    Keyspace keys = keys();
    long now = storedGeneration(keys);
    Map<String, AclRights> found = UserDefinitions.stored(commands, keys, this::reportUnreadable);
    boolean wasOptional = isLoginOptional();
    found.putAll(configuredRights);
    found.forEach((name, rights) -> {
      AclUser user = users.putIfAbsent(name, new AclUser(name, rights));
      if (user != null) user.rights(rights);
    });
    users.keySet().retainAll(found.keySet());
    if (wasOptional && !isLoginOptional() && !byCommand) epoch.incrementAndGet();
    onRightsChanged.run();
    generation = now;
    loaded.complete(null);
  }

  private void reportUnreadable(String name, String reason) {
    if (configuredRights.containsKey(name)) return;
    String user = AclSelector.decode(name);
    commandContext.environment().events().problem("user " + user, EventLog.Level.ERROR, "user-unreadable",
        "the Redis user " + user + " can do nothing, because its stored rules cannot be read (" + reason
            + "); set them again with ACL SETUSER " + user + " reset RULES, or define the user in resp.users");
  }

  private Keyspace keys() {
    return new Keyspace(store, commandContext.clock());
  }

  // Users and logins

  public @Nullable AclUser user(String name) {
    return users.get(name);
  }

  /** Returns true if this is still the current user of its name. */
  public boolean isCurrent(AclUser user) {
    return users.get(user.name) == user;
  }

  CommandTable commands() {
    return commands;
  }

  /** Returns all users, ordered by name. */
  java.util.Collection<AclUser> users() {
    return users.values();
  }

  public AclUser defaultUser() {
    return defaultUser;
  }

  AclLog log() {
    return log;
  }

  private boolean isLoginOptional() {
    return defaultUser.rights().admitsEveryone();
  }

  /** Makes a new connection one of the default user, and authenticates it if that user needs no password. */
  public void initialize(Principal client) {
    client.user = defaultUser;
    long now = epoch.get(); // before the rights, which a reload changes first
    client.loginEpoch = isLoginOptional() ? now : NO_LOGIN;
  }

  public boolean isAuthenticated(Principal client) {
    return client.loginEpoch >= epoch.get() || isLoginOptional();
  }

  /**
   * Authenticates a connection. A failure is logged in the ACL log.
   *
   * @throws RedisError if the password is wrong, or the user does not exist or is disabled
   */
  public void authenticate(Principal client, byte[] command, byte[] name, byte[] password) {
    long now = epoch.get();
    AclUser user = users.get(AclSelector.text(name));
    AclRights rights = user == null ? null : user.rights();
    if (user == null || rights == null || !rights.acceptsPassword(password)) {
      log(client, "auth", client.isInTransaction() ? AclLog.Context.MULTI : AclLog.Context.TOPLEVEL, command,
          AclSelector.text(name));
      throw new RedisError("WRONGPASS invalid username-password pair or user is disabled.");
    }
    client.user = user;
    client.loginEpoch = user == defaultUser && rights.needsNoPassword() ? now : EXPLICIT_LOGIN;
  }

  // Permission checks

  /**
   * Checks if a connection may run a command, and logs a denial. Thread-safe.
   *
   * @return null if the command is allowed
   */
  public @Nullable AclDenial check(Principal client, RedisCommand command, byte[][] args, AclLog.Context context) {
    AclRights rights = client.user.rights();
    if (rights.isUnrestricted()) return null;
    AclDenial denial = rights.check(command, args);
    if (denial != null)
      log(client, denial.reason().logName(), context, denial.deniedObject(command, args), client.user.name);
    return denial;
  }

  /**
   * Checks a command on arrival.
   *
   * @throws RedisError if the connection is not authenticated, or its user lacks the permission
   */
  public void checkCommand(Principal client, RedisCommand command, byte[][] args) {
    if (!isReady()) {
      // MULTI has no effect of its own; rejecting it would leave the following EXEC without a transaction
      if (command.has(Flag.IMMEDIATE) && command.access().apply(args) == Access.SESSION) return;
      throw new RedisError("LOADING the users are being read from the store");
    }
    if (!isAuthenticated(client) && !command.has(Flag.NO_AUTH)) throw new RedisError("NOAUTH Authentication required.");
    AclDenial denial = check(client, command, args,
        client.isInTransaction() ? AclLog.Context.MULTI : AclLog.Context.TOPLEVEL);
    if (denial != null) throw denial.toError(command);
  }

  private void log(Principal client, String reason, AclLog.Context context, byte[] object, String user) {
    long now = commandContext.clock().millis();
    log.add(new AclLog.AclLogEntry(reason, context, object, user, now, client.describe(now)),
        commandContext.settings().number("acllog-max-len"));
  }

  // Changes, in the transaction of a call

  /**
   * Creates or changes a user.
   *
   * @throws RedisError if a rule is invalid, the user is defined in the node's file, or the stores' ports would
   *     bypass its login or its restrictions
   */
  public void setUser(Call call, String name, List<String> rules) {
    checkNotConfigured(name);
    call.keys.heap.expect(rules.stream().mapToLong(rule -> 3L * (RULE_BYTES + rule.length())).sum());
    boolean allChannels = "allchannels".equals(commandContext.settings().get("acl-pubsub-default"));
    byte[] record = SystemRecords.get(call.keys, key(name));
    AclRights before = record != null
        ? readForChange(name, record, rules)
        : name.equals(AclUser.DEFAULT)
            ? AclRights.ofDefaultUser(commands)
            : new AclRights(commands).withRules(allChannels ? List.of("allchannels") : List.of(), false);
    AclRights after = before.withRules(rules, allChannels);
    if (storesAreOpen && name.equals(AclUser.DEFAULT) && (before.admitsEveryone() && !after.admitsEveryone()
        || before.givesEveryoneAllData() && !after.givesEveryoneAllData())) {
      throw new RedisError("ERR the ports of the stores would bypass this rule; restart the cluster with "
          + "security.token_file, or security.tls_cert, tls_key and tls_ca. " + PortRule.OR_TRUST);
    }
    byte[] changed = after.toRecord();
    long growth = memoryBytes(changed) - (record == null ? 0 : memoryBytes(record));
    if (growth > 0) requireRoom(call.keys, growth + name.length());
    var _ = AclRights.fromRecord(commands, changed); // refuses rules that could not be read again
    SystemRecords.put(call.keys, key(name), changed);
    publishChange(call);
  }

  /** Every server on the store holds all users in memory, and twice while it reloads them. */
  private static void requireRoom(Keyspace keys, long addedBytes) {
    long[] bytes = {addedBytes};
    SystemRecords.forEach(keys, key("")[0], (name, record) -> bytes[0] += name.length + memoryBytes(record));
    if (bytes[0] <= MAX_USER_BYTES) return;
    throw new RedisError("OOM all users together would take more than " + (MAX_USER_BYTES >> 20)
        + " MiB, an eighth of the heap. Delete users or rules, or raise the heap (-Xmx)");
  }

  /** Estimates the memory of a user from its record. */
  private static long memoryBytes(byte[] record) {
    long bytes = USER_BYTES + 2L * record.length;
    for (byte b : record) if (b == ' ') bytes += RULE_BYTES;
    return bytes;
  }

  /** Rules that cannot be read can only be replaced as a whole. */
  private AclRights readForChange(String name, byte[] record, List<String> rules) {
    try {
      return AclRights.fromRecord(commands, record);
    } catch (RedisError e) {
      if (!rules.isEmpty() && rules.getFirst().equalsIgnoreCase("reset")) return new AclRights(commands);
      throw new RedisError("ERR The stored rules of user '" + AclSelector.decode(name)
          + "' cannot be read; replace them with ACL SETUSER and 'reset' as the first rule");
    }
  }

  /**
   * Deletes users.
   *
   * @return number of users that existed
   */
  int deleteUsers(Call call, List<String> names) {
    for (String name : names) checkNotConfigured(name);
    var deleted = new ArrayList<String>();
    for (String name : names) {
      if (deleted.contains(name) || SystemRecords.get(call.keys, key(name)) == null) continue;
      SystemRecords.put(call.keys, key(name), null);
      deleted.add(name);
    }
    if (!deleted.isEmpty()) publishChange(call);
    return deleted.size();
  }

  /**
   * Checks that commands may change a user.
   *
   * @throws RedisError if the user is defined in the node's file
   */
  public void checkNotConfigured(String name) {
    if (configuredRights.containsKey(name)) {
      throw new RedisError("ERR User '" + AclSelector.decode(name)
          + "' is defined in the node's file (resp.users, resp.requirepass) and must be changed there");
    }
  }

  private void publishChange(Call call) {
    SystemRecords.put(call.keys, GENERATION, java.nio.ByteBuffer.allocate(1 + Long.BYTES).put(Metadata.FORMAT_VERSION)
        .putLong(call.view.elementVersion()).array());
    call.changes.afterCommit(() -> reload(true));
    var delay = call.client().replyDelay();
    call.changes.afterCommit(() -> delay.accept(onChange.get()));
  }
}
