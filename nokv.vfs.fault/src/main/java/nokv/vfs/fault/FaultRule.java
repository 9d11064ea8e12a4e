package nokv.vfs.fault;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.regex.Pattern;
import nokv.api.ConfigException;
import nokv.spi.Option;
import nokv.spi.Options;
import org.jspecify.annotations.Nullable;

/**
 * Rule of the fault file system: when it applies and which fault it injects. Its state is the number of matching
 * operations and its own random generator, seeded from the file system's seed and the rule's index. Thread-safe.
 */
final class FaultRule {
  /** Injected fault. */
  enum Action {
    FAIL, DELAY, TEAR, FULL, NO_DESCRIPTORS, POWER_CUT;

    final String configName = name().toLowerCase(Locale.ROOT).replace('_', '-');

    boolean appliesTo(FileOperation operation) {
      return switch (this) {
        case TEAR -> operation == FileOperation.WRITE;
        case FULL -> operation.needsSpace();
        case NO_DESCRIPTORS -> operation.needsDescriptor();
        case FAIL, DELAY, POWER_CUT -> true;
      };
    }
  }

  private static final List<Option> OPTIONS = List.of(
      Option.oneOf("op", "", "the operation; default: all that the action applies to", FileOperation.configNames()
          .toArray(String[]::new)),
      Option.of("path", Option.Type.TEXT, "**", "glob for the end of the path, starting at a /"),
      Option.of("nth", Option.Type.INTEGER, "", "apply only to the n-th match, counted from 1"),
      Option.of("after", Option.Type.INTEGER, "", "apply to all matches after the n-th"),
      Option.of("probability", Option.Type.NUMBER, "", "apply to each match with this probability"),
      Option.of("while_exists", Option.Type.TEXT, "", "match only while this file exists"),
      Option.oneOf("action", "", "what happens", "fail", "delay", "tear", "full", "no-descriptors", "power-cut"),
      Option.of("delay", Option.Type.DURATION, "", "duration of action = delay"),
      Option.of(
          "survival", Option.Type.NUMBER, "",
          "probability that an unsynced piece survives action = power-cut; default: 0"));

  final int index;
  final Action action;
  final Duration delay;
  final double survival;
  private final String description;
  private final @Nullable FileOperation operation;
  private final Pattern path;
  private final @Nullable Path whileExists;
  private final long nth;
  private final long after;
  private final double probability;
  private final SplittableRandom random;
  private long matchCount;
  private long injectedCount;

  private FaultRule(int index, Options options, String where, long seed) {
    this.index = index;
    if (!options.has("action"))
      throw new ConfigException(
          where + " has no action; expected one of fail, delay, tear, full, no-descriptors, power-cut");
    action = Action.valueOf(options.text("action").toUpperCase(Locale.ROOT).replace('-', '_'));
    operation = options.has("op") ? FileOperation.of(options.text("op")) : null;
    path = glob(options.text("path"));
    whileExists = options.has("while_exists") ? Path.of(options.text("while_exists")) : null;
    nth = options.has("nth") ? options.integer("nth") : 0;
    after = options.has("after") ? options.integer("after") : 0;
    probability = options.has("probability") ? options.number("probability") : 1;
    delay = options.has("delay") ? options.duration("delay") : Duration.ZERO;
    survival = options.has("survival") ? options.number("survival") : 0;
    description = where + " " + options.asMap();
    random = new SplittableRandom(seed + (index + 1) * 0x9E3779B97F4A7C15L);
    check(options, where);
  }

