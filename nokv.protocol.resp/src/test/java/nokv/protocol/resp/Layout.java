package nokv.protocol.resp;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;

/**
 * The rows of {@link LayoutPromisesTest}: a value for each way in which a type is stored. The names tell the layout that
 * the server writes; {@link OldLayouts} turns it into the older one.
 */
enum Layout {
  SHORT_STRING(Type.STRING, 1, 20),
  LONG_STRING(Type.STRING, 1, 50_000),
  STRING_WITH_BODY(Type.STRING, 1, 140_000),
  STRING_IN_PIECES(Type.STRING, 2, 5000),
  PACKED_LIST(Type.LIST, 40, 8),
  LIST_OF_LEAVES(Type.LIST, 600, 150),
  LIST_OF_RUNS(Type.LIST, 80, 300),
  PACKED_SET(Type.SET, 40, 8),
  SET_OF_RECORDS(Type.SET, 140, 8),
  RANKED_SET(Type.SET, Layout.RANKED, 8),
  SET_OF_LONG_MEMBERS(Type.SET, 4, Layout.LONG),
  PACKED_SORTED_SET(Type.ZSET, 40, 8),
  SORTED_SET_OF_RECORDS(Type.ZSET, 140, 8),
  RANKED_SORTED_SET(Type.ZSET, Layout.RANKED, 8),
  SORTED_SET_OF_LONG_MEMBERS(Type.ZSET, 4, Layout.LONG),
  INLINE_HASH(Type.HASH, 40, 8),
  INLINE_HASH_WITH_EXPIRING_FIELDS(Type.HASH, 40, 8),
  HASH_OF_RECORDS(Type.HASH, 140, 8),
  HASH_WITH_EXPIRING_FIELDS(Type.HASH, 140, 8),
  RANKED_HASH(Type.HASH, Layout.RANKED, 8),
  HASH_OF_LONG_FIELDS(Type.HASH, 4, Layout.LONG),
  HASH_OF_LONG_EXPIRING_FIELDS(Type.HASH, 4, Layout.LONG),
  STREAM(Type.STREAM, 40, 8),
  SMALL_VALUE_OF_MODULE(Type.MODULE, 40, 8),
  LARGE_VALUE_OF_MODULE(Type.MODULE, 300, 8);

  /** Milliseconds of an expiry that no test reaches. */
  static final long FAR = 9_999_999_999_000L;
  private static final int RANKED = 4200;
  private static final int LONG = 66_000;

  final Type type;
  final int size;
  private final int elementBytes;

  Layout(Type type, int size, int elementBytes) {
    this.type = type;
    this.size = size;
    this.elementBytes = elementBytes;
  }

  boolean hasLongElements() {
    return elementBytes == LONG;
  }

  boolean hasExpiringFields() {
    return name().contains("EXPIRING");
  }

  /** Returns true if a test should create it only a few times. */
  boolean isCostly() {
    return size == RANKED || size * elementBytes > 80_000;
  }

  /** Returns so many elements in their order; other marks give other elements. */
  List<String> elements(char mark, int count) {
    String padding = "x".repeat(elementBytes - 7);
    return IntStream.range(0, count).mapToObj(i -> mark + Integer.toString(1_000_000 + i).substring(1) + padding)
        .toList();
  }

  List<String> elements() {
    return elements('a', size);
  }

  List<String> create(String key) {
    return create(key, elements());
  }

  /** Returns the commands that create the value. The score of a member, and the value of a field, is its number. */
  List<String> create(String key, List<String> elements) {
    var commands = new ArrayList<String>();
    switch (type) {
      case STRING -> elements.forEach(each -> commands.add((size == 1 ? "SET " : "APPEND ") + key + " " + each));
      case LIST -> commands.add("RPUSH " + key + words(elements));
      case SET -> commands.add("SADD " + key + words(elements));
      case ZSET -> commands.add("ZADD " + key + words(elements, each -> number(each) + " " + each));
      case HASH -> commands.add("HSET " + key + words(elements, each -> each + " " + number(each)));
      case MODULE -> commands.add("NOTE.PUT " + key + words(elements, each -> each + " " + number(each)));
      case STREAM -> {
        for (String each : elements) commands.add("XADD " + key + " " + id(each) + " field " + each);
        // The server's next ID is then the same each time.
        commands.add("XSETID " + key + " " + FAR + "-0");
        commands.add("XADD " + key + " IDMP producer " + elements.getFirst() + " * field value");
        commands.add("XGROUP CREATE " + key + " group 0");
        commands.add("XREADGROUP GROUP group consumer COUNT 10 STREAMS " + key + " >");
      }
    }
    if (hasExpiringFields()) commands.add("HPEXPIREAT " + key + " " + FAR + fields(elements));
    return commands;
  }

  /** Returns each way to remove the first elements, or as many others. */
  List<String> removals(String key, List<String> first) {
    int count = first.size();
    return switch (type) {
      case STRING -> List.of("GETDEL " + key, "DELEX " + key + " IFNE other");
      case LIST -> List.of("LPOP " + key + " " + count, "RPOP " + key + " " + count,
          "LTRIM " + key + " " + count + " -1", "LTRIM " + key + " 0 " + (-1 - count),
          "LMPOP 1 " + key + " LEFT COUNT " + count, "LREM " + key + " 1 " + first.getLast(), "BRPOP " + key + " 0",
          "BLMOVE " + key + " " + key + ":taken RIGHT LEFT 0");
      case SET -> List.of("SREM " + key + words(first), "SPOP " + key + " " + count,
          "SMOVE " + key + " " + key + ":taken " + first.getLast());
      case ZSET -> List.of("ZREM " + key + words(first), "ZPOPMIN " + key + " " + count, "BZPOPMAX " + key + " 0",
          "ZMPOP 1 " + key + " MAX COUNT " + count, "ZREMRANGEBYRANK " + key + " 0 " + (count - 1),
          "ZREMRANGEBYSCORE " + key + " -inf " + number(first.getLast()));
      case HASH -> List.of("HDEL " + key + words(first), "HGETDEL " + key + fields(first));
      case STREAM -> List.of("XDEL " + key + words(first, Layout::id), "XTRIM " + key + " MINID " + id(first.getLast())
          + "1", "XACKDEL " + key + " group IDS " + count + words(first, Layout::id),
          "XREADGROUP GROUP group consumer COUNT 1 STREAMS " + key + " >");
      case MODULE -> List.of("NOTE.REMOVE " + key + words(first));
    };
  }

  static int number(String element) {
    return Integer.parseInt(element.substring(1, 7));
  }

  private static String id(String element) {
    return number(element) + "-1";
  }

  static String fields(List<String> elements) {
    return " FIELDS " + elements.size() + words(elements);
  }

  private static String words(List<String> elements) {
    return words(elements, UnaryOperator.identity());
  }

  private static String words(List<String> elements, UnaryOperator<String> form) {
    return elements.stream().map(each -> " " + form.apply(each)).collect(Collectors.joining());
  }
}
