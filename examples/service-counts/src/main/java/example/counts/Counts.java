package example.counts;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.Health;
import nokv.service.Panel;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.spi.PeriodicTask;

/** Follows the default column family, and keeps the counts in another one. */
final class Counts implements Service {
  private static final ColumnFamily COUNTS = ColumnFamily.of(200, "counts");

  private final KvStore store;
  private final String separator;
  private final PeriodicTask task;
  private volatile Health health = Health.OK;
  private Feed feed;
  private boolean closed;

  Counts(ServiceContext context) {
    store = context.store();
    separator = context.options().text("separator");
    task = PeriodicTask.start(context.environment(), "counts", Duration.ofMillis(10), this::countBatch);
  }

  private synchronized void countBatch() {
    if (closed) return;
    try {
      if (feed == null) feed = store.feed("counts", ColumnFamily.DEFAULT, KeyRange.ALL);
      ChangeBatch batch = feed.next(); // waits for about a second
      if (batch.changes().isEmpty()) feed.acknowledge(batch);
      else store.transact(transaction -> {
        for (Change change : batch.changes()) transaction.increment(COUNTS, Codec.TEXT.encode(prefix(change.key())), 1);
        feed.acknowledge(batch, transaction); // with the counts, so that no crash counts a write twice
      });
      health = Health.OK;
    } catch (RuntimeException e) {
      health = Health.warning("counts: " + e.getMessage());
      closeFeed(); // the next step continues where it was acknowledged
      throw e;
    }
  }

  private String prefix(byte[] key) {
    String text = new String(key, StandardCharsets.UTF_8);
    return text.contains(separator) ? text.substring(0, text.indexOf(separator)) : "(none)";
  }

  private Map<String, Long> counts() {
    var counts = new TreeMap<String, Long>();
    store.stream(COUNTS, KeyRange.ALL, Direction.FORWARD).limit(100)
        .forEach(count -> counts.put(Codec.TEXT.decode(count.key()), Codec.LONG.decode(count.value())));
    return counts;
  }

  @Override
  public Panel panel() {
    return new Panel("Writes", Map.of("By prefix", counts()));
  }

  @Override
  public List<AdminRoute> routes() {
    return List.of(new AdminRoute("GET", "/counts", AdminRoute.Access.DATA, request -> {
      request.requireKnown(List.of(), List.of());
      return AdminResponse.json(200, counts());
    }));
  }

  @Override
  public Health health() {
    return health;
  }

  private void closeFeed() {
    if (feed != null) feed.close();
    feed = null;
  }

  @Override
  public synchronized void close() {
    closed = true;
    task.close();
    closeFeed();
  }
}
