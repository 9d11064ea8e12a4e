package nokv.simulation;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import nokv.simulation.world.World;

/** Checks that the commits of one thread's burst change each key in the order of their calls. */
final class ThreadOrder<K> {
  private final World world;
  private final Map<K, Long> lastVersions = new HashMap<>();

  ThreadOrder(World world) {
    this.world = world;
  }

  /** Call it for the successful commits, in the order in which they were called. */
  void onCommitted(Collection<K> keys, long version) {
    for (K key : keys) {
      if (lastVersions.put(key, version) instanceof Long earlier && earlier >= version) {
        world.fail("a thread's write of " + key + " has version " + version + ", and its earlier one " + earlier);
      }
    }
  }
}
