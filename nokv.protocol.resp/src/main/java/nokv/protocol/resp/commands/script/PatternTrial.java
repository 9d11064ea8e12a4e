package nokv.protocol.resp.commands.script;

import java.nio.ByteBuffer;

/**
 * Tries a Lua pattern before Lua does. Lua's matcher cannot be interrupted, and a short pattern can keep it busy for
 * years. This one takes the same steps, but ends if the script must stop. Results and errors are always Lua's.
 *
 * <p>Most searches need no trial, see {@link #safeLength}.
 */
final class PatternTrial {
  /** Number of steps that Lua's matcher may take without a trial: less than a second. */
  private static final double SAFE_STEPS = 2e8;
  private static final int MAX_CAPTURES = 32;
  private static final int NO_MATCH = -1;
  /** Lengths of captures that have none. */
  private static final int OPEN = -1;
  private static final int POSITION = -2;
  private static final LuaError MALFORMED = new LuaError("malformed pattern");

  private final byte[] pattern;
  private final ByteBuffer text;
  private final int length;
  private final Runnable progress;
  private final int[] starts = new int[MAX_CAPTURES];
  private final int[] lengths = new int[MAX_CAPTURES];
  private int captures;

  /**
   * @param pattern with few repetitions, because each takes a frame of the stack
   * @param progress called for each step; throws an error if the script must stop
   */
  PatternTrial(byte[] pattern, ByteBuffer text, Runnable progress) {
    this.pattern = pattern;
    this.text = text;
    this.length = text.limit();
    this.progress = progress;
  }

  /**
   * Returns the length of text up to which a pattern needs no trial. With d positions to choose (the start, and the end
   * of each repetition), there are at most (length + d)^d / d! attempts. Each optional item doubles that.
   */
  static double safeLength(byte[] pattern) {
    var items = new PatternTrial(pattern, ByteBuffer.allocate(0), () -> {});
    int choices = items.peek(0) == '^' ? 0 : 1;
    double attempts = SAFE_STEPS / (pattern.length + 1);
    // Nothing fails after the last repetition, so the matcher never returns to it.
    boolean endsWithRepetition = false;
    try {
      for (int p = 1 - choices; items.peek(p) != 0;) {
        int item = items.peek(p);
        int escaped = item == '%' ? items.peek(p + 1) : 0;
        if (item == '(' || item == ')') {
          p++;
          continue;
        }
        endsWithRepetition = false;
        if (escaped == 'b' || isDigit(escaped)) {
          choices++;
          p += escaped == 'b' ? 4 : 2;
        } else if (escaped == 'f') {
          p = items.classEnd(p + 2);
        } else {
          p = items.classEnd(p);
          endsWithRepetition = "*+-".indexOf(items.peek(p)) >= 0;
          if (endsWithRepetition) choices++;
          if (items.peek(p) == '?') attempts /= 2;
          if (endsWithRepetition || items.peek(p) == '?') p++;
        }
      }
    } catch (LuaError malformed) {
      return -1;
    }
    int degree = Math.max(1, endsWithRepetition ? choices - 1 : choices);
    for (int i = 2; i <= degree; i++) attempts *= i;
    return Double.isFinite(attempts) ? Math.pow(attempts, 1.0 / degree) - degree : -1;
  }

  /**
   * Searches for so many matches, as gmatch and gsub do. Returns early if the script must stop, or where Lua raises an
   * error.
   *
   * @param from counts from 0
   * @return where the search for the next match begins
   */
  int search(int from, int count) {
    int first = peek(0) == '^' ? 1 : 0;
    int at = from;
    try {
      for (int left = count; left > 0 && at <= length;) {
        captures = 0;
        int end = match(at, first);
        if (end != NO_MATCH) left--;
        at = Math.max(end, at + 1);
        if (first > 0) break;
      }
      return at;
    } catch (LuaError e) {
      return length + 1;
    }
  }

  /** Returns the end of the match of the pattern from p on with the text from s on. */
  private int match(int s, int p) {
    while (s != NO_MATCH) {
      progress.run();
      int item = peek(p);
      int escaped = item == '%' ? peek(p + 1) : 0;
      if (item == 0) return s;
      if (item == '(') return peek(p + 1) == ')' ? open(s, p + 2, POSITION) : open(s, p + 1, OPEN);
      if (item == ')') return close(s, p + 1);
      if (item == '$' && peek(p + 1) == 0) return s == length ? s : NO_MATCH;
      if (escaped == 'b') {
        s = balanced(s, peek(p + 2), peek(p + 3));
        p += 4;
      } else if (escaped == 'f') {
        if (peek(p + 2) != '[') throw MALFORMED;
        int end = classEnd(p + 2);
        if (isInSet(charAt(s - 1), p + 2, end - 1) || !isInSet(charAt(s), p + 2, end - 1)) return NO_MATCH;
        p = end;
      } else if (isDigit(escaped)) {
        s = repeated(s, escaped - '1');
        p += 2;
      } else {
        int end = classEnd(p);
        int suffix = peek(end);
        if (suffix == '*' || suffix == '+') return longest(s, p, end, suffix == '+' ? 1 : 0);
        if (suffix == '-') return shortest(s, p, end);
        if (suffix == '?') {
          int found = matchesOne(s, p, end) ? match(s + 1, end + 1) : NO_MATCH;
          if (found != NO_MATCH) return found;
          p = end + 1;
        } else {
          s = matchesOne(s, p, end) ? s + 1 : NO_MATCH;
          p = end;
        }
      }
    }
    return NO_MATCH;
  }

