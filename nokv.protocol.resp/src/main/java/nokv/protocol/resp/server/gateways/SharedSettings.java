package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import nokv.api.ClosedException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Client;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes CONFIG SET of the parameters for eviction and keyspace events hold for all gateways of a cluster, until the
 * last one has stopped. The latest change of each parameter wins. Thread-safe.
 */
public final class SharedSettings {
  private static final Logger LOG = LoggerFactory.getLogger(SharedSettings.class);
  private static final List<String> NAMES = List.of("maxmemory", "maxmemory-policy", "maxmemory-samples",
      "lfu-log-factor", "lfu-decay-time", "notify-keyspace-events");
  private static final Duration REPLY_LIMIT = Duration.ofSeconds(2);
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);

  private final ServerSettings settings;
  private final GatewayLinks links;
  private final KvStore store;
  private final Environment environment;
  /** The values that are not changes to announce; guarded by this object, like the next. */
  private final Map<String, String> known = new HashMap<>();
  private final Map<String, SharedSetting> changes = new HashMap<>();

  public SharedSettings(ServerSettings settings, GatewayLinks links, KvStore store, Environment environment) {
    this.settings = settings;
    this.links = links;
    this.store = store;
    this.environment = environment;
    for (String name : NAMES) known.put(name, settings.get(name));
  }

  /**
   * Announces the parameters that CONFIG SET has changed here. The client's reply waits until the other gateways have
   * them, for at most {@link #REPLY_LIMIT}.
   */
  public void onChanged(Client client) {
    if (!links.isActive() || unannounced().isEmpty()) return;
    var done = new CompletableFuture<Boolean>();
    environment.timer().schedule(REPLY_LIMIT, () -> done.complete(false));
    environment.io().execute(() -> { // the store's time may have to be asked for
      announceChanges();
      links.processed().thenRun(() -> done.complete(true));
    });
    client.delayReply(done);
  }

  private void announceChanges() {
    try {
      announceChangesAt(store.now());
    } catch (ClosedException e) {
      LOG.debug("server stopped before changed parameters were announced");
    } catch (NoKVException e) {
      LOG.warn("cannot announce changed parameters to the other gateways yet: {}", e.getMessage());
      environment.timer().schedule(RETRY_INTERVAL, this::announceChanges);
    }
  }

  private synchronized List<String> unannounced() {
    return NAMES.stream().filter(name -> !settings.get(name).equals(known.get(name))).toList();
  }

  private synchronized void announceChangesAt(long now) {
    for (String name : unannounced()) {
      String value = settings.get(name);
      long time = changes.get(name) instanceof SharedSetting last ? Math.max(now, last.changedMillis() + 1) : now;
      changes.put(name, new SharedSetting(name, value, time));
      known.put(name, value);
    }
    announce();
  }

  private synchronized void announce() {
    links.announceSettings(List.copyOf(changes.values()));
  }

  /** Takes over newer changes of another gateway, and passes them on. */
  public synchronized void onShared(List<SharedSetting> others) {
    var newer = new ArrayList<SharedSetting>();
    for (SharedSetting each : others) {
      if (!NAMES.contains(each.name())) continue; // of a newer build
      if (!(changes.get(each.name()) instanceof SharedSetting own) || each.isNewerThan(own)) newer.add(each);
    }
    for (SharedSetting each : newer) {
      changes.put(each.name(), each);
      if (unannounced().contains(each.name())) continue; // the change here will get a later time
      try {
        settings.set(Map.of(each.name(), each.value()));
        known.put(each.name(), each.value());
      } catch (RedisError e) {
        LOG.warn("another gateway has set {} to a value that this one does not know: {}", each.name(), e.getMessage());
      }
    }
    if (!newer.isEmpty()) announce();
  }
}
