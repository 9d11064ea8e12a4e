package nokv.runtime.assembly;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Gauge;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.Meter;
import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.MetricRegistryListener;
import com.codahale.metrics.Timer;
import java.util.BitSet;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.LoggerFactory;

/*
 * How a store shares the application's registry
 *
 * The parts of a store register their metrics here, under their documented names, and never in the application's
 * registry. Each metric is then published there under a name that is free. So a store neither replaces, removes nor
 * updates a metric that it has not created.
 *
 * - Each open store has the lowest free number. Number 1 publishes the documented names, and number 2 puts "nokv-2."
 *   in front. If the application has taken a name, "nokv." is put in front of that one.
 * - The counters and timers of number 1 stay after it closes, and the next number 1 continues them. Everything else is
 *   removed: a gauge would keep the closed store in memory.
 * - A reader of this registry, such as the admin endpoint, gets the application's metrics too, but no other store's.
 *
 * No lock is held while a registry calls its listeners, which may have locks of their own.
 */

/** The registry of a store whose application has given one. Thread-safe. */
@SuppressWarnings("ReferenceEquality")
final class GuestRegistry extends MetricRegistry implements AutoCloseable {
  private static final Map<MetricRegistry, Guests> GUESTS = new WeakHashMap<>();

  private final MetricRegistry host;
  private final Guests guests;
  private final int number;
  /** What readers get: the store's metrics, and those of the application with other names. */
  private final MetricRegistry visible = new MetricRegistry();
  /** The store's metrics by their documented names. */
  private final Map<String, Metric> own = new ConcurrentHashMap<>();
  private final MetricRegistryListener ownListener = new MetricListener(this::publish, this::withdraw);
  private final MetricRegistryListener hostListener = new MetricListener(this::show, this::hide);

  /** The stores of one registry. After they have closed, it does not refer to the registry. */
  private static final class Guests {
    /** The numbers of the open stores. Guarded by {@link GuestRegistry#GUESTS}. */
    final BitSet numbers = new BitSet();
    /** By the name in the application's registry. */
    final Map<String, Published> published = new ConcurrentHashMap<>();
  }

  private record Published(int number, String name, Metric metric) {}

  private GuestRegistry(MetricRegistry host) {
    this.host = host;
    synchronized (GUESTS) {
      guests = GUESTS.computeIfAbsent(host, _ -> new Guests());
      number = guests.numbers.nextClearBit(1);
      guests.numbers.set(number);
    }
  }

  /** Returns the registry for one more store. Close it after the store. */
  static GuestRegistry in(MetricRegistry host) {
    var registry = new GuestRegistry(host);
    try {
      registry.start();
      return registry;
    } catch (RuntimeException e) {
      try (registry) {
        throw e;
      }
    }
  }

  private void start() {
    guests.published.forEach((hostName, left) -> {
      if (left.number != number) return;
      if (host.getMetrics().get(hostName) == left.metric) register(left.name, left.metric);
      else guests.published.remove(hostName, left);
    });
    super.addListener(ownListener);
    host.addListener(hostListener);
  }

  private void publish(String name, Metric metric) {
    own.put(name, metric);
    while (!tryRegister(visible, name, metric)) visible.remove(name);
    var entry = new Published(number, name, metric);
    if (guests.published.containsValue(entry)) return;
    if (tryPublish(hostName(name), entry) || tryPublish(otherHostName(name), entry)) return;
    LoggerFactory.getLogger("nokv.metrics").warn("the metric {} is missing in the application's registry, where {} and "
        + "{} are taken; give the store a registry of its own", name, hostName(name), otherHostName(name));
  }

  private boolean tryPublish(String hostName, Published entry) {
    // First, so that the listeners of all stores know that it is not the application's.
    if (guests.published.putIfAbsent(hostName, entry) != null) return false;
    if (tryRegister(host, hostName, entry.metric)) return true;
    guests.published.remove(hostName);
    return false;
  }

  private static boolean tryRegister(MetricRegistry registry, String name, Metric metric) {
    if (registry.getMetrics().containsKey(name)) return false;
    try {
      registry.register(name, metric);
      return true;
    } catch (IllegalArgumentException e) {
      // Another thread has taken the name, or a listener has refused the metric after it was added.
      return registry.getMetrics().get(name) == metric;
    }
  }

  private String hostName(String name) {
    return number == 1 ? name : "nokv-" + number + "." + name;
  }

  private String otherHostName(String name) {
    return "nokv." + hostName(name);
  }

  private void withdraw(String name) {
    own.remove(name);
    visible.remove(name);
    unpublish(hostName(name));
    unpublish(otherHostName(name));
  }

  private void unpublish(String hostName) {
    Published entry = guests.published.get(hostName);
    if (entry == null || entry.number != number) return;
    if (host.getMetrics().get(hostName) == entry.metric) host.remove(hostName);
    guests.published.remove(hostName, entry);
  }

  private void show(String hostName, Metric metric) {
    Published entry = guests.published.get(hostName);
    if (entry == null || entry.metric != metric) tryRegister(visible, hostName, metric);
  }

  private void hide(String hostName) {
    if (!own.containsKey(hostName)) visible.remove(hostName);
  }

  @Override
  public SortedSet<String> getNames() {
    return visible.getNames();
  }

  @Override
  public Map<String, Metric> getMetrics() {
    return visible.getMetrics();
  }

  @Override
  @SuppressWarnings("rawtypes")
  public SortedMap<String, Gauge> getGauges(MetricFilter filter) {
    return visible.getGauges(filter);
  }

  @Override
  public SortedMap<String, Counter> getCounters(MetricFilter filter) {
    return visible.getCounters(filter);
  }

  @Override
  public SortedMap<String, Histogram> getHistograms(MetricFilter filter) {
    return visible.getHistograms(filter);
  }

  @Override
  public SortedMap<String, Meter> getMeters(MetricFilter filter) {
    return visible.getMeters(filter);
  }

  @Override
  public SortedMap<String, Timer> getTimers(MetricFilter filter) {
    return visible.getTimers(filter);
  }

  @Override
  public void addListener(MetricRegistryListener listener) {
    visible.addListener(listener);
  }

  @Override
  public void removeListener(MetricRegistryListener listener) {
    visible.removeListener(listener);
  }

  /** Call it once. */
  @Override
  public void close() {
    host.removeListener(hostListener);
    super.removeListener(ownListener);
    try {
      guests.published.forEach((hostName, entry) -> {
        if (number > 1 || entry.metric instanceof Gauge) unpublish(hostName);
      });
    } finally {
      synchronized (GUESTS) {
        assert guests.numbers.get(number) : "closed twice";
        guests.numbers.clear(number);
      }
    }
  }
}