  private int longest(int s, int p, int end, int least) {
    int last = s;
    for (; matchesOne(last, p, end); last++) progress.run();
    for (; last >= s + least; last--) {
      int found = match(last, end + 1);
      if (found != NO_MATCH) return found;
    }
    return NO_MATCH;
  }

  private int shortest(int s, int p, int end) {
    for (int last = s;; last++) {
      int found = match(last, end + 1);
      if (found != NO_MATCH || !matchesOne(last, p, end)) return found;
    }
  }

  private int open(int s, int p, int kind) {
    if (captures == MAX_CAPTURES) throw MALFORMED;
    starts[captures] = s;
    lengths[captures++] = kind;
    int found = match(s, p);
    if (found == NO_MATCH) captures--;
    return found;
  }

  private int close(int s, int p) {
    int capture = captures - 1;
    while (capture >= 0 && lengths[capture] != OPEN) capture--;
    if (capture < 0) throw MALFORMED;
    lengths[capture] = s - starts[capture];
    int found = match(s, p);
    if (found == NO_MATCH) lengths[capture] = OPEN;
    return found;
  }

  private int repeated(int s, int capture) {
    if (capture < 0 || capture >= captures || lengths[capture] == OPEN) throw MALFORMED;
    if (lengths[capture] == POSITION || lengths[capture] > length - s) return NO_MATCH;
    for (int i = 0; i < lengths[capture]; i++) {
      progress.run();
      if (text.get(starts[capture] + i) != text.get(s + i)) return NO_MATCH;
    }
    return s + lengths[capture];
  }

  private int balanced(int s, int opening, int closing) {
    if (opening == 0 || closing == 0) throw MALFORMED;
    if (charAt(s) != opening) return NO_MATCH;
    for (int at = s + 1, depth = 1; at < length; at++) {
      progress.run();
      if (charAt(at) == closing) depth--;
      else if (charAt(at) == opening) depth++;
      if (depth == 0) return at + 1;
    }
    return NO_MATCH;
  }

  // ---- single characters

  /** Returns a byte of the pattern. As in C, 0 is its end. */
  private int peek(int p) {
    return p < pattern.length ? pattern[p] & 0xff : 0;
  }

  private int charAt(int s) {
    return s >= 0 && s < length ? text.get(s) & 0xff : 0;
  }

  /** Returns the end of the character, class or set that begins at p. */
  private int classEnd(int p) {
    if (peek(p) == '%' && peek(p + 1) == 0) throw MALFORMED;
    if (peek(p) != '[') return peek(p) == '%' ? p + 2 : p + 1;
    int at = peek(p + 1) == '^' ? p + 2 : p + 1;
    do {
      if (peek(at) == 0) throw MALFORMED;
      progress.run();
      at += peek(at) == '%' && peek(at + 1) != 0 ? 2 : 1;
    } while (peek(at) != ']');
    return at + 1;
  }

  private boolean matchesOne(int s, int p, int end) {
    if (s >= length) return false;
    int c = text.get(s) & 0xff;
    return switch (peek(p)) {
      case '.' -> true;
      case '%' -> isInClass(c, peek(p + 1));
      case '[' -> isInSet(c, p, end - 1);
      default -> peek(p) == c;
    };
  }

  /** Returns true if the set between these brackets has the character. */
  private boolean isInSet(int c, int opening, int closing) {
    boolean negated = peek(opening + 1) == '^';
    for (int p = opening + (negated ? 2 : 1); p < closing;) {
      int width = peek(p) == '%' ? 2 : peek(p + 1) == '-' && p + 2 < closing ? 3 : 1;
      if (width == 2 ? isInClass(c, peek(p + 1)) : peek(p) <= c && c <= peek(p + width - 1)) return !negated;
      p += width;
    }
    return negated;
  }

  private static boolean isInClass(int c, int name) {
    boolean negated = name >= 'A' && name <= 'Z';
    int lower = c | 0x20;
    boolean letter = lower >= 'a' && lower <= 'z';
    return switch (negated ? name | 0x20 : name) {
      case 'a' -> negated != letter;
      case 'c' -> negated != (c < ' ' || c == 127);
      case 'd' -> negated != isDigit(c);
      case 'l' -> negated != (letter && c == lower);
      case 'p' -> negated != (c > ' ' && c < 127 && !letter && !isDigit(c));
      case 's' -> negated != (c == ' ' || c >= '\t' && c <= '\r');
      case 'u' -> negated != (letter && c != lower);
      case 'w' -> negated != (letter || isDigit(c));
      case 'x' -> negated != (isDigit(c) || letter && lower <= 'f');
      case 'z' -> negated != (c == 0);
      default -> name == c;
    };
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }
}