  private void check(Options options, String where) {
    var triggers = new ArrayList<String>();
    for (String trigger : List.of("nth", "after", "probability")) if (options.has(trigger)) triggers.add(trigger);
    if (triggers.size() > 1)
      throw new ConfigException(
          where + " has " + String.join(" and ", triggers) + "; expected at most one of nth, after, probability");
    if (options.has("nth") && nth < 1) throw new ConfigException(where + ".nth is " + nth + ", expected 1 or more");
    if (after < 0) throw new ConfigException(where + ".after is " + after + ", expected 0 or more");
    if (!(probability >= 0 && probability <= 1))
      throw new ConfigException(where + ".probability is " + probability + ", expected 0 to 1");
    if (!(survival >= 0 && survival <= 1))
      throw new ConfigException(where + ".survival is " + survival + ", expected 0 to 1");
    if (action == Action.DELAY && !options.has("delay"))
      throw new ConfigException(where + " has action = delay but no delay; expected one such as delay = 10ms");
    if (action != Action.DELAY && options.has("delay"))
      throw new ConfigException(where + ".delay goes with action = delay, not with " + action.configName);
    if (action != Action.POWER_CUT && options.has("survival"))
      throw new ConfigException(where + ".survival goes with action = power-cut, not with " + action.configName);
    if (operation != null && !action.appliesTo(operation)) {
      var suited = new ArrayList<String>();
      for (FileOperation o : FileOperation.values()) if (action.appliesTo(o)) suited.add(o.configName);
      throw new ConfigException(
          where + ".op is \"" + operation.configName + "\", but action = " + action.configName + " suits "
              + String.join(", ", suited));
    }
  }

  /**
   * Parses rules from the config file.
   *
   * @throws ConfigException if a rule is invalid; the message names its index and the key
   */
  static List<FaultRule> parse(String where, List<?> raw, long seed) {
    var rules = new ArrayList<FaultRule>();
    for (Object item : raw) {
      String rule = where + "[" + rules.size() + "]";
      if (!(item instanceof Map<?, ?> map))
        throw new ConfigException(
            rule + " is \"" + item
                + "\", expected a block such as { op = sync, path = \"*.wal\", nth = 5, action = fail }");
      var keys = new LinkedHashMap<String, Object>();
      map.forEach((key, value) -> keys.put(String.valueOf(key), value));
      rules.add(new FaultRule(rules.size(), Options.parse(rule, OPTIONS, keys), rule, seed));
    }
    return List.copyOf(rules);
  }

  /**
   * Compiles a glob: {@code *} matches any text without /, {@code **} any text, {@code ?} one character but /. The
   * pattern matches the end of a path, beginning at its start or after a /.
   */
  private static Pattern glob(String glob) {
    var regex = new StringBuilder("(.*/)?");
    for (int i = 0; i < glob.length(); i++) {
      char c = glob.charAt(i);
      boolean twice = c == '*' && i + 1 < glob.length() && glob.charAt(i + 1) == '*';
      regex.append(twice ? ".*" : c == '*' ? "[^/]*" : c == '?' ? "[^/]" : Pattern.quote(String.valueOf(c)));
      if (twice) i++;
    }
    return Pattern.compile(regex.toString(), Pattern.DOTALL);
  }

  /** Returns true if the rule may delay reads of a file. */
  boolean delaysReads(String ofPath) {
    return action == Action.DELAY && (operation == null || operation == FileOperation.READ)
        && path.matcher(ofPath).matches();
  }

  /** Counts the operation if it matches. Returns true if the rule applies to it. */
  boolean isDue(FileOperation given, String onPath, @Nullable String orPath) {
    if (operation == null ? !action.appliesTo(given) : operation != given) return false;
    // A store truncates a file to undo a write that did not fit, which most file systems allow when they are full.
    if (operation == null && action == Action.FULL && given == FileOperation.TRUNCATE) return false;
    if (!path.matcher(onPath).matches() && (orPath == null || !path.matcher(orPath).matches())) return false;
    if (whileExists != null && !Files.exists(whileExists)) return false;
    synchronized (random) {
      matchCount++;
      boolean due = nth > 0
          ? matchCount == nth
          : matchCount > after && (probability == 1 || random.nextDouble() < probability);
      if (due) injectedCount++;
      return due;
    }
  }

  /**
   * Returns the random number of bytes that a torn write of {@code length} bytes writes, always fewer than
   * {@code length}.
   */
  long tornLength(long length) {
    synchronized (random) {
      return length == 0 ? 0 : random.nextLong(length);
    }
  }

  SplittableRandom splitRandom() {
    synchronized (random) {
      return random.split();
    }
  }

  long injectedCount() {
    synchronized (random) {
      return injectedCount;
    }
  }

  @Override
  public String toString() {
    synchronized (random) {
      return description + ", at its match " + matchCount;
    }
  }
}
