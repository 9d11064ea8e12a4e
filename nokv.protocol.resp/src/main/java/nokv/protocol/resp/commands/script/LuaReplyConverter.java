package nokv.protocol.resp.commands.script;

import java.nio.charset.StandardCharsets;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** Converts command replies to Lua values and Lua values to replies, as specified in Redis's "Lua API reference". */
final class LuaReplyConverter {
  private static final RedisError TOO_DEEP = new RedisError("ERR reached lua stack limit");
  /** Maximum nesting depth; a deeper value would overflow the Java stack before Lua's. */
  private static final int MAX_DEPTH = 300;

  private LuaReplyConverter() {}

  // ---- to Lua

  /** Pushes an encoded reply as a Lua value. */
  static void push(LuaStack stack, byte[] reply) {
    new ReplyParser(stack, reply).value();
  }

  /** Field that marks an error already counted in the statistics. */
  private static final String COUNTED = "ignore_error_stats_update";

  /**
   * Pushes the value that redis.pcall returns for a failed command.
   *
   * @param text the error code and message, without the dash
   */
  static void pushError(LuaStack stack, String text) {
    stack.pushTable(0, 2);
    stack.pushBoolean(true);
    stack.setField(-2, COUNTED);
    stack.pushString(text.getBytes(StandardCharsets.UTF_8));
    stack.setField(-2, "err");
  }

  private static final class ReplyParser {
    private final LuaStack stack;
    private final byte[] reply;
    private int at;

    ReplyParser(LuaStack stack, byte[] reply) {
      this.stack = stack;
      this.reply = reply;
    }

    /** Reads a line and returns the start of its text. */
    private int line() {
      int from = at;
      while (reply[at] != '\r') at++;
      at += 2;
      return from;
    }

    private String text() {
      int from = line();
      return new String(reply, from, at - 2 - from, StandardCharsets.ISO_8859_1);
    }

    private long integer() {
      int from = line();
      return RedisNumbers.parseLong(reply, from, at - 2);
    }

    private int length() {
      return (int) integer();
    }

    void value() {
      if (!stack.hasRoom()) throw TOO_DEEP;
      byte type = reply[at++];
      switch (type) {
        case ':' -> stack.pushNumber(integer());
        case '+' -> single("ok");
        case '-' -> pushError(stack, text());
        case '(' -> single("big_number");
        case '$' -> bulk();
        case '*', '>' -> array();
        case '%' -> map();
        case '~' -> set();
        case '_' -> {
          line();
          stack.pushNil();
        }
        case '#' -> stack.pushBoolean(text().equals("t"));
        case ',' -> {
          stack.pushTable(0, 1);
          stack.pushNumber(real(text()));
          stack.setField(-2, "double");
        }
        case '=' -> verbatim();
        case '|' -> {
          for (int parts = 2 * length(); parts > 0; parts--) {
            value();
            stack.pop();
          }
          value();
        }
        default -> throw new IllegalStateException("unknown reply type " + (char) type);
      }
    }

    private static double real(String text) {
      return switch (text) {
        case "inf" -> Double.POSITIVE_INFINITY;
        case "-inf" -> Double.NEGATIVE_INFINITY;
        case "nan", "-nan" -> Double.NaN;
        default -> Double.parseDouble(text);
      };
    }

    private void single(String field) {
      int from = line();
      stack.pushTable(0, 1);
      stack.pushString(field);
      stack.pushString(reply, from, at - 2 - from);
      stack.setEntry(-3);
    }

    private void bulk() {
      int length = length();
      if (length < 0) {
        stack.pushBoolean(false);
        return;
      }
      stack.pushString(reply, at, length);
      at += length + 2;
    }

    private void array() {
      int length = length();
      if (length < 0) {
        stack.pushBoolean(false);
        return;
      }
      stack.pushTable(length, 0);
      for (int i = 1; i <= length; i++) {
        value();
        stack.setItem(-2, i);
      }
    }

    private void map() {
      int length = length();
      stack.pushTable(0, 1);
      stack.pushTable(0, length);
      for (int i = 0; i < length; i++) {
        value();
        value();
        stack.setEntry(-3);
      }
      stack.setField(-2, "map");
    }

    private void set() {
      int length = length();
      stack.pushTable(0, 1);
      stack.pushTable(0, length);
      for (int i = 0; i < length; i++) {
        value();
        stack.pushBoolean(true);
        stack.setEntry(-3);
      }
      stack.setField(-2, "set");
    }

    private void verbatim() {
      int length = length();
      stack.pushTable(0, 1);
      stack.pushTable(0, 2);
      stack.pushString(reply, at, 3);
      stack.setField(-2, "format");
      stack.pushString(reply, at + 4, length - 4);
      stack.setField(-2, "string");
      stack.setField(-2, "verbatim_string");
      at += length + 2;
    }
  }

  // ---- from Lua

