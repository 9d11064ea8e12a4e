package nokv.launcher.data;

import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.launcher.cli.StoreSource;
import nokv.service.JsonTrees;
import org.jspecify.annotations.Nullable;

/** An open store with the state of a prompt: a transaction or a version to read at. Not thread-safe. */
final class DataSession implements AutoCloseable {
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
  /** Refuses a version that the store is known not to have issued. */
  LongConsumer requireIssued = issued -> {};
  private boolean sourceNamed;

  DataSession(KvStore store, StoreSource source) {
    this.store = store;
    this.source = source;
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
    if (version != 0) {
      throw new InvalidArgumentException("the past cannot be changed: this session reads at version " + version
          + "; return to the present with \"at now\"");
    }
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

  @Override
  public void close() {
    if (transaction != null) transaction.rollback();
  }
}
