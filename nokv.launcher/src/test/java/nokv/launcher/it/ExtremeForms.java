package nokv.launcher.it;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Builds a call for each argument of a command from the tree in COMMAND DOCS. In each call, that argument is
 * {@link #EXTREME}, and the others have values that the keys of {@link #data} accept.
 */
final class ExtremeForms {
  static final String EXTREME = "@";

  /** @param token null = it has none */
  private record Argument(String name, String type, String token, boolean optional, List<Argument> parts) {
    boolean contains(Argument leaf) {
      return isSame(leaf) || parts.stream().anyMatch(part -> part.contains(leaf));
    }

    /** Two arguments of one command may be equal. */
    @SuppressWarnings("ReferenceEquality")
    boolean isSame(Argument other) {
      return this == other;
    }
  }

  private final String name;
  private final String group;
  private final List<Argument> arguments;

  /** @param name with its subcommand, as in {@code xgroup|create} */
  ExtremeForms(String name, Map<String, Object> docs) {
    this.name = name;
    this.group = (String) docs.get("group");
    this.arguments = arguments(docs);
  }

  /** Returns a reply of names and values as a map. */
  static Map<String, Object> map(Object reply) {
    var map = new LinkedHashMap<String, Object>();
    List<?> items = (List<?>) reply;
    for (int i = 0; i < items.size(); i += 2) map.put((String) items.get(i), items.get(i + 1));
    return map;
  }

  private static List<Argument> arguments(Map<String, Object> parent) {
    return ((List<?>) parent.getOrDefault("arguments", List.of())).stream().map(ExtremeForms::map)
        .map(each -> new Argument((String) each.get("name"), (String) each.get("type"), (String) each.get("token"),
            ((List<?>) each.getOrDefault("flags", List.of())).contains("optional"), arguments(each)))
        .toList();
  }

  /** Returns the commands that create the key {@code k}, with the type of the command. */
  List<String> data() {
    if (name.startsWith("json.")) return List.of("JSON.SET k $ " + (name.contains("num") ? "2" : "[1,2,3]"));
    if (name.matches("[bc]f\\..*")) return name.endsWith("reserve") ? List.of() : List.of(name.charAt(0) + "f.add k a");
    return switch (group) {
      case "string", "bitmap" -> List.of("SET k 10");
      case "set" -> List.of("SADD k a b c");
      case "sorted-set" -> List.of("ZADD k 1 a 2 b 3 c");
      case "hash" -> List.of("HSET k a 1 b 2");
      case "hyperloglog" -> List.of("PFADD k a b");
      case "geo" -> List.of("GEOADD k 13 38 a 15 37 b");
      case "stream" -> List.of("XADD k 1-1 a 1", "XADD k 2-1 b 2", "XGROUP CREATE k g 0",
          "XREADGROUP GROUP g a STREAMS k >");
      default -> List.of("RPUSH k 3 1 2");
    };
  }

  /**
   * Returns two calls for each argument: with as few further options as possible, and with all.
   *
   * @param types selects the arguments by their type
   */
  List<String> calls(Predicate<String> types) {
    var leaves = new ArrayList<Argument>();
    addLeaves(arguments, leaves);
    return leaves.stream().filter(leaf -> types.test(leaf.type))
        .flatMap(leaf -> List.of(call(leaf, false), call(leaf, true)).stream()).distinct().toList();
  }

  private static void addLeaves(List<Argument> arguments, List<Argument> leaves) {
    for (Argument each : arguments) {
      if (each.parts.isEmpty() && !each.type.matches("key|pure-token")) leaves.add(each);
      addLeaves(each.parts, leaves);
    }
  }

  private String call(Argument extreme, boolean allOptions) {
    var words = new ArrayList<>(List.of(name.replace('|', ' ')));
    for (Argument each : arguments) add(each, extreme, allOptions, words);
    return String.join(" ", words);
  }

  private void add(Argument argument, Argument extreme, boolean allOptions, List<String> words) {
    if (argument.optional && !allOptions && !argument.contains(extreme)) return;
    if (argument.token != null) words.add(argument.token.isEmpty() ? "\"\"" : argument.token);
    switch (argument.type) {
      case "pure-token" -> {}
      case "block" -> argument.parts.forEach(part -> add(part, extreme, allOptions, words));
      case "oneof" -> add(argument.parts.stream().filter(part -> part.contains(extreme)).findFirst()
          .orElse(argument.parts.getFirst()), extreme, allOptions, words);
      default -> words.add(argument.isSame(extreme) ? EXTREME : usualValue(argument));
    }
  }

  private String usualValue(Argument argument) {
    if (argument.type.equals("key")) return "k";
    if (group.equals("stream") && argument.name.matches("start|end|(.*-|last)?id")) {
      return switch (name) {
        case "xadd" -> "*";
        case "xread" -> "$";
        case "xreadgroup" -> ">";
        default -> "2-1";
      };
    }
    return switch (argument.name) {
      case "group" -> "g";
      case "cursor" -> "0";
      case "path" -> "$";
      case "encoding" -> "i8";
      case "error_rate", "error" -> "0.01";
      case "script" -> "return(1)";
      case "min", "max", "start", "stop", "threshold" -> name.contains("lex") ? "[a" : "1";
      case "value", "increment", "decrement" -> "1";
      default -> switch (argument.type) {
        case "integer", "double" -> "1";
        case "unix-time" -> "4102444800000";
        case "pattern" -> "*";
        default -> "a";
      };
    };
  }
}
