package nokv.protocol.resp.commands.call;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import nokv.protocol.resp.commands.call.RedisCommand.Handler;
import nokv.protocol.resp.wire.RedisError;

/**
 * Builds the command table: {@code commands.txt} describes the commands, and the code adds a handler for each by name.
 * Not thread-safe.
 */
public final class CommandTableBuilder {
  private static final String FILE = "/nokv/protocol/resp/commands/commands.txt";
  /** Access of a command for which the code determines it, call by call. */
  private static final String VARIES = "VARIES";
  private static final Set<String> FACTS = Set.of("time", "tips", "deprecated", "differs", "refused");

  private final Map<String, Handler> handlers = new HashMap<>();
  private final Map<String, Function<byte[][], Access>> accesses = new HashMap<>();
  /** By their notation, because most commands use one of a few. */
  private final Map<String, KeySpec> keySpecs = new HashMap<>();
  private boolean needsHandlers = true;

  /** Returns a table whose commands cannot be executed. It suffices to evaluate the rules of users. */
  public static CommandTable withoutHandlers() {
    var builder = new CommandTableBuilder();
    builder.needsHandlers = false;
    return builder.build();
  }

  /**
   * Adds the handler of one or more commands.
   *
   * @param names full names in lower case, separated by spaces
   * @throws IllegalStateException if one of them has a handler already
   */
  public void add(String names, Handler handler) {
    for (String name : names.split(" ")) {
      if (handlers.put(name, handler) != null) throw new IllegalStateException("two handlers for " + name);
    }
  }

  /**
   * Adds the handler of commands whose access the file leaves open.
   *
   * @param access their access to the store, depending on the arguments
   */
  public void add(String names, Handler handler, Function<byte[][], Access> access) {
    add(names, handler);
    for (String name : names.split(" ")) accesses.put(name, access);
  }

  /**
   * Returns the table of all commands. This builder can then not be used again.
   *
   * @throws IllegalStateException if a command has no handler, or a handler no command
   */
  public CommandTable build() {
    try (InputStream file = Objects.requireNonNull(CommandTableBuilder.class.getResourceAsStream(FILE), FILE)) {
      return build(new String(file.readAllBytes(), StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** @param text in the notation of the file */
  CommandTable build(String text) {
    var all = new ArrayList<RedisCommand>();
    var subcommands = new HashMap<String, List<RedisCommand>>();
    var descriptions = new HashMap<String, CommandDescription>();
    String group = "";
    // A tab separates the lines of an entry, because splitting at one character needs no regular expression
    for (String entry : text.replace("\n    ", " ").replace("\n  ", "\t").split("\n")) {
      if (entry.startsWith("[")) group = entry.substring(1, entry.length() - 1);
      if (entry.isEmpty() || entry.startsWith("#") || entry.startsWith("[")) continue;
      String[] lines = entry.split("\t");
      for (int i = CommandDescription.FIRST_FACT; i < lines.length; i++) lines[i] = resolve(lines[i], descriptions);
      var description = new CommandDescription(List.of(lines));
      String name = description.name();
      descriptions.put(name, description);
      int bar = name.indexOf('|');
      var siblings = bar < 0 ? all : Objects.requireNonNull(subcommands.get(name.substring(0, bar)), name);
      siblings.add(create(group, description, subcommands.computeIfAbsent(name, none -> new ArrayList<>())));
    }
    if (!handlers.isEmpty()) throw new IllegalStateException(FILE + ": no command for " + handlers.keySet());
    if (!accesses.isEmpty()) throw new IllegalStateException(FILE + ": not " + VARIES + ": " + accesses.keySet());
    return new CommandTable(all);
  }

  /** Replaces {@code fact = name} by that fact of the command. */
  private static String resolve(String line, Map<String, CommandDescription> before) {
    int space = line.indexOf(' ');
    String kind = line.substring(0, Math.max(space, 0));
    if (!FACTS.contains(kind)) throw new IllegalStateException(FILE + ": unknown fact: " + line);
    if (!line.startsWith("= ", space + 1)) return line;
    String name = line.substring(space + 3);
    CommandDescription other = before.get(name);
    String text = other == null ? null : other.fact(kind);
    if (text == null) throw new IllegalStateException(FILE + ": no fact '" + kind + "' of " + name + " before this");
    return kind + " " + text;
  }

  private RedisCommand create(String group, CommandDescription description, List<RedisCommand> subcommands) {
    String name = description.name();
    String execution = description.execution();
    if (execution.isEmpty()) {
      return new RedisCommand(name, -2, Set.of(), List.of(), group, Set.of("slow"), args -> Access.NONE,
          CommandTableBuilder::container, description, subcommands);
    }
    int bar = execution.indexOf(" | ");
    String[] words = (bar < 0 ? execution : execution.substring(0, bar)).split(" ");
    var specs = new ArrayList<KeySpec>();
    if (bar >= 0) {
      for (String spec : execution.substring(bar + 3).split(", ")) {
        specs.add(keySpecs.computeIfAbsent(spec, KeySpec::of));
      }
    }
    Set<Flag> flags = EnumSet.noneOf(Flag.class);
    for (int i = 2; i < words.length; i++) {
      if (words[i].indexOf('@') < 0) flags.add(Flag.valueOf(words[i].toUpperCase(Locale.ROOT)));
    }
    if (specs.stream().anyMatch(spec -> !spec.isRange())) flags.add(Flag.MOVABLEKEYS);
    Function<byte[][], Access> access = words[1].equals(VARIES)
        ? needsHandlers ? accesses.remove(name) : always(Access.NONE)
        : always(Access.valueOf(words[1]));
    if (access == null) throw new IllegalStateException(FILE + ": no code for the access of " + name);
    return new RedisCommand(name, Integer.parseInt(words[0]), flags, List.copyOf(specs), group,
        categories(group, flags, words), access, handler(description), description, subcommands);
  }

  private static Function<byte[][], Access> always(Access access) {
    return args -> access;
  }

  private static Set<String> categories(String group, Set<Flag> flags, String[] words) {
    var categories = new TreeSet<String>();
    switch (group) {
      case "server" -> {
        // no category
      }
      case "generic" -> categories.add("keyspace");
      case "sorted-set" -> categories.add("sortedset");
      case "transactions" -> categories.add("transaction");
      default -> categories.add(group);
    }
    if (flags.contains(Flag.WRITE)) categories.add("write");
    if (flags.contains(Flag.READONLY) && !group.equals("scripting")) categories.add("read");
    if (flags.contains(Flag.ADMIN)) categories.addAll(Set.of("admin", "dangerous"));
    if (flags.contains(Flag.PUBSUB)) categories.add("pubsub");
    if (flags.contains(Flag.BLOCKING)) categories.add("blocking");
    categories.add(flags.contains(Flag.FAST) ? "fast" : "slow");
    for (String word : words) {
      if (word.startsWith("@")) categories.add(word.substring(1));
      else if (word.startsWith("-@")) categories.remove(word.substring(2));
    }
    return categories;
  }

  private Handler handler(CommandDescription description) {
    if (!needsHandlers) return CommandTableBuilder::container;
    Handler handler = handlers.remove(description.name());
    String refusal = description.fact("refused");
    if (refusal != null) {
      var error = new RedisError(refusal);
      return call -> {
        if (handler != null) handler.run(call);
        throw error;
      };
    }
    if (handler == null) throw new IllegalStateException(FILE + ": no handler for " + description.name());
    return handler;
  }

  /** The handler of containers. Never called with a subcommand missing, because their arity is -2. */
  private static void container(Call call) {
    throw RedisError.SYNTAX;
  }
}
