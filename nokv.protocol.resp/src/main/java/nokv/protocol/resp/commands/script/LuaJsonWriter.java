package nokv.protocol.resp.commands.script;

import java.util.Arrays;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * Writes a Lua value as JSON. The open tables are on the Lua stack, so that nesting does not use up Java's: an array,
 * or an object and the key written last.
 */
final class LuaJsonWriter {
  private static final byte[] NULL = {'n', 'u', 'l', 'l'};
  private static final byte[] HEX = {'0', '1', '2', '3', '4', '5', '6', '7', '8', '9', 'a', 'b', 'c', 'd', 'e', 'f'};
  /** Length of an object, in contrast to an array. */
  private static final long OBJECT = -1;

  private final JsonLibrary settings;
  private final LuaStack stack;
  private final ByteBuilder out;
  private final Runnable progress;
  private int depth;
  /** Of each open table, the length and the number of items written. */
  private long[] lengths = new long[8];
  private int[] written = new int[8];

  LuaJsonWriter(JsonLibrary settings, LuaStack stack, ByteBuilder out, Runnable progress) {
    this.settings = settings;
    this.stack = stack;
    this.out = out;
    this.progress = progress;
  }

  /** Writes the value on the top of the stack, and pops it. */
  void write() {
    do {
      progress.run();
      if (stack.type(-1) == LuaStack.TABLE) {
        open();
      } else {
        scalar();
        stack.pop();
      }
    } while (pushNext());
  }

  private void open() {
    depth++;
    if (depth > settings.encodeDepth || !stack.hasRoom())
      throw new LuaError("Cannot serialise, excessive nesting (" + depth + ")");
    if (depth > lengths.length) {
      lengths = Arrays.copyOf(lengths, 2 * lengths.length);
      written = Arrays.copyOf(written, lengths.length);
    }
    long length = length();
    lengths[depth - 1] = length;
    written[depth - 1] = 0;
    out.add(length == OBJECT ? '{' : '[');
    if (length == OBJECT) stack.pushNil();
  }

  /** Pushes the next value of the open tables, and closes those that have none. Returns false at the end. */
  private boolean pushNext() {
    for (; depth > 0; depth--) {
      long length = lengths[depth - 1];
      int before = written[depth - 1]++;
      if (length == OBJECT ? stack.next(-2) : before < length) {
        if (before > 0) out.add(',');
        if (length == OBJECT) key();
        else stack.pushRawItem(before + 1);
        return true;
      }
      out.add(length == OBJECT ? '}' : ']');
      stack.pop();
    }
    return false;
  }

  /** Returns the length of the array on the top of the stack, or {@link #OBJECT}. */
  private long length() {
    double max = 0;
    double items = 0;
    stack.pushNil();
    while (stack.next(-2)) {
      double key = stack.type(-2) == LuaStack.NUMBER ? stack.number(-2) : 0;
      if (key < 1 || key > Integer.MAX_VALUE || Math.floor(key) != key) {
        stack.size(-3);
        return OBJECT;
      }
      max = Math.max(max, key);
      items++;
      stack.pop();
    }
    if (items == 0) return OBJECT;
    if (settings.sparseRatio > 0 && max > items * settings.sparseRatio && max > settings.sparseSafe) {
      if (!settings.convertSparse) throw refused(-1, "excessively sparse array");
      return OBJECT;
    }
    return (long) max;
  }

  private LuaError refused(int i, String reason) {
    return new LuaError("Cannot serialise " + stack.typeName(i) + ": " + reason);
  }

  private void key() {
    switch (stack.type(-2)) {
      case LuaStack.STRING -> string(stack.bytes(-2));
      case LuaStack.NUMBER -> {
        out.add('"');
        number(-2);
        out.add('"');
      }
      default -> throw refused(-2, "table key must be a number or string");
    }
    out.add(':');
  }

  private void scalar() {
    switch (stack.type(-1)) {
      case LuaStack.STRING -> string(stack.bytes(-1));
      case LuaStack.NUMBER -> number(-1);
      case LuaStack.BOOLEAN -> out.add(stack.bool(-1) ? "true" : "false");
      case LuaStack.NIL, LuaStack.LIGHT_USERDATA -> out.add(NULL);
      default -> throw refused(-1, "type not supported");
    }
  }

  private void number(int i) {
    double value = stack.number(i);
    if (Double.isFinite(value)) {
      out.add(RedisNumbers.formatDouble(value, settings.precision));
      return;
    }
    switch (settings.encodeInvalid) {
      case REFUSE -> throw refused(i, "must not be NaN or Inf");
      case NULL -> out.add(NULL);
      case KEEP -> out.add(Double.isNaN(value) ? "nan" : value > 0 ? "inf" : "-inf");
    }
  }

  private void string(byte[] text) {
    out.add('"');
    int from = 0;
    for (int i = 0; i < text.length; i++) {
      byte c = text[i];
      if (c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 127 || c < 0) continue;
      out.add(text, from, i - from).add('\\');
      escape(c);
      from = i + 1;
    }
    out.add(text, from, text.length - from).add('"');
  }

  private void escape(byte c) {
    switch (c) {
      case '"', '\\', '/' -> out.add(c);
      case '\b' -> out.add('b');
      case '\f' -> out.add('f');
      case '\n' -> out.add('n');
      case '\r' -> out.add('r');
      case '\t' -> out.add('t');
      default -> out.add("u00").add(HEX[c >> 4]).add(HEX[c & 15]);
    }
  }
}
