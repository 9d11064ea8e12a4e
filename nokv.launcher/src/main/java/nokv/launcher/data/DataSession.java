package nokv.launcher.data;

import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.admin.client.AdminStore;
import nokv.api.ConfigException;
import nokv.api.ConflictException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.changes.ClusterHistory;
import nokv.launcher.cli.CommandNode;
import nokv.launcher.cli.NodeOptions;
import nokv.launcher.cli.StoreAccess;
import nokv.launcher.cli.StoreSource;
import nokv.launcher.data.SessionSource.Use;
import nokv.runtime.Node;
import nokv.service.JsonTrees;
import nokv.spi.PluginRegistry;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** An open store with the state of a prompt: a transaction or a version to read at. Not thread-safe. */
final class DataSession implements AutoCloseable {
  private static final int MAX_ATTEMPTS = 100;

  final KvStore store;
  final StoreSource source;
  /** Prints JSON even if a command does not ask for it. */
  boolean json;
  @Nullable
  Transaction transaction;
  /** The version to read at; 0 = the newest. */
  long version;
  /** Receives what Ctrl-C does from now on; null = it ends the program. */
  Consumer<@Nullable Runnable> onInterrupt = action -> {};
  /** Null = this session has not opened the store itself. */
  private @Nullable CommandNode opened;
  private boolean sourceNamed;

  DataSession(KvStore store, StoreSource source) {
    this.store = store;
    this.source = source;
  }

  /** Opens the store of a cluster if the config lists stores, otherwise that of a directory or a running node. */
  static DataSession open(NodeOptions options, PluginRegistry plugins, Use use) {
    var access = new StoreAccess(options, plugins);
    if (access.config().storeId() != null) {
      throw new ConfigException(
          "--store-id does not apply to this command, which reads the data of the whole cluster; remove it");
    }
    StoreAccess.Used<AutoCloseable> used = access.config().topology().embedded()
        ? access.run(use != Use.READ,
            config -> CommandNode.open(config.withReadOnly(use == Use.READ), plugins, use != Use.CREATE),
            AdminStore::new)
        : access.runOnCluster(config -> CommandNode.open(config, plugins, false));
    if (!(used.answer() instanceof CommandNode own)) return new DataSession((AdminStore) used.answer(), used.source());
    var session = new DataSession(own.node().store(), used.source());
    session.opened = own;
    return session;
  }

  /**
   * Refuses a version that the store is known not to have issued. An embedded store cannot tell: while it is stopped,
   * read-only openings issue versions of their own.
   */
  void requireIssued(long issued) {
    if (opened == null || source.kind() != StoreSource.Kind.CLUSTER) return;
    Node node = opened.node();
    var history = new ClusterHistory(node::register, node.environment().clock());
    Stages.await(node.oracle().next().thenCompose(now -> history.check(issued, true)));
  }

  /** Prints on standard error which store gave the answers, once. */
  void nameSource(PrintWriter err) {
    if (!sourceNamed) source.print(err);
    sourceNamed = true;
  }

  /** Formats an answer as JSON that names the store. */
  String json(Map<String, Object> answer) {
    var tree = new LinkedHashMap<>(answer);
    tree.put(StoreSource.FIELD, source.json());
    return JsonTrees.write(tree);
  }

  /**
   * Reads one state of the data.
   *
   * @param at the version; 0 = that of the session
   */
  <T extends @Nullable Object> T read(long at, Function<Transaction, T> action) {
    long chosen = at == 0 ? version : at;
    if (at == 0 && transaction != null) return action.apply(transaction);
    TransactionOptions options = chosen == 0 ? TransactionOptions.READ_ONLY : TransactionOptions.managed(chosen);
    try (Transaction state = store.begin(options)) {
      return action.apply(state);
    }
  }

  /** Like {@link #read}, for reads of single keys, which need no snapshot of the present. */
  <T> T readKeys(long at, Function<Reader, T> action) {
    return at == 0 && version == 0 && transaction == null ? action.apply(store) : read(at, action::apply);
  }

  /**
   * Writes a batch, or adds it to the open transaction.
   *
   * @return the version; 0 = not committed yet
   */
  long write(WriteBatch batch) {
    requirePresent();
    if (transaction == null) return store.write(batch);
    for (WriteBatch.Write write : batch.writes()) {
      if (write instanceof WriteBatch.Put put) {
        transaction.put(put.family(), put.key(), put.value(), put.expiryMillis());
      } else if (write instanceof WriteBatch.Delete delete) {
        transaction.delete(delete.family(), delete.key());
      }
    }
    return 0;
  }

  /** Like {@link #write}, for writes that depend on reads. */
  long update(Consumer<Transaction> work) {
    requirePresent();
    if (transaction != null) {
      work.accept(transaction);
      return 0;
    }
    // Not KvStore.transact, which does not return the version.
    for (int attempt = 1;; attempt++) {
      try (Transaction own = store.begin()) {
        work.accept(own);
        return own.commit();
      } catch (ConflictException e) {
        if (attempt == MAX_ATTEMPTS) throw e;
      }
    }
  }

  private void requirePresent() {
    if (version == 0) return;
    throw new InvalidArgumentException("the past cannot be changed: this session reads at version " + version
        + "; return to the present with \"at now\"");
  }

  @Override
  public void close() {
    try (CommandNode _ = opened) {
      if (transaction != null) transaction.rollback();
    }
  }
}
