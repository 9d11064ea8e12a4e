package nokv.config;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigIncludeContext;
import com.typesafe.config.ConfigIncluder;
import com.typesafe.config.ConfigIncluderClasspath;
import com.typesafe.config.ConfigIncluderFile;
import com.typesafe.config.ConfigIncluderURL;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import nokv.runtime.text.TextInput;
import org.jspecify.annotations.Nullable;

/**
 * Reads a config file and the files that it includes.
 *
 * <p>An include that cannot be read is a problem, although HOCON ignores a missing one: the node would run without the
 * settings in it, such as a password.
 */
final class ConfigFiles {
  private static final List<String> EXTENSIONS = List.of(".conf", ".json", ".properties");
  /** Room for some 80,000 regions. */
  private static final int MAX_BYTES = 16 << 20;
  /** The HOCON library resolves each {@code +=} against all earlier ones. */
  private static final int MAX_APPENDS = 100;

  private final ConfigErrors problems;
  private final UnaryOperator<@Nullable String> variables;
  private final Collection<String> secretNames;

  /** @param secretNames parts of the names of options whose values no message may quote */
  ConfigFiles(ConfigErrors problems, UnaryOperator<@Nullable String> variables, Collection<String> secretNames) {
    this.problems = problems;
    this.variables = variables;
    this.secretNames = secretNames;
  }

  /** Parses a file without resolving its substitutions. Returns an empty object after reporting a problem. */
  ConfigObject read(Path file) {
    return read(file, ConfigSyntax.CONF, List.of());
  }

  /** @param including the files that include this one, from the first to the last */
  private ConfigObject read(Path file, ConfigSyntax syntax, List<Path> including) {
    String text;
    try {
      if (Files.size(file) > MAX_BYTES) {
        return refuse(file, "is larger than " + (MAX_BYTES >> 20) + " MiB, expected a config file");
      }
      // HOCON takes only a line feed for the end of a line, and so of a comment
      text = TextInput.decode(Files.readAllBytes(file)).replace("\r\n", "\n").replace('\r', '\n');
    } catch (IOException e) {
      return refuse(file, "cannot be read: " + reason(e));
    }
    if (syntax == ConfigSyntax.CONF && HoconText.countAppends(text) > MAX_APPENDS) {
      return refuse(file, "has \"+=\" more than " + MAX_APPENDS + " times, which takes too long to resolve; write the "
          + "values as one list: key = [a, b]");
    }
    return parse(file, text, syntax, including);
  }

  private ConfigObject parse(Path file, String text, ConfigSyntax syntax, List<Path> including) {
    if (syntax == ConfigSyntax.CONF && HoconText.describeCutValue(text, secretNames) instanceof String cut) {
      return refuse(file, Objects.requireNonNullElse(HoconText.describeRedisConfig(text), cut));
    }
    var options = ConfigParseOptions.defaults().setSyntax(syntax).setOriginDescription(file.toString())
        .setIncluder(new Includer(file, including));
    ConfigObject read;
    try {
      read = ConfigFactory.parseString(
          syntax == ConfigSyntax.CONF ? HoconText.prepare(file.toString(), text, variables, problems) : text, options)
          .root();
    } catch (ConfigException e) {
      return refuse(file, describe(e, file, text));
    } catch (InvalidPathException e) {
      return refuse(file, "includes a name that no file can have: " + e.getReason());
    }
    // to HOCON, "bind 127.0.0.1 ::1" is a key and a value
    if (read.keySet().stream().anyMatch(key -> key.contains(" "))
        && HoconText.describeRedisConfig(text) instanceof String message) {
      return refuse(file, message);
    }
    return read;
  }

  private ConfigObject refuse(Path file, String message) {
    problems.add(file + ": " + message);
    return ConfigFactory.empty().root();
  }

