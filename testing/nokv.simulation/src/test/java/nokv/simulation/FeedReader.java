package nokv.simulation;

import static nokv.simulation.world.World.MILLI;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.simulation.Versions.Key;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * Follows a feed of all keys, and checks that it delivers every commit once. Its copy and its position outlast its
 * process, like those of an application that stores them together.
 */
final class FeedReader {
  private final Cluster cluster;
  private final World world;
  /** The delivered values by version; null = deleted. */
  private final Map<Key, TreeMap<Long, byte @Nullable []>> copy = new HashMap<>();
  private byte @Nullable [] position;
  /** 0 while the stored entries arrive, which have only their last values. */
  private long resolved;

  FeedReader(Cluster cluster) {
    this.cluster = cluster;
    world = cluster.world;
    for (Key key : cluster.versions.keys) copy.put(key, new TreeMap<>());
  }

  void start(Machine machine) {
    var client = new Client(cluster, machine);
    machine.process.start(Fiber.Kind.PLATFORM, () -> {
      for (; machine.isUp(); Fiber.sleep(50 * MILLI)) client.attemptWrite("the feed", () -> follow(machine, client));
    });
  }

  private void follow(Machine machine, Client client) {
    try (Feed feed = machine.store.feed("feed", Versions.FAMILY, KeyRange.ALL)) {
      if (position != null) {
        feed.seek(position);
        cluster.reach(Probe.FEED_RESUMED, machine);
      }
      // Half of the errors end this reader. After the others, its next call must continue.
      while (machine.isUp() && (client.attemptWrite("the feed", () -> readBatch(feed)) == null || world.oneIn(2))) {
        if (world.oneIn(8)) cluster.think();
      }
    }
  }

  private void readBatch(Feed feed) {
    ChangeBatch batch = Fiber.await(feed.nextAsync());
    batch.changes().forEach(this::onChange);
    if (batch.resolved() != 0) onResolved(batch.resolved());
    position = batch.position();
    if (world.oneIn(2)) feed.acknowledge(batch);
  }

  private void onChange(Change change) {
    Key key = cluster.versions.key(change.key());
    TreeMap<Long, byte[]> delivered = copy.get(key);
    world.detail("feed", key + " of version " + change.version());
    long last = Math.max(resolved, delivered.isEmpty() ? 0 : delivered.lastKey());
    if (change.version() <= last && resolved != 0) {
      world.fail("the feed delivers version " + change.version() + " of " + key + " after version " + last);
    }
    cluster.versions.onRead(key, change.version(), change.value());
    delivered.put(change.version(), change.value());
  }

  private void onResolved(long version) {
    if (version < resolved) world.fail("the feed is resolved up to " + version + ", after " + resolved);
    for (Key key : cluster.versions.keys) {
      TreeMap<Long, byte[]> delivered = copy.get(key);
      for (long changed : cluster.versions.changesOf(key, resolved == 0 ? version : resolved, version)) {
        if (!delivered.containsKey(changed)) world.fail("the feed has skipped version " + changed + " of " + key);
      }
      var newest = delivered.floorEntry(version);
      cluster.versions.onRead(key, version, newest == null ? null : newest.getValue());
    }
    resolved = version;
    cluster.tally.probes[Probe.FEED_RESOLVED.ordinal()]++;
  }

  /** Blocks until the feed has delivered all commits so far. */
  void awaitEnd(History history) {
    long version = cluster.versions.newestApplied();
    history.await(() -> resolved >= version ? null : "the feed does not reach version " + version);
  }
}
