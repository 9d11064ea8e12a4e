package nokv.protocol.resp.server.gateways;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices gateways whose modules differ from those of this one: clients would find commands and types at some gateways
 * only. A gateway with modules lists them in a record, see {@code docs/reference/formats/redis.md}. The records of the
 * others are read when the gateways change, and while they differ. Thread-safe.
 */
public final class GatewayModules {
  private static final Logger LOG = LoggerFactory.getLogger(GatewayModules.class);
  /** That of the gateways' secret, which has no instance number: standbys and restores leave such keys out. */
  private static final byte RECORD = 5;
  private static final byte FORMAT_VERSION = 1;
  private static final long LIFETIME_MILLIS = 3_600_000;
  /** Earlier releases register before they write their modules, so only a difference that lasts so long counts. */
  private static final long REPORT_DELAY_MILLIS = 3_000;
  private static final String PART = "modules";

  private final KvStore store;
  private final GatewayRegistry gateways;
  private final EventLog events;
  /** Names and versions; empty = this gateway has no modules. */
  private final String own;
  private final ReentrantLock checking = new ReentrantLock();
  /** The other gateways at the last check that found no difference. */
  private List<Gateway> agreeing = List.of();
  /** The difference that the last check has found; null = none. */
  private @Nullable String suspected;
  private long suspectedMillis;
  private volatile @Nullable String problem;

  public GatewayModules(KvStore store, GatewayRegistry gateways, Modules modules, EventLog events) {
    this.store = store;
    this.gateways = gateways;
    this.events = events;
    this.own = modules.all().stream().map(module -> module.name() + " " + module.version())
        .collect(Collectors.joining(", "));
  }

  /** Returns the difference as a sentence for the operator; null = there is none. */
  public @Nullable String problem() {
    return problem;
  }

  /** Call it each time the gateways have been read. Blocks. */
  public void check() {
    if (!gateways.self().isListening() || !checking.tryLock()) return;
    try {
      List<Gateway> others = gateways.others();
      if (suspected == null && others.equals(agreeing)) return;
      String found = findDifference(others);
      if (found != null && !found.equals(suspected)) suspectedMillis = store.now();
      if (found == null || store.now() - suspectedMillis >= REPORT_DELAY_MILLIS) report(found);
      if (found == null) agreeing = others;
      suspected = found;
    } catch (NoKVException e) {
      LOG.debug("cannot compare the modules of the gateways, will retry: {}", e.getMessage());
    } finally {
      checking.unlock();
    }
  }

  /** Adds the record to a renewal of the gateway's own, so that no crash leaves one without the other. */
  public void addTo(WriteBatch renewal) {
    if (own.isEmpty() || !gateways.self().isListening()) return;
    byte[] text = own.getBytes(StandardCharsets.UTF_8);
    renewal.put(ColumnFamily.REDIS_SYSTEM, key(gateways.self()),
        ByteBuffer.allocate(1 + text.length).put(FORMAT_VERSION).put(text).array(), store.now() + LIFETIME_MILLIS);
  }

  private @Nullable String findDifference(List<Gateway> others) {
    for (Gateway other : others) {
      if (!other.isListening() || gateways.isSuspect(other.instance())) continue;
      byte[] record = store.get(ColumnFamily.REDIS_SYSTEM, key(other));
      String theirs = record == null ? "" : new String(record, 1, record.length - 1, StandardCharsets.UTF_8);
      if (theirs.equals(own)) continue;
      return "gateway " + other.address() + " has the Redis modules [" + theirs + "], this one has [" + own
          + "]; install the same plugins at all gateways";
    }
    return null;
  }

  private void report(@Nullable String difference) {
    problem = difference;
    if (difference == null) events.solved(PART, "modules-agree", "all gateways have the same Redis modules");
    else events.problem(PART, EventLog.Level.WARNING, "modules-differ", difference);
  }

  private static byte[] key(Gateway gateway) {
    return ByteBuffer.allocate(1 + Long.BYTES).put(RECORD).putLong(gateway.instance()).array();
  }
}