  private String describe(ConfigException e, Path file, String text) {
    if (HoconText.describeRedisConfig(text) instanceof String message) return message;
    boolean mayHaveSecret = secretNames.stream().anyMatch(text.toLowerCase(Locale.ROOT)::contains);
    return "is neither HOCON nor JSON: "
        + (mayHaveSecret ? lineOf(e) + HoconText.describeWithoutQuoting(e) : withoutFile(e, file));
  }

  /** Returns the line of an error as the beginning of a message; empty if it is not known. */
  static String lineOf(ConfigException e) {
    return e.origin() == null || e.origin().lineNumber() < 0 ? "" : "line " + e.origin().lineNumber() + ": ";
  }

  /** Returns the message in one line, without the name of the file at its beginning. */
  static String withoutFile(ConfigException e, Path file) {
    return HoconText.oneLine(e).replace(file.toString(), "").replaceFirst("^\\s*:\\s*", "");
  }

  private static String reason(IOException e) {
    return switch (e) {
      case NoSuchFileException _ -> "it does not exist";
      case AccessDeniedException _ -> "permission denied; run the command as a user who may read it, such as root";
      default -> String.valueOf(e.getMessage());
    };
  }

  /** Resolves the {@code include} statements of one file. */
  private final class Includer
      implements
        ConfigIncluder,
        ConfigIncluderFile,
        ConfigIncluderURL,
        ConfigIncluderClasspath {
    private final Path file;
    private final List<Path> including;
    private @Nullable ConfigIncluder fallback;

    Includer(Path file, List<Path> including) {
      this.file = file;
      this.including = new ArrayList<>(including);
      this.including.add(file.toAbsolutePath().normalize());
    }

    @Override
    public ConfigIncluder withFallback(ConfigIncluder other) {
      fallback = other;
      return this;
    }

    @Override
    public ConfigObject include(ConfigIncludeContext context, String name) {
      ConfigObject found = name.contains("://") ? null : files(file.resolveSibling(name));
      if (found != null) return found;
      // a URL, or a resource on the class path
      ConfigIncluder other = fallback;
      return other == null
          ? missing(name)
          : required(name, context, options -> other.include(context.setParseOptions(options), name));
    }

    @Override
    public ConfigObject includeURL(ConfigIncludeContext context, URL url) {
      return required(url.toString(), context, options -> ConfigFactory.parseURL(url, options).root());
    }

    @Override
    public ConfigObject includeResources(ConfigIncludeContext context, String name) {
      return required(name, context, options -> ConfigFactory.parseResources(name, options).root());
    }

    private ConfigObject required(String name, ConfigIncludeContext context,
        Function<ConfigParseOptions, ConfigObject> reader) {
      try {
        return reader.apply(context.parseOptions().setAllowMissing(false));
      } catch (ConfigException.IO e) {
        return missing(name);
      }
    }

    @Override
    public ConfigObject includeFile(ConfigIncludeContext context, File name) {
      ConfigObject found = files(name.toPath());
      return found != null ? found : missing(name.toString());
    }

    private ConfigObject missing(String name) {
      problems.add(file + ": includes \"" + name + "\", which does not exist");
      return ConfigFactory.empty().root();
    }

    /**
     * Returns the content of a file or, for a name without extension, of all files of that name; null if none exists.
     */
    private @Nullable ConfigObject files(Path name) {
      if (Files.isRegularFile(name)) return included(name);
      ConfigObject found = null;
      for (String extension : EXTENSIONS) {
        Path candidate = Path.of(name + extension);
        if (!Files.isRegularFile(candidate)) continue;
        ConfigObject next = included(candidate);
        found = found == null ? next : found.withFallback(next);
      }
      return found;
    }

    private ConfigObject included(Path name) {
      if (including.contains(name.toAbsolutePath().normalize())) {
        problems.add(file + ": includes \"" + name + "\", which includes this file");
        return ConfigFactory.empty().root();
      }
      return read(name, name.toString().endsWith(".json")
          ? ConfigSyntax.JSON
          : name.toString().endsWith(".properties") ? ConfigSyntax.PROPERTIES : ConfigSyntax.CONF, including);
    }
  }
}
