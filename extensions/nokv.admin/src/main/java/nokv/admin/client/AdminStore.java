package nokv.admin.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import nokv.admin.text.ChangeText;
import nokv.admin.text.KeyValueText;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.Feed;
import nokv.api.FeedStatus;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.service.JsonTrees;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Limits;
import nokv.spi.txn.Stages;
import nokv.spi.txn.WriteSet;
import org.jspecify.annotations.Nullable;

/**
 * The store of a running node, reached through its admin endpoint. For operators, not for load: each call is a request,
 * non-blocking methods block, and a batch has at most 8 MiB.
 */
public final class AdminStore extends AdminReader implements KvStore {
  public AdminStore(AdminClient client) {
    super(client, 0);
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return snapshot().scan(family, range, direction);
  }

  private long newestVersion() {
    return client.request("GET", "/data?limit=0", null).number("version");
  }

  @Override
  public long now() {
    return Timestamp.physicalMillis(newestVersion());
  }

  @Override
  public @Nullable Entry getAt(ColumnFamily family, byte[] key, long version) {
    return new AdminSnapshot(client, version).getEntry(family, key);
  }

  @Override
  public CompletionStage<@Nullable Entry> getAtAsync(ColumnFamily family, byte[] key, long version) {
    return Stages.on(Runnable::run, () -> getAt(family, key, version));
  }

  @Override
  public long put(ColumnFamily family, byte[] key, byte[] value, Duration ttl) {
    return put(family, key, value, Limits.expiry(now(), ttl));
  }

  @Override
  public long write(WriteBatch batch) {
    var operations = new ArrayList<Object>();
    for (WriteBatch.Write write : batch.writes()) {
      operations.add(switch (write) {
        case WriteBatch.Put put -> operation(new FamilyKey(put.family().id(), put.key()),
            new WriteSet.Write(put.value(), put.expiryMillis()));
        case WriteBatch.Delete delete -> operation(new FamilyKey(delete.family().id(), delete.key()),
            WriteSet.Write.DELETE);
        case WriteBatch.DeleteRange _ -> throw new InvalidArgumentException(
            "a running node does not delete ranges on request; delete the keys one by one");
      });
    }
    return operations.isEmpty() ? newestVersion() : post(client, 0, operations);
  }

  static Map<String, Object> operation(FamilyKey key, WriteSet.Write write) {
    var operation = new LinkedHashMap<String, Object>();
    operation.put(write.value() == null ? "delete" : "put", KeyValueText.formatKeyForHttp(key.key()));
    operation.put("family", key.family());
    if (write.value() != null) operation.put("value", KeyValueText.formatValue(write.value()));
    if (write.expiryMillis() != 0) operation.put("expires", write.expiryMillis());
    return operation;
  }

  /** @param readVersion fails if one of the keys has changed since; 0 = no matter */
  static long post(AdminClient client, long readVersion, List<Object> operations) {
    var body = new LinkedHashMap<String, Object>();
    if (readVersion != 0) body.put("read_version", String.valueOf(readVersion));
    body.put("operations", operations);
    return client.request("POST", "/data", JsonTrees.write(body)).number("version");
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return Stages.on(Runnable::run, () -> write(batch));
  }

  @Override
  public Snapshot snapshot() {
    return new AdminSnapshot(client, newestVersion());
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return Stages.on(Runnable::run, this::snapshot);
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new AdminTransaction(client, options.managed() ? options.startVersion() : newestVersion());
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return Stages.on(Runnable::run, () -> begin(options));
  }

  @Override
  public ChangeStream changes(ColumnFamily family, KeyRange range, long after, ChangeOption... options) {
    return AdminChangeStream.open(client, query(family, range), after, options);
  }

  @Override
  public Feed feed(String name, ColumnFamily family, KeyRange range, ChangeOption... options) {
    return AdminChangeStream.open(client, query(family, range) + "&feed=" + encode(name), 0, options);
  }

  @Override
  public List<FeedStatus> feeds() {
    return client.request("GET", "/data/feeds", null).objects("feeds").stream().map(ChangeText::parseFeed)
        .toList();
  }

  @Override
  public boolean dropFeed(String name) {
    return client.find("POST", "/data/feeds/drop?name=" + encode(name), null) != null;
  }

  @Override
  public boolean dropMap(String name) {
    return client.find("POST", "/data/maps/drop?name=" + encode(name), null) != null;
  }

  @Override
  public void close() {}
}
