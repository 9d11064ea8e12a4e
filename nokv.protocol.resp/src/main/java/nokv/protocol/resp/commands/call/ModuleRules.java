package nokv.protocol.resp.commands.call;

import java.util.List;
import java.util.regex.Pattern;

/**
 * Checks the command table of a module. It may use only a part of the notation: the rest concerns connections and whole
 * databases. The methods throw an {@link IllegalArgumentException} that says what to write instead.
 */
final class ModuleRules {
  private static final String WORD = "[a-z0-9_.-]+";
  private static final Pattern NAME = Pattern.compile(WORD + "(\\|" + WORD + ")?");
  private static final Pattern ARITY = Pattern.compile("-?[1-9][0-9]{0,5}");
  private static final Pattern CATEGORY = Pattern.compile("-?@" + WORD);
  private static final Pattern KEYS_SEPARATOR = Pattern.compile(" \\| ");
  private static final List<String> ACCESSES = List.of("NONE", "READ", "UPDATE", "SERIAL", CommandTableBuilder.VARIES);
  private static final List<String> FLAGS = List.of("write", "readonly", "denyoom", "admin", "noscript", "blocking",
      "loading", "stale", "skip_monitor", "skip_slowlog", "fast", "no_multi", "may_replicate", "prompt", "short");
  private static final List<String> KEY_FLAGS = List.of("RO", "RW", "OW", "RM", "access", "update", "insert", "delete");

  private ModuleRules() {}

  /** Checks the words of an entry before it is parsed. */
  static void checkEntry(CommandDescription entry) {
    require(NAME.matcher(entry.name()).matches() && !entry.summary().isEmpty(),
        "expected a name in lower case, the arguments, a colon and a summary");
    require(entry.lines().size() > 1, "expected a second line that begins with two spaces");
    String deprecated = entry.fact("deprecated");
    require(deprecated == null || deprecated.contains(" "), "expected a version and a replacement after deprecated");
    require(entry.fact("event") == null, "a module names its events with call.nameEvents");
    if (entry.execution().isEmpty()) return;
    String[] words = words(entry);
    require(words.length > 1 && ARITY.matcher(words[0]).matches(),
        "expected version, arity, access and flags in the second line");
    require(ACCESSES.contains(words[1]), "the access is " + words[1] + ", expected one of " + ACCESSES);
    for (int i = 2; i < words.length; i++) {
      require(FLAGS.contains(words[i]) || CATEGORY.matcher(words[i]).matches(),
          "the flag " + words[i] + " is unknown, expected @category or one of " + FLAGS);
    }
  }

  /** Checks that flags, keys and access agree: replicas, read-only scripts and ACL rules rely on them. */
  static void checkCommand(RedisCommand command) {
    if (command.description().execution().isEmpty()) return;
    String access = words(command.description())[1];
    boolean writes = command.has(Flag.WRITE);
    require(writes || command.has(Flag.MAY_REPLICATE) ? ACCESSES.indexOf(access) > 1 : ACCESSES.indexOf(access) <= 1,
        "a command has the flag write if and only if its access is UPDATE, SERIAL or VARIES");
    require(!(writes && command.has(Flag.READONLY)), "the flags write and readonly exclude each other");
    require(!access.equals("NONE") || command.keySpecs().isEmpty(), "a command with keys needs an access but NONE");
    require(command.elements() == null || command.startsWithKey(), "a command with elements needs a key at position 1");
    for (String category : command.categories()) {
      require(CATEGORY.matcher("@" + category).matches() && !category.equals("all"),
          "the category \"" + category + "\" is invalid");
    }
    for (KeySpec keys : command.keySpecs()) {
      require(keys.index() != 0 && keys.step() > 0 && KEY_FLAGS.containsAll(keys.flags()),
          "expected keys from position 1 on, with flags of " + KEY_FLAGS);
      require(keys.flags().contains("RO") || KeySpec.writes(keys.flags()),
          "a key needs the flag RO, or one of update, insert and delete");
    }
  }

  private static String[] words(CommandDescription entry) {
    return KEYS_SEPARATOR.split(entry.execution(), 2)[0].split(" ");
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) throw new IllegalArgumentException(otherwise);
  }
}
