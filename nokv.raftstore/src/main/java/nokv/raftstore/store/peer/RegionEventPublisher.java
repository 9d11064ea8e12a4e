package nokv.raftstore.store.peer;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import nokv.raftstore.key.RegionRange;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.region.RegionState;
import nokv.spi.RegionHook;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Derives region events from the changes of a store's regions and passes them to the hooks. The store loop calls
 * {@link #onRegionsChanged} and {@link #onLeaderChanged} and never waits for a hook; any thread may call {@link #add}.
 */
public final class RegionEventPublisher {
  private static final Logger LOG = LoggerFactory.getLogger(RegionEventPublisher.class);
  private static final int MAX_QUEUED_EVENTS = 1 << 14;

  private final Executor tasks;
  private final List<RegionHook> hooks = new CopyOnWriteArrayList<>();
  private final Map<Long, Long> leaders = new HashMap<>();
  private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
  private boolean running;

  RegionEventPublisher(Executor tasks) {
    this.tasks = tasks;
  }

  /**
   * Adds a hook. Called on the store loop, so that the hook neither misses an event nor receives one twice.
   *
   * @param present the current regions
   */
  public void add(RegionHook hook, List<Region> present) {
    hooks.add(hook);
    for (Region region : present) {
      post(() -> notifyHook(hook, each -> each.opened(view(region))));
      Long leader = leaders.get(region.getId());
      if (leader != null) post(() -> notifyHook(hook, each -> each.leaderChanged(view(region), leader)));
    }
  }

  /** Receives the regions that have changed in one round, as they were before it and as they are now. */
  void onRegionsChanged(List<Region> before, List<Region> now) {
    if (hooks.isEmpty()) return;
    var old = before.stream().collect(Collectors.toMap(Region::getId, Function.identity()));
    var current = now.stream().collect(Collectors.toMap(Region::getId, Function.identity()));
    for (Region region : now) {
      if (old.containsKey(region.getId())) continue;
      // The region was split off the one whose old bounds contain its first key.
      before.stream().filter(parent -> RegionState.range(parent).contains(region.getStartKey().toByteArray()))
          .map(parent -> current.get(parent.getId()))
          .filter(parent -> parent != null && parent.getEpoch().getVersion() <= region.getEpoch().getVersion())
          .findFirst()
          .ifPresent(parent -> notifyHooks(hook -> hook.split(view(parent), view(region))));
      notifyHooks(hook -> hook.opened(view(region)));
    }
    for (Region region : before) {
      if (current.containsKey(region.getId())) continue;
      now.stream().filter(each -> RegionRange.hasMerged(each, region)).findFirst()
          .ifPresent(into -> notifyHooks(hook -> hook.merged(view(into), region.getId())));
      notifyHooks(hook -> hook.closed(view(region)));
      leaders.remove(region.getId());
    }
  }

  /**
   * Publishes the leader of a region if it has changed.
   *
   * @param storeId the store of the leader; 0 if none is known
   */
  void onLeaderChanged(Region region, long storeId) {
    Long before = leaders.put(region.getId(), storeId);
    if (before == null || before != storeId) notifyHooks(hook -> hook.leaderChanged(view(region), storeId));
  }

  private static RegionHook.Region view(Region region) {
    return new RegionHook.Region(region.getId(), RegionState.range(region), region.getEpoch().getVersion(),
        region.getEpoch().getConfVersion());
  }

  private void notifyHooks(Consumer<RegionHook> event) {
    if (!hooks.isEmpty()) post(() -> hooks.forEach(hook -> notifyHook(hook, event)));
  }

  private static void notifyHook(RegionHook hook, Consumer<RegionHook> event) {
    try {
      event.accept(hook);
    } catch (RuntimeException | Error e) {
      LOG.warn("region hook {} failed", hook.getClass().getName(), e);
    }
  }

  private void post(Runnable event) {
    synchronized (queue) {
      if (queue.size() >= MAX_QUEUED_EVENTS) {
        LOG.warn("{} region events are waiting for slow hooks; dropping one", queue.size());
        return;
      }
      queue.add(event);
      if (running) return;
      running = true;
    }
    tasks.execute(this::runEvents);
  }

  private void runEvents() {
    while (true) {
      Runnable event;
      synchronized (queue) {
        event = queue.poll();
        if (event == null) {
          running = false;
          return;
        }
      }
      event.run();
    }
  }
}
