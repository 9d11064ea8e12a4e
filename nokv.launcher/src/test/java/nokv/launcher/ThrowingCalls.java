package nokv.launcher;

import com.codahale.metrics.Counter;
import com.codahale.metrics.Histogram;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.UniformReservoir;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;

/**
 * Stands between a node and its plugins, clock, threads and metrics. It notes the places in the product that call them,
 * and throws once at a chosen place.
 */
final class ThrowingCalls {
  static final String MESSAGE = "thrown on purpose";
  private static final Set<Class<?>> WRAPPED = Set.of(Vfs.class, VfsFile.class, ValueStore.class, StorageEngine.class,
      Oracle.class);
  /** They pass calls on, so their callers tell the places apart. */
  private static final List<String> RELAYS = List.of(ThrowingCalls.class.getName(), "nokv.spi.FailStop",
      "nokv.spi.Forwarding", "nokv.runtime.SlowDisk", "nokv.spi.txn.Stages", "nokv.spi.txn.OracleClock",
      "nokv.engine.lsm.pacing.");

  private record Plan(String place, boolean error) {}

  final Set<String> places = new ConcurrentSkipListSet<>();
  private final AtomicReference<Plan> plan = new AtomicReference<>();
  private volatile boolean noting;

  /** Notes the places of all calls during some work. */
  void note(Runnable work) {
    noting = true;
    work.run();
    noting = false;
  }

  /** Throws an exception or an error at the first call from a place during some work. Returns false without one. */
  boolean throwAt(String place, boolean error, Runnable work) {
    plan.set(new Plan(place, error));
    work.run();
    return plan.getAndSet(null) == null;
  }

  /** Throws an exception at the next call from any place that begins with a text. */
  void throwAtNext(String place) {
    plan.set(new Plan(place, false));
  }

  private void onCall(String called) {
    Plan next = plan.get();
    if (!noting && (next == null || !next.place.startsWith(called))) return;
    String place = called + " in " + StackWalker.getInstance().walk(frames -> frames
        .filter(each -> each.getClassName().startsWith("nokv."))
        .filter(each -> RELAYS.stream().noneMatch(each.getClassName()::startsWith)).findFirst()
        .map(each -> each.getFileName() + ":" + each.getLineNumber() + ".").orElse("a library"));
    if (noting) places.add(place);
    if (next == null || !place.startsWith(next.place) || !plan.compareAndSet(next, null)) return;
    if (next.error) throw new InternalError(MESSAGE);
    throw new IllegalStateException(MESSAGE);
  }

  Environment around(Environment plain) {
    return new Environment(wrap(plain.clock()), wrap(plain.io()), wrap(plain.background()), wrap(plain.timer()),
        plain.random(), plain.memory(), new Metrics(), wrap(plain.syncs()));
  }

  /** Returns the installed plugins. The file system {@code mem} is the given one. */
  PluginRegistry plugins(Vfs disk) {
    PluginRegistry all = PluginRegistry.installed();
    all = with(all, ValueStoreProvider.class, "vlog");
    all = with(all, StorageEngineProvider.class, "lsm");
    all = with(all, OracleProvider.class, "local");
    all = with(all, OracleProvider.class, "tso");
    return all.with(VfsProvider.class, new VfsProvider() {
      @Override
      public String name() {
        return "mem";
      }

      @Override
      public Vfs open(Environment environment, Options options, PluginRegistry registry) {
        return wrap(disk);
      }
    });
  }

  private <P extends Provider> PluginRegistry with(PluginRegistry all, Class<P> kind, String name) {
    return all.with(kind, wrap(all.get(kind, name)));
  }

  @SuppressWarnings("unchecked")
  private <T> T wrap(T inner) {
    Class<?>[] types = Stream.<Class<?>>iterate(inner.getClass(), each -> each != null, Class::getSuperclass)
        .flatMap(each -> Arrays.stream(each.getInterfaces())).filter(each -> Modifier.isPublic(each.getModifiers()))
        .distinct().toArray(Class<?>[]::new);
    return (T) Proxy.newProxyInstance(getClass().getClassLoader(), types,
        (_, method, arguments) -> call(inner, method, arguments));
  }

  private Object call(Object inner, Method method, Object[] arguments) throws Throwable {
    // A disk outlives its node.
    if (inner instanceof Vfs && method.getName().equals("close")) return null;
    onCall(method.getDeclaringClass().getSimpleName() + "." + method.getName());
    try {
      Object result = method.invoke(inner, arguments);
      return result != null && WRAPPED.contains(method.getReturnType()) ? wrap(result) : result;
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  private final class Metrics extends MetricRegistry {
    @Override
    public Counter counter(String name) {
      return counter(name, () -> new Counter() {
        @Override
        public void inc(long amount) {
          onCall("Counter.inc");
          super.inc(amount);
        }
      });
    }

    @Override
    public Histogram histogram(String name) {
      return super.histogram(name, () -> new Histogram(new UniformReservoir()) {
        @Override
        public void update(long value) {
          onCall("Histogram.update");
          super.update(value);
        }
      });
    }

    @Override
    public Histogram histogram(String name, MetricSupplier<Histogram> supplier) {
      return histogram(name);
    }
  }
}
