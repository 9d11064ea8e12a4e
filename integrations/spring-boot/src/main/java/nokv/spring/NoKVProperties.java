package nokv.spring;

import static nokv.spring.DeclaredProperties.CACHE_PREFIX;
import static nokv.spring.DeclaredProperties.MAX_SIZES;
import static nokv.spring.DeclaredProperties.PREFIX;
import static nokv.spring.DeclaredProperties.TIMES_TO_LIVE;

import com.codahale.metrics.MetricRegistry;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.internal.Nearest;
import nokv.spring.cache.CacheSettings;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/** Reads the properties {@code nokv.*} of an application. A mistake causes a {@link ConfigException}. */
final class NoKVProperties {
  private final Environment environment;
  private final Binder binder;
  private final Iterable<ConfigurationPropertySource> sources;

  NoKVProperties(Environment environment) {
    this.environment = environment;
    binder = Binder.get(environment);
    sources = ConfigurationPropertySources.get(environment);
    rejectUnknownNames();
  }

  KvStore open(MetricRegistry metrics) {
    Map<String, Object> given = read(PREFIX, DeclaredProperties.STORE);
    Options store = Options.parse(PREFIX, DeclaredProperties.STORE, given);
    var options = new LinkedHashMap<String, Object>();
    DeclaredProperties.blocks().forEach((block, declared) -> read(DeclaredProperties.prefix(block), declared)
        .forEach((name, value) -> options.put(block + "." + name, value)));

    NoKV.OpenOptions embedded = NoKV.options().metrics(metrics);
    options.forEach(embedded::set);
    if (store.bool("in_memory")) {
      LoggerFactory.getLogger(NoKVProperties.class)
          .info("the store is in memory, and loses its data when it is closed");
      return embedded.vfs("mem").open();
    }
    if (!store.has("config")) {
      String[] services = store.list("services").stream().map(String::valueOf).toArray(String[]::new);
      return embedded.directory(path(store, "directory")).services(services).open();
    }
    String ignored = Stream.concat(options.keySet().stream(),
        Stream.of("directory", "services").filter(given::containsKey)).findFirst().orElse(null);
    if (ignored != null) {
      throw new ConfigException("nokv." + ignored + " does not apply together with nokv.config; set it in "
          + store.text("config") + " instead");
    }
    return withNetty(() -> NoKV.fromConfig(path(store, "config"), metrics));
  }

  /** Spring Boot 3 replaces the Netty of a cluster's client by an older one. */
  static KvStore withNetty(Supplier<KvStore> opening) {
    try {
      return opening.get();
    } catch (LinkageError e) {
      if (!String.valueOf(e.getMessage()).matches("(?s).*io.netty.*")) throw e;
      throw new ConfigException("the client of a cluster needs Netty 4.2, but the application has an older one, which "
          + "lacks " + e.getMessage() + "; set the property netty.version of the build to a release of 4.2", e);
    }
  }

  /** An empty path would be the working directory. */
  private static Path path(Options store, String name) {
    if (store.text(name).isEmpty()) throw new ConfigException("nokv." + name + " is empty; set a path, or remove it");
    if (store.text(name).startsWith("~")) {
      throw new ConfigException("nokv." + name + " begins with ~, which only a shell expands; use ${user.home}");
    }
    return Path.of(store.text(name));
  }

  /** @param packages those of the application, whose classes are allowed in values */
  CacheSettings cacheSettings(List<String> packages) {
    Options cache = Options.parse(CACHE_PREFIX, DeclaredProperties.CACHE, read(CACHE_PREFIX, DeclaredProperties.CACHE));
    if (!cache.bool("enabled")) {
      throw new ConfigException("spring.cache.type is nokv, but nokv.cache.enabled is false; to switch the caches off "
          + "or move them, set spring.cache.type to none or to another provider");
    }
    List<String> allowed = Stream.concat(cache.list("allowed_classes").stream().map(String::valueOf),
        packages.stream().filter(name -> !name.isEmpty()).map(name -> name + ".**")).toList();
    try {
      return new CacheSettings(cache.duration("time_to_live"), byCache(TIMES_TO_LIVE, Options::duration),
          cache.bool("null_values"), cache.has("version") ? cache.text("version") : "", cache.size("max_size"),
          byCache(MAX_SIZES, Options::size), allowed);
    } catch (IllegalArgumentException e) {
      // The other values were checked when they were parsed.
      throw new ConfigException("nokv.cache.allowed-classes: " + e.getMessage(), e);
    }
  }

