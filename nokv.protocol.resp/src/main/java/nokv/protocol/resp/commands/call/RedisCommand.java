package nokv.protocol.resp.commands.call;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.IntStream;
import nokv.protocol.resp.commands.storage.record.ChangesName;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * A command: one row of the {@link CommandTable}.
 *
 * @param name in lower case; {@code container|name} for a subcommand
 * @param arity number of arguments including the name; negative = minimum
 * @param keySpecs positions of its keys
 * @param group as shown by COMMAND DOCS
 * @param module the name of its module in MODULE LIST; null = it is one of the server's own
 * @param categories its ACL categories, without @
 * @param access its access to the store, depending on the arguments
 * @param elements the arguments that name elements of its first key; null = none are declared
 * @param event the keyspace event of each key that it changes; empty = its handler names them, null = it has none
 * @param description what COMMAND DOCS and the command reference say about it
 * @param subcommands empty, except for a container such as CLIENT
 */
public record RedisCommand(String name, int arity, Set<Flag> flags, List<KeySpec> keySpecs, String group,
    @Nullable String module, Set<String> categories, Function<byte[][], Access> access, Handler handler,
    Prefetch.@Nullable Elements elements, @Nullable String event, CommandDescription description,
    List<RedisCommand> subcommands) {
  /**
   * Executes one call. Throws {@code RedisError} for an error reply and {@link nokv.api.NoKVException} if the store
   * fails.
   */
  @FunctionalInterface
  public interface Handler {
    void run(Call call);

    /** Refuses the streams of changes as the key at a position. */
    static Handler withoutChanges(int key, Handler handler) {
      return call -> {
        if (ChangesName.isOne(call.arg(key))) throw ChangesName.NOT_APPLICABLE;
        handler.run(call);
      };
    }
  }

  /** The position and use of a key in a call, see {@link KeySpec}. */
  public record KeyUse(int position, List<String> flags) {}

  private static final List<String> VALUE_OPTIONS_OF_SET = List.of("GET", "IFEQ", "IFNE", "IFDEQ", "IFDNE");
  private static final List<String> READ_AND_WRITE = List.of("RW", "access", "update");

  /** Compares by identity, because commands are keys of maps that are accessed for every call. */
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other;
  }

  @Override
  public int hashCode() {
    return name.hashCode();
  }

  public boolean has(Flag flag) {
    return flags.contains(flag);
  }

  public boolean accepts(int arguments) {
    return arity >= 0 ? arguments == arity : arguments >= -arity;
  }

  /** Returns the name of this subcommand's container; for other commands, their own name. */
  String container() {
    int bar = name.indexOf('|');
    return bar < 0 ? name : name.substring(0, bar);
  }

  /** Returns the positions of the keys among these arguments; none if the arguments are invalid. */
  public int[] keys(byte[][] args) {
    var positions = IntStream.builder();
    for (KeySpec spec : keySpecs) if (spec.describesKeys() && !spec.forEachKey(args, positions)) return new int[0];
    return positions.build().toArray();
  }

  public List<KeyUse> keyUses(byte[][] args) {
    var uses = new ArrayList<KeyUse>();
    for (KeySpec spec : keySpecs) {
      if (!spec.describesKeys()) continue;
      List<String> flags = spec.flags().contains("variable_flags") ? effectiveFlags(args) : spec.flags();
      if (!spec.forEachKey(args, position -> uses.add(new KeyUse(position, flags)))) return List.of();
    }
    return uses;
  }

  /**
   * Flags that depend on the arguments: SET reads only with GET or a condition on the value, BITFIELD does not write if
   * it only has GETs.
   */
  private List<String> effectiveFlags(byte[][] args) {
    if (has(Flag.OVERWRITES)) {
      for (int i = 3; i < args.length; i++) {
        for (String word : VALUE_OPTIONS_OF_SET) if (ByteString.isWord(args[i], word)) return READ_AND_WRITE;
      }
      return List.of("OW", "update");
    }
    for (int i = 2; i < args.length; i += 3) if (!ByteString.isWord(args[i], "GET")) return READ_AND_WRITE;
    return List.of("RO", "access");
  }

  /** Returns true if the command may be abandoned at any read. Those that administer the server wait instead. */
  public boolean mayStepAside() {
    return !keySpecs.isEmpty() || has(Flag.PROMPT) || has(Flag.SHORT);
  }

  /** Returns true if the command executes a script or a function. */
  public boolean runsScript() {
    return has(Flag.SCRIPTING) && !keySpecs.isEmpty();
  }

  // Key positions as COMMAND shows them for clients without support for key specifications

  private boolean hasSingleRange() {
    return keySpecs.size() == 1 && keySpecs.getFirst().isRange();
  }

  /** Returns true if the first argument is a key. */
  public boolean startsWithKey() {
    return !keySpecs.isEmpty() && keySpecs.getFirst().isRange() && keySpecs.getFirst().describesKeys()
        && keySpecs.getFirst().index() == 1;
  }

  /** Position of the first key of a consecutive range; 0 = no keys. */
  public int firstKey() {
    if (hasSingleRange()) return keySpecs.getFirst().index();
    return keySpecs.stream().filter(KeySpec::isRange).mapToInt(KeySpec::index).min().orElse(0);
  }

  /** Position of the last key; negative = counted from the end. */
  public int lastKey() {
    if (hasSingleRange()) return keySpecs.getFirst().last();
    return keySpecs.stream().filter(KeySpec::isRange).map(KeySpec::last).max(Integer::compareUnsigned).orElse(0);
  }

  public int keyStep() {
    return hasSingleRange() ? keySpecs.getFirst().step() : firstKey() == 0 ? 0 : 1;
  }
}
