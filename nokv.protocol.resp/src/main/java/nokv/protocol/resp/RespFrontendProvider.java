package nokv.protocol.resp;

import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import nokv.api.KvStore;
import nokv.protocol.resp.commands.acl.UserDefinitions;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.server.ReplicationProvider;
import nokv.protocol.resp.server.RespFrontend;
import nokv.protocol.resp.server.admin.AllCommands;
import nokv.protocol.resp.settings.RespOptions;
import nokv.protocol.resp.settings.TlsOptions;
import nokv.redis.RedisModule;
import nokv.spi.Clock;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.MemoryBudget;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Port;
import nokv.spi.ProtocolFrontend;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.Provider;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;

/**
 * Provides {@code resp}: the Redis protocol, versions 2 and 3. {@code docs/reference/redis-commands.md} lists the
 * supported commands.
 */
public final class RespFrontendProvider implements ProtocolFrontendProvider {
  private final Modules modules;
  /** The commands without handlers; null = not needed so far. */
  private volatile @Nullable CommandTable descriptions;

  /** Creates a provider without Redis modules; {@link PluginRegistry} adds the installed ones. */
  public RespFrontendProvider() {
    this(Modules.NONE);
  }

  private RespFrontendProvider(Modules modules) {
    this.modules = modules;
  }

  @Override
  public Provider withPlugins(PluginRegistry plugins) {
    return new RespFrontendProvider(new Modules(plugins.all(RedisModule.class)));
  }

  private CommandTable descriptions() {
    CommandTable table = descriptions;
    if (table == null) descriptions = table = CommandTableBuilder.withoutHandlers(modules);
    return table;
  }

  @Override
  public String name() {
    return "resp";
  }

  @Override
  public List<Option> options() {
    return RespOptions.DECLARED;
  }

  @Override
  public List<Command> commands() {
    return ReplicationProvider.installed().commands();
  }

  @Override
  public boolean runsInStores(Options options) {
    return options.bool("in_stores");
  }

  @Override
  public List<Port> ports(Options options) {
    boolean authenticates = TlsOptions.requiresCertificates(options)
        || UserDefinitions.requirePasswords(this::descriptions, RespOptions.readUsers(options), password(options));
    boolean restricts = authenticates
        || UserDefinitions.restrictDefault(this::descriptions, RespOptions.readUsers(options), password(options));
    return Stream.of("listen_addr", "sentinel_addr").filter(options::has)
        .map(name -> new Port("resp." + name, options.text(name), authenticates, restricts,
            "set resp.requirepass or the variable NOKV_RESP_REQUIREPASS, or leave no user of resp.users, including "
                + "default, without a password"))
        .toList();
  }

  @Override
  public @Nullable Predicate<byte[]> operatorPasswords(Options options, @Nullable KvStore store, Clock clock) {
    Predicate<byte[]> passwords = UserDefinitions.operatorPasswords(this::descriptions, RespOptions.readUsers(options),
        password(options), store == null ? null : new Keyspace(store, clock));
    // No password stands in for a client certificate.
    return passwords == null && TlsOptions.requiresCertificates(options) ? _ -> false : passwords;
  }

  private static String password(Options options) {
    return options.has("requirepass") ? options.text("requirepass") : "";
  }

  @Override
  public void validate(Options options, NodeConfig config, MemoryBudget memory) {
    var checked = RespOptions.of(options);
    UserDefinitions.operatorPasswords(this::descriptions, checked.users(), checked.password(), null); // parses them
    for (RedisModule module : modules.all()) module.validate(config.options(module), config, memory);
    if (!modules.all().isEmpty()) descriptions();
  }

  @Override
  public ProtocolFrontend open(
      Environment environment, Options options, NodeConfig config, KvStore store,
      Supplier<Map<String, Object>> nodeStats) {
    return new RespFrontend(environment, RespOptions.of(options), config, store, modules, AllCommands::table, nodeStats,
        true);
  }

  @Override
  public ProtocolFrontend open(Environment environment, Options options, NodeConfig config, KvStore store,
      Supplier<Map<String, Object>> nodeStats, Supplier<Vfs> files) {
    return new RespFrontend(environment, RespOptions.of(options), config, store, modules, AllCommands::table, nodeStats,
        true, ReplicationProvider.installed().withFiles(files));
  }
}
