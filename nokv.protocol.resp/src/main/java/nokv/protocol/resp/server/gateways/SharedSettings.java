package nokv.protocol.resp.server.gateways;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ClosedException;
import nokv.api.KvStore;
import nokv.api.NoKVException;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Environment;
import org.jspecify.annotations.Nullable;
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
  /** Longer than {@link LinkManager#settled} and a silent link last, so that the reply can name the gateway. */
  private static final Duration REPLY_LIMIT = GatewayRegistry.EXPIRY_SEEN.plusSeconds(6);
  private static final RedisError NOT_ANNOUNCED = new RedisError("ERR the change holds at this gateway, but the others "
      + "have not confirmed it. Repeat it when the cluster is available");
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
   * Announces the parameters that CONFIG SET has changed here.
   *
   * @param names all that the command has set, also to their present value, which another gateway may still lack
   * @return completes when the other gateways have them, or fails with a {@link RedisError}; null = none is shared
   */
  public @Nullable CompletionStage<?> onChanged(Collection<String> names) {
    if (!links.isActive() || Collections.disjoint(NAMES, names)) return null;
    var done = new CompletableFuture<Boolean>();
    var limit = environment.timer().schedule(REPLY_LIMIT, () -> done.completeExceptionally(NOT_ANNOUNCED));
    environment.io().execute(() -> { // the store's time may have to be asked for
      if (!unannounced().isEmpty() && !announceChanges()) return;
      links.processedByAll().whenComplete((all, failure) -> {
        limit.cancel();
        if (failure == null) done.complete(true);
        else done.completeExceptionally(failure);
      });
    });
    return done;
  }

  /** Returns false if it has to try again later. */
  private boolean announceChanges() {
    try {
      announceChangesAt(store.now());
      return true;
    } catch (ClosedException e) {
      LOG.debug("server stopped before changed parameters were announced");
    } catch (NoKVException e) {
      LOG.warn("cannot announce changed parameters to the other gateways yet: {}", e.getMessage());
      environment.timer().schedule(RETRY_INTERVAL, this::announceChanges);
    }
    return false;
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
