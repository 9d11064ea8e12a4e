package nokv.metrics;

import com.codahale.metrics.CsvReporter;
import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.ScheduledReporter;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.api.ConfigException;
import nokv.spi.LabelledMetrics;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Provider;
import org.jspecify.annotations.Nullable;

/**
 * An element of {@code metrics.reporters}: the name of a provider, or the class of a reporter. Such a class has
 * Dropwizard's usual builder. In a block, the key {@code class} names it, and each other key is a method of the builder
 * with its argument: {@code {class = "com.codahale.metrics.CsvReporter", withSeparator = ";", build = "csv"}}.
 */
interface NamedReporter {
  /** Metrics with labels are too many for a file or a line each. */
  MetricFilter SINGLE = (name, metric) -> !(metric instanceof LabelledMetrics);

  /** Creates the reporter, see {@link ReporterProvider#create}. */
  ScheduledReporter create(MetricRegistry registry, String process);

  /** Returns the reporters of a configuration. Throws a {@link ConfigException} if one is not installed. */
  static List<NamedReporter> all(NodeConfig config, List<ReporterProvider> providers) {
    return MetricsOptions.of(config).list("reporters").stream().map(each -> of(each, config, providers)).toList();
  }

  private static NamedReporter of(Object element, NodeConfig config, List<ReporterProvider> providers) {
    for (ReporterProvider provider : providers) {
      if (!provider.name().equals(element)) continue;
      Options options = config.options(provider);
      return (registry, process) -> {
        if (provider.create(registry, SINGLE, options, process) instanceof ScheduledReporter reporter) return reporter;
        throw new ConfigException("plugin " + provider.name() + ": " + provider.getClass().getName()
            + ".create returned null; it must return the reporter or throw");
      };
    }
    var settings = new TreeMap<Object, Object>(element instanceof Map<?, ?> block ? block : Map.of("class", element));
    String name = String.valueOf(settings.remove("class"));
    String where = config.source() + ": metrics.reporters names \"" + name + "\"";
    try {
      Method factory = Class.forName(name, false, Thread.currentThread().getContextClassLoader())
          .asSubclass(ScheduledReporter.class).getMethod("forRegistry", MetricRegistry.class);
      check(where, factory, settings);
      return (registry, process) -> build(where, factory, registry, settings);
    } catch (ClassNotFoundException | LinkageError _) {
      throw new ConfigException(where + ", expected one of " + providers.stream().map(Provider::name).toList()
          + " or the class of a reporter whose jars are in lib/ or on the class path");
    } catch (ClassCastException | NoSuchMethodException _) {
      throw new ConfigException(where + ", expected a ScheduledReporter with the static method forRegistry");
    }
  }

  /** Looks up the methods of the builder without calling them, so that nothing is created or connected. */
  private static void check(String where, Method factory, Map<Object, Object> settings) {
    try {
      Object builder = factory.invoke(null, new MetricRegistry());
      settings.forEach((name, value) -> find(where, builder, name.toString(), value));
      find(where, builder, "build", settings.get("build"));
    } catch (ReflectiveOperationException | IllegalArgumentException e) {
      throw notCreated(where, e);
    }
  }

  private static ConfigException notCreated(String where, Exception failure) {
    Throwable cause = failure instanceof InvocationTargetException thrown ? thrown.getTargetException() : failure;
    return new ConfigException(where + ", which cannot be created: " + cause, cause);
  }

  private static ScheduledReporter build(String where, Method factory, MetricRegistry registry,
      Map<Object, Object> settings) {
    try {
      Object builder = factory.invoke(null, registry);
      for (Method method : builder.getClass().getMethods()) {
        if (List.of(method.getParameterTypes()).equals(List.of(MetricFilter.class))) method.invoke(builder, SINGLE);
      }
      for (var setting : settings.entrySet()) {
        if (!setting.getKey().equals("build")) call(where, builder, setting.getKey().toString(), setting.getValue());
      }
      // This reporter does not create its directory. The argument of another one may be a file.
      if (builder instanceof CsvReporter.Builder csv && settings.get("build") instanceof Object directory) {
        Files.createDirectories(Path.of(directory.toString()));
        csv.withCsvFileProvider(new CsvFiles());
      }
      return (ScheduledReporter) call(where, builder, "build", settings.get("build"));
    } catch (ReflectiveOperationException | IllegalArgumentException | ClassCastException | IOException e) {
      throw notCreated(where, e);
    }
  }

  /** @param value the method's argument; null = it has none */
  private static Object call(String where, Object builder, String name, @Nullable Object value)
      throws ReflectiveOperationException {
    Method method = find(where, builder, name, value);
    return value == null
        ? method.invoke(builder)
        : method.invoke(builder, convert(value.toString(), method.getParameterTypes()[0]));
  }

  private static Method find(String where, Object builder, String name, @Nullable Object value) {
    for (Method method : builder.getClass().getMethods()) {
      if (!method.getName().equals(name) || method.getParameterCount() != (value == null ? 0 : 1)) continue;
      if (value == null || convert(value.toString(), method.getParameterTypes()[0]) != null) return method;
    }
    throw new ConfigException(where + ", whose builder has no method " + name
        + (value == null ? " without an argument" : " that takes this value")
        + "; correct the block, or write a ReporterProvider for a reporter that needs other objects");
  }

  /** Returns null if a text cannot stand for this type. */
  private static @Nullable Object convert(String text, Class<?> type) {
    if (type == String.class) return text;
    if (type == File.class) return new File(text);
    if (type == int.class) return Integer.valueOf(text);
    if (type == long.class) return Long.valueOf(text);
    if (type == boolean.class) return text.matches("true|false") ? Boolean.valueOf(text) : null;
    if (!type.isEnum()) return null;
    return Arrays.stream(type.getEnumConstants()).filter(each -> text.equalsIgnoreCase(each.toString())).findFirst()
        .orElse(null);
  }
}
