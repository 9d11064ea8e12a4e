package nokv.micrometer;

import com.codahale.metrics.Metric;
import com.codahale.metrics.MetricRegistry;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import nokv.runtime.metrics.Series;
import nokv.spi.LabelledMetrics;

/*
 * How the meters follow the metrics
 *
 * The source reports each name that is added or removed, and a family reports each member that is added. But the
 * members of some families are computed when they are read, such as the regions of a store. So reading any meter lists
 * the members of all families again, at most once a second. This needs no thread.
 *
 * Members are listed without the lock, because that runs the store's code, and the store may hold its own locks while
 * it registers a metric. A reader never waits for the lock, because Micrometer may hold its own while it reads.
 */

/** Keeps the meters in one registry of Micrometer equal to the metrics of one source. Thread-safe. */
final class Binding {
  private static final String BUILD_INFO = Series.named("build.info", Series.Kind.GAUGE).name();
  private static final long LISTING_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final MetricRegistry source;
  private final MeterRegistry target;
  private final Tags tags;
  private final Gauge buildInfo;
  private final NameListener listener = new NameListener(this::add, this::remove);
  private final Map<String, Family> families = new ConcurrentHashMap<>();
  private final ReentrantLock lock = new ReentrantLock();
  private final AtomicLong listedAt;
  private boolean closed;

  private Binding(MetricRegistry source, MeterRegistry target, Tags tags) {
    this.source = source;
    this.target = target;
    this.tags = tags;
    listedAt = new AtomicLong(target.config().clock().monotonicTime());
    // The dashboard finds its processes by this series, which an embedded store does not have.
    buildInfo = Gauge.builder(BUILD_INFO, () -> 1).tags(tags.and("version", version())).register(target);
  }

  static Binding open(MetricRegistry source, MeterRegistry target, Tags tags) {
    // Micrometer would return the meters of the other store, and show nothing of this one.
    if (target.find(BUILD_INFO).tags(tags).gauge() != null) {
      throw new IllegalStateException("the registry shows another store with the tags " + tags
          + "; give each store its own, such as Tags.of(\"name\", \"users\"), or close the other NoKVMetrics first");
    }
    var binding = new Binding(source, target, tags);
    source.addListener(binding.listener);
    return binding;
  }

  private static String version() {
    try (InputStream file = Objects.requireNonNull(Binding.class.getResourceAsStream("build.properties"))) {
      var build = new Properties();
      build.load(file);
      return build.getProperty("version");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void add(String name, Metric metric) {
    var family = new Family(name, metric);
    lock.lock();
    try {
      if (closed) return;
      remove(name);
      families.put(name, family);
      if (metric instanceof LabelledMetrics labelled) labelled.addListener(family);
    } finally {
      lock.unlock();
    }
    family.run();
  }

  private void remove(String name) {
    lock.lock();
    try {
      Family family = families.remove(name);
      if (family != null) family.close();
    } finally {
      lock.unlock();
    }
  }

  private void beforeRead() {
    long now = target.config().clock().monotonicTime();
    long last = listedAt.get();
    if (now - last < LISTING_INTERVAL_NANOS || lock.isHeldByCurrentThread() || !listedAt.compareAndSet(last, now)) {
      return;
    }
    for (Family family : families.values()) {
      if (family.metric instanceof LabelledMetrics) family.update(false);
    }
  }

  void close() {
    source.removeListener(listener);
    lock.lock();
    try {
      closed = true;
      families.keySet().forEach(this::remove);
      target.remove(buildInfo);
    } finally {
      lock.unlock();
    }
  }

  /** The meters of one name. A metric without labels is the only member of its family. */
  private final class Family implements Runnable {
    private final String name;
    private final Metric metric;
    private final Map<String, MetricMeters> members = new HashMap<>();
    private boolean removed;

    Family(String name, Metric metric) {
      this.name = name;
      this.metric = metric;
    }

    @Override
    public void run() {
      update(true);
    }

    void update(boolean reported) {
      Map<String, Metric> current;
      try {
        current = metric instanceof LabelledMetrics labelled ? labelled.metrics() : Map.of("", metric);
      } catch (RuntimeException e) {
        // Like a gauge that fails: the other metrics are exported, and the next listing tries again.
        return;
      }
      if (reported) lock.lock();
      else if (!lock.tryLock()) return;
      try {
        if (!removed) show(current);
      } finally {
        lock.unlock();
      }
    }

    private void show(Map<String, Metric> current) {
      members.entrySet().removeIf(member -> {
        Metric successor = current.get(member.getKey());
        if (successor != null && member.getValue().follow(successor)) return false;
        member.getValue().close();
        return true;
      });
      current.forEach((labels, member) -> {
        if (members.containsKey(labels) || !(Series.of(name, member) instanceof Series series)) return;
        Tags all = tags;
        for (var label : LabelledMetrics.parse(labels).entrySet()) all = all.and(label.getKey(), label.getValue());
        members.put(labels, MetricMeters.register(target, series, all, member, Binding.this::beforeRead));
      });
    }

    void close() {
      removed = true;
      if (metric instanceof LabelledMetrics labelled) labelled.removeListener(this);
      show(Map.of());
    }
  }
}