  private <T> Map<String, T> byCache(Option map, BiFunction<Options, String, T> getter) {
    String prefix = DeclaredProperties.name(CACHE_PREFIX, map);
    var values = new HashMap<String, T>();
    binderOf(map).bind(prefix, Bindable.mapOf(String.class, String.class)).orElseGet(Map::of).forEach((name, text) -> {
      Options parsed = Options.parse(prefix, List.of(Option.of(name, map.type(), "", map.doc())), Map.of(name, text));
      values.put(name, getter.apply(parsed, name));
    });
    return values;
  }

  /** Spring drops unusual characters from the name of a cache unless it is in brackets, so this adds them. */
  private Binder binderOf(Option map) {
    if (!(environment instanceof ConfigurableEnvironment configurable)) return binder;
    Pattern unusual = Pattern.compile("(?i)^(nokv\\.cache\\." + map.name().replace("_", "[-_]?")
        + ")\\.(?=.*[^\\w.-])([^\\[]+)$");
    var all = new ArrayList<PropertySource<?>>();
    for (PropertySource<?> source : configurable.getPropertySources()) {
      if (source instanceof EnumerablePropertySource<?> listed
          && Arrays.stream(listed.getPropertyNames()).anyMatch(unusual.asPredicate())) {
        var renamed = new HashMap<String, Object>();
        for (String name : listed.getPropertyNames()) {
          renamed.put(unusual.matcher(name).replaceFirst("$1[$2]"), listed.getProperty(name));
        }
        all.add(new MapPropertySource(source.getName(), renamed));
      } else {
        all.add(source);
      }
    }
    return new Binder(ConfigurationPropertySources.from(all), new PropertySourcesPlaceholdersResolver(environment));
  }

  /** Returns the values that are set, by name of their option. */
  private Map<String, Object> read(String prefix, List<Option> declared) {
    var values = new LinkedHashMap<String, Object>();
    for (Option option : declared) {
      String name = DeclaredProperties.name(prefix, option);
      Bindable<?> type = option.type() == Option.Type.LIST ? Bindable.listOf(String.class) : Bindable.of(String.class);
      binder.bind(name, type).ifBound(value -> {
        try {
          Options.parse(prefix, List.of(option), Map.of(option.name(), value));
        } catch (ConfigException e) {
          String message = Objects.requireNonNull(e.getMessage()).replace(prefix + "." + option.name(), name);
          throw new ConfigException(message + origin(ConfigurationPropertyName.of(name)));
        }
        values.put(option.name(), value);
      });
    }
    return values;
  }

  /** Like Spring Boot, this skips system properties and the process's environment, which others fill, too. */
  private void rejectUnknownNames() {
    var names = new TreeSet<String>();
    DeclaredProperties.BY_CACHE.forEach(map -> names.add(DeclaredProperties.name(CACHE_PREFIX, map)));
    var containers = new TreeSet<>(names);
    DeclaredProperties.byPrefix().forEach((prefix, options) -> options.forEach(option -> {
      names.add(DeclaredProperties.name(prefix, option));
      if (option.type() == Option.Type.LIST) containers.add(DeclaredProperties.name(prefix, option));
    }));
    var known = names.stream().map(ConfigurationPropertyName::of).toList();
    var parents = containers.stream().map(ConfigurationPropertyName::of).toList();
    var root = ConfigurationPropertyName.of(PREFIX);
    for (ConfigurationPropertySource source : sources) {
      if (!(source instanceof IterableConfigurationPropertySource listed)
          || !new UnboundElementsSourceFilter().apply(source)) {
        continue;
      }
      for (ConfigurationPropertyName name : listed.filter(root::isAncestorOf)) {
        if (known.contains(name) || parents.stream().anyMatch(parent -> parent.isAncestorOf(name))) continue;
        throw new ConfigException(name + " is not a property" + Nearest.hint(name.toString(), names) + origin(name));
      }
    }
  }

  private String origin(ConfigurationPropertyName name) {
    for (ConfigurationPropertySource source : sources) {
      ConfigurationProperty property = source.getConfigurationProperty(name);
      if (property != null && property.getOrigin() != null) return " (set in " + property.getOrigin() + ")";
    }
    return "";
  }
}