  /**
   * Writes the value on the top of the stack as a reply, and pops it.
   *
   * @param resp3 true if the script selected RESP3: false is then a boolean, otherwise nil
   * @param progress runs for each value, and may throw. Tables that share their items are far larger as a reply
   */
  static void write(LuaStack stack, ReplyWriter reply, boolean resp3, Runnable progress) {
    write(stack, reply, new Conversion(resp3, progress), 0);
  }

  /** Returns the error that the table on the top of the stack represents, or null. */
  static @Nullable RedisError error(LuaStack stack) {
    if (stack.type(-1) != LuaStack.TABLE || !pushFieldOfType(stack, "err", LuaStack.STRING)) return null;
    String text = oneLine(stack);
    stack.pop();
    return isCounted(stack) ? RedisError.counted(text) : new RedisError(text);
  }

  /** Returns true if the table on the top of the stack is an error already counted in the statistics. */
  static boolean isCounted(LuaStack stack) {
    if (!pushFieldOfType(stack, COUNTED, LuaStack.BOOLEAN)) return false;
    stack.pop();
    return true;
  }

  private record Conversion(boolean resp3, Runnable progress) {}

  private static void write(LuaStack stack, ReplyWriter reply, Conversion how, int depth) {
    how.progress.run();
    if (depth > MAX_DEPTH || !stack.hasRoom()) {
      reply.error(TOO_DEEP.text());
      stack.pop();
      return;
    }
    switch (stack.type(-1)) {
      case LuaStack.STRING -> reply.bulk(stack.bytes(-1));
      case LuaStack.NUMBER -> reply.integer((long) stack.number(-1));
      case LuaStack.BOOLEAN -> {
        if (how.resp3) reply.bool(stack.bool(-1));
        else if (stack.bool(-1)) reply.integer(1);
        else reply.nil();
      }
      case LuaStack.TABLE -> writeTable(stack, reply, how, depth + 1);
      default -> reply.nil();
    }
    stack.pop();
  }

  private static void writeTable(LuaStack stack, ReplyWriter reply, Conversion how, int depth) {
    if (pushFieldOfType(stack, "err", LuaStack.STRING)) {
      reply.error(oneLine(stack));
    } else if (pushFieldOfType(stack, "ok", LuaStack.STRING)) {
      reply.simple(oneLine(stack));
    } else if (pushFieldOfType(stack, "double", LuaStack.NUMBER)) {
      reply.doubleNumber(stack.number(-1));
    } else if (pushFieldOfType(stack, "big_number", LuaStack.STRING)) {
      reply.bigNumber(oneLine(stack));
    } else if (pushFieldOfType(stack, "verbatim_string", LuaStack.TABLE)) {
      if (verbatim(stack, reply)) return;
      stack.pop();
      writeArray(stack, reply, how, depth);
      return;
    } else if (pushFieldOfType(stack, "map", LuaStack.TABLE)) {
      writeTableEntries(stack, reply, how, depth, true);
    } else if (pushFieldOfType(stack, "set", LuaStack.TABLE)) {
      writeTableEntries(stack, reply, how, depth, false);
    } else {
      writeArray(stack, reply, how, depth);
      return;
    }
    stack.pop();
  }

  /** Pushes the field if it has this type. */
  private static boolean pushFieldOfType(LuaStack stack, String field, int type) {
    stack.pushRawField(field);
    if (stack.type(-1) == type) return true;
    stack.pop();
    return false;
  }

  private static String oneLine(LuaStack stack) {
    return stack.text(-1).replace('\r', ' ').replace('\n', ' ');
  }

  private static boolean verbatim(LuaStack stack, ReplyWriter reply) {
    if (!pushFieldOfType(stack, "format", LuaStack.STRING)) return false;
    String format = stack.text(-1);
    stack.pop();
    if (!pushFieldOfType(stack, "string", LuaStack.STRING)) return false;
    reply.verbatim(format, stack.bytes(-1));
    stack.pop();
    stack.pop();
    return true;
  }

  /** Writes the entries of the table on the top of the stack: keys and values, or keys only. */
  private static void writeTableEntries(LuaStack stack, ReplyWriter reply, Conversion how, int depth, boolean values) {
    int count = 0;
    stack.pushNil();
    while (stack.next(-2)) {
      count++;
      stack.pop();
    }
    if (values) reply.map(count);
    else reply.set(count);
    stack.pushNil();
    while (stack.next(-2)) {
      stack.pushCopy(-2);
      write(stack, reply, how, depth);
      if (values) write(stack, reply, how, depth);
      else stack.pop();
    }
  }

  /** Writes the items from index 1 up to the first nil. */
  private static void writeArray(LuaStack stack, ReplyWriter reply, Conversion how, int depth) {
    int count = 0;
    while (true) {
      stack.pushRawItem(count + 1);
      boolean end = stack.type(-1) == LuaStack.NIL;
      stack.pop();
      if (end) break;
      count++;
    }
    reply.array(count);
    for (int i = 1; i <= count; i++) {
      stack.pushRawItem(i);
      write(stack, reply, how, depth);
    }
  }
}
