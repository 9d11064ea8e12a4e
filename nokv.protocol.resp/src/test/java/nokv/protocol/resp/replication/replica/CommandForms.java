package nokv.protocol.resp.replication.replica;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Builds calls of one command from the tree of its arguments in COMMAND DOCS: any choice of options, in any order, some
 * twice, with usual and edge values. The values refer to the keys of {@link #data}.
 */
final class CommandForms {
  private static final String MAX = Long.toString(Long.MAX_VALUE);
  private static final String MIN = "-" + MAX;
  /** Long enough for two servers to agree on the hour in which it ends. */
  private static final String TIME_TO_LIVE = "36000000";

  private final String name;
  private final Map<String, Object> docs;
  private final String group;
  private final Random random;
  /** How often each repeated argument occurs in the current form, so that counts such as numkeys are right. */
  private int repeats;

  /** @param name with its subcommand, as in {@code xgroup|create} */
  CommandForms(String name, Map<String, Object> docs, long seed) {
    this.name = name;
    this.docs = docs;
    group = (String) docs.get("group");
    random = new Random(seed + name.hashCode());
  }

  /** Returns a reply of names and values as a map. */
  static Map<String, Object> map(Object reply) {
    var map = new LinkedHashMap<String, Object>();
    List<?> items = (List<?>) reply;
    for (int i = 0; i < items.size(); i += 2) map.put((String) items.get(i), items.get(i + 1));
    return map;
  }

  /** Returns the commands that create the keys k1 and k2 of the command's type, and the list {@code other}. */
  List<String> data() {
    var commands = new ArrayList<>(List.of("FLUSHALL", "RPUSH other 2 1"));
    commands.addAll(switch (group) {
      case "string", "bitmap" -> List.of("SET k1 10", "SET k2 a");
      case "list" -> List.of("RPUSH k1 a b a c", "RPUSH k2 b");
      case "set" -> List.of("SADD k1 a b c", "SADD k2 b");
      case "sorted-set" -> List.of("ZADD k1 1 a 2 b 3 c", "ZADD k2 0 b 0 z");
      case "hash" -> List.of("HSET k1 a 1 b 2 c x", "HPEXPIREAT k1 4102444801000 FIELDS 1 b", "HSET k2 a 1");
      case "hyperloglog" -> List.of("PFADD k1 a b", "PFADD k2 b c");
      case "geo" -> List.of("GEOADD k1 13 38 a 15 37 b 13.1 38 c", "GEOADD k2 13 38 a");
      case "stream" -> List.of("XADD k1 1-1 a 1", "XADD k1 2-1 b 2", "XADD k1 3-1 c 3", "XGROUP CREATE k1 g 0",
          "XREADGROUP GROUP g a COUNT 2 STREAMS k1 >", "XADD k2 2-1 a 1", "XGROUP CREATE k2 g 0");
      default -> List.of("RPUSH k1 3 1 2", "SET k2 a");
    });
    commands.add("PEXPIREAT k2 4102444802000");
    return commands;
  }

  /** Returns the next form, with spaces between its words. */
  String next() {
    repeats = random.nextBoolean() ? 1 : 2;
    var parts = new ArrayList<String>();
    int firstOption = -1;
    for (Map<String, Object> argument : arguments(docs)) {
      if (has(argument, "optional") && random.nextInt(5) < 3) continue;
      if (firstOption < 0 && isNamed(argument)) firstOption = parts.size();
      parts.add(words(argument));
      // XGROUP of Redis refuses a repetition only by the number of arguments.
      if (isNamed(argument) && random.nextInt(15) == 0 && !name.startsWith("xgroup")) parts.add(words(argument));
    }
    if (firstOption >= 0 && random.nextBoolean()) Collections.shuffle(parts.subList(firstOption, parts.size()), random);
    parts.addFirst(name.replace('|', ' '));
    return String.join(" ", parts).trim().replaceAll(" +", " ");
  }

  private static List<Map<String, Object>> arguments(Map<String, Object> parent) {
    return ((List<?>) parent.getOrDefault("arguments", List.of())).stream().map(CommandForms::map).toList();
  }

  private static boolean has(Map<String, Object> argument, String flag) {
    return ((List<?>) argument.getOrDefault("flags", List.of())).contains(flag);
  }

  private static boolean isNamed(Map<String, Object> argument) {
    return argument.containsKey("token") || !arguments(argument).isEmpty() && isNamed(arguments(argument).getFirst());
  }

  private String words(Map<String, Object> argument) {
    var words = new ArrayList<String>();
    for (int i = 0; i < (has(argument, "multiple") ? repeats : 1); i++) {
      if (argument.get("token") instanceof String token && (i == 0 || has(argument, "multiple_token"))) {
        words.add(token);
      }
      List<Map<String, Object>> children = arguments(argument);
      switch ((String) argument.get("type")) {
        case "pure-token" -> {}
        case "oneof" -> words.add(words(children.get(random.nextInt(children.size()))));
        case "block" -> {
          for (var child : children) if (!has(child, "optional") || random.nextBoolean()) words.add(words(child));
        }
        default -> words.add(value((String) argument.get("name"), (String) argument.get("type")));
      }
    }
    return String.join(" ", words);
  }

  private String value(String argument, String type) {
    if (type.equals("key")) return pick("k1 k1 k2", "absent other");
    if (argument.matches("num(keys|fields|ids)")) return pick(Integer.toString(repeats), "0 -1 3");
    if (argument.equals("timeout") || argument.equals("milliseconds") && name.startsWith("xread")) {
      return type.equals("double") ? "0.001" : "1";
    }
    if (group.equals("stream") && argument.matches("start|end|(.*-|last)?id")) {
      return pick("1-1 2-1 3-1 9-1 0" + (name.equals("xreadgroup") ? " > > > > >" : ""),
          // These two look at the IDs only if key and group exist, which changes no data.
          name.matches("xdelex|xackdel") ? "0-0 2" : "- + $ 0-0 (1-1 2 9-*");
    }
    return switch (argument) {
      case "seconds", "milliseconds", "ttl" -> pick(TIME_TO_LIVE + " " + TIME_TO_LIVE + " 0", "-1 " + MAX + " " + MIN);
      case "unix-time-seconds" -> pick("4102444800 4102444900 1", "0 -1 " + MAX);
      case "unix-time-milliseconds" -> pick("4102444800000 4102444900000 1", "0 -1 " + MAX);
      case "min-idle-time" -> pick("0 " + TIME_TO_LIVE, "-1");
      case "cursor" -> "0";
      case "pid", "iid" -> pick("a", "b");
      // The first is that of 10. With a malformed one, SET of Redis can reply twice.
      case "ifdeq-digest", "ifdne-digest" ->
        pick("d0698444ed39c832 0000000000000000", name.equals("set") ? "0".repeat(16) : "1");
      case "group" -> pick("g", "absent");
      case "encoding" -> pick("u8 i5", "i64 u63 u64");
      case "type" -> pick("string list", "LIST");
      case "longitude", "latitude" -> pick("13 38", "0 -180 181");
      case "radius", "width", "height" -> pick("20 5000", "0 -1");
      case "threshold", "lowerbound", "upperbound" -> pick("0 1 2 12", "-1 2-1 1.5 " + MAX);
      case "min", "max", "start", "stop" -> type.equals("integer")
          ? integer()
          : pick(name.contains("lex") ? "- + [a (b [c" : "0 1 -1 2 (1 -inf +inf", "- + [a (b 1.5");
      // Redis would allocate as much.
      case "offset", "count" -> name.matches("setrange|setbit|bitfield|.rand.*") ? pick("0 1 2 9", "-1 -2") : integer();
      default -> switch (type) {
        case "integer" -> integer();
        case "double" -> pick("0 1 2.5 -1", "inf -inf nan 1e3 -0");
        case "pattern" -> pick("* a* k*", "# nosort");
        default -> pick("a b z 10", "\"\"");
      };
    };
  }

  private String integer() {
    return pick("0 1 1 2 5", "-1 -1 -2 " + MAX + " " + MIN);
  }

  private String pick(String usual, String edges) {
    String[] words = (random.nextInt(6) == 0 ? edges : usual).split(" ");
    return words[random.nextInt(words.length)];
  }
}
