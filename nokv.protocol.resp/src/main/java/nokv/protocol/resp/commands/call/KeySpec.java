package nokv.protocol.resp.commands.call;

import java.util.List;
import java.util.function.IntConsumer;
import java.util.regex.Pattern;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * The positions of a command's keys among its arguments, and how they are used. Written in the command table as a
 * position and flags, {@code 1..-1/2 OW update}:
 *
 * <ul>
 * <li>{@code 1}: argument 1; {@code 1..-1}: from 1 to the last; {@code 1..-1/2}: every second of them;
 * <li>{@code #2}: the keys after argument 2, which contains their number; {@code #2/2}: each followed by a value;
 * <li>{@code STORE@6}: the argument after this keyword, which is searched from argument 6 on; {@code STORE@?}:
 * anywhere;
 * <li>{@code STREAMS@1/2}: the first half of all arguments after the keyword.
 * </ul>
 *
 * @param keyword null = the position is given by {@code index}
 * @param index of the first key, of the number of keys, or where the search for the keyword starts; -1 = anywhere
 * @param last position of the last key; negative = counted from the end
 * @param half true if the keys are followed by as many other arguments
 * @param flags Redis's words: RO, RW, OW or RM; access, update, insert, delete
 */
public record KeySpec(@org.jspecify.annotations.Nullable String keyword, int index, int last, int step,
    boolean counted, boolean half, List<String> flags) {
  private static final Pattern FORM = Pattern.compile(
      "(?:(?<keyword>[A-Z]+)@)?(?<counted>#)?(?<index>[0-9]+|\\?)"
          + "(?:\\.\\.(?<last>-?[0-9]+))?(?:/(?<step>[0-9]+))?(?<flags>( \\w+)+)");
  private static final int ANYWHERE = 2;

  static KeySpec of(String text) {
    var matcher = FORM.matcher(text);
    if (!matcher.matches()) throw new IllegalArgumentException("the keys \"" + text + "\" are invalid");
    String keyword = matcher.group("keyword");
    String step = matcher.group("step");
    int index = "?".equals(matcher.group("index")) ? -1 : Integer.parseInt(matcher.group("index"));
    int last = matcher.group("last") == null ? index : Integer.parseInt(matcher.group("last"));
    boolean half = keyword != null && step != null;
    return new KeySpec(keyword, index, last, step == null || half ? 1 : Integer.parseInt(step), matcher.group(
        "counted") != null, half, List.of(matcher.group("flags").trim().split(" ")));
  }

  /** Returns false for shard channels, which Redis Cluster distributes like keys. */
  boolean describesKeys() {
    return !flags.contains("not_key");
  }

  /** Returns true if the positions of the first and the last key describe all keys. */
  boolean isRange() {
    return keyword == null && !counted;
  }

  /** Returns true if the reply depends on the key's value or existence. */
  public static boolean reads(List<String> flags) {
    return flags.contains("access");
  }

  public static boolean writes(List<String> flags) {
    return flags.contains("update") || flags.contains("insert") || flags.contains("delete");
  }

  /**
   * Passes on the positions of the keys. Returns false if the arguments are invalid; the command itself then refuses
   * them.
   */
  boolean forEachKey(byte[][] args, IntConsumer found) {
    if (counted) return counted(args, found);
    if (keyword != null) return afterKeyword(args, keyword, found);
    int end = last >= 0 ? last : args.length + last;
    for (int i = index; i <= end && i < args.length; i += step) found.accept(i);
    return true;
  }

  private boolean counted(byte[][] args, IntConsumer found) {
    if (index >= args.length || !RedisNumbers.isLong(args[index])) return false;
    long n = RedisNumbers.parseLong(args[index], 0, args[index].length);
    if (n < 1 || n > (args.length - index - 1) / step) return false;
    for (int i = index + 1; i <= index + n * step; i += step) found.accept(i);
    return true;
  }

  private boolean afterKeyword(byte[][] args, String word, IntConsumer found) {
    int at = 0;
    for (int i = index < 0 ? ANYWHERE : index; i + 1 < args.length && (at == 0 || !half); i++) {
      if (ByteString.isWord(args[i], word)) at = i;
    }
    if (!half) {
      if (at > 0) found.accept(at + 1);
      return true;
    }
    int behind = args.length - at - 1;
    if (at == 0 || behind % 2 != 0) return false;
    for (int i = at + 1; i <= at + behind / 2; i++) found.accept(i);
    return true;
  }
}
