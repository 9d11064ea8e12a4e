package nokv.protocol.resp.commands.script;

import java.util.ArrayDeque;
import java.util.BitSet;

/**
 * Rewrites Lua code so that no function that uses {@code ...} has named parameters. Lua 5.1.5 reserves no room for
 * those that a call leaves out, and writes past the end of its stack (CVE-2014-5461). It does reserve it for a function
 * that uses {@code arg} instead.
 *
 * <pre>
 * function f(a, b, ...) return g(...) end
 * function f(...) local a, b= ...; return g(("")[false](3,...)) end
 * </pre>
 *
 * {@code ("")[false]} is {@code select}, see sandbox.lua: a script can hide a name, but not the methods of strings.
 * Lines keep their numbers. {@link CompiledCode} names the functions, so the syntax is valid. It also checks the
 * result: a mistake here can refuse a script, but cannot let such a function pass.
 */
final class VarargRewriter {
  static final String REFUSAL = "a function with named parameters and '...' cannot be run safely as it is written; "
      + "declare it as function(...), and take its parameters from '...'";

  private final byte[] code;
  private final ByteBuilder out = new ByteBuilder();
  private int copied;
  /** Bounds of the current token. */
  private int start;
  private int end;

  private VarargRewriter(byte[] code, int from) {
    this.code = code;
    this.copied = from;
    this.end = from;
  }

  /** Returns false if the code has no function that could need a change. */
  static boolean hasThreeDots(byte[] code) {
    for (int i = 2; i < code.length; i++) if (code[i] == '.' && code[i - 1] == '.' && code[i - 2] == '.') return true;
    return false;
  }

  /** @param unsafe see {@link CompiledCode#unsafeFunctions} */
  static byte[] rewrite(byte[] code, int from, BitSet unsafe) {
    return new VarargRewriter(code, from).rewrite(unsafe);
  }

  private byte[] rewrite(BitSet unsafe) {
    // For each open block, the parameters of its function that became local variables.
    var moved = new ArrayDeque<Integer>();
    moved.push(0);
    int functions = 0;
    for (next(); start < code.length && !moved.isEmpty();) {
      if (is("...") && moved.getFirst() > 0) {
        moveVararg(moved.getFirst());
        continue;
      }
      if (is("function")) moved.push(unsafe.get(++functions) ? moveParameters() : 0);
      else if (is("if") || is("do")) moved.push(moved.getFirst());
      else if (is("end")) moved.pop();
      next();
    }
    return out.add(code, copied, code.length - copied).toBytes();
  }

  /** Turns the named parameters into local variables, and returns their number. */
  private int moveParameters() {
    boolean method = false;
    for (; !is("("); next()) {
      if (!is(":")) continue;
      method = true;
      replace(start, end, ".");
    }
    int list = end;
    next();
    replace(list, list, "...) local " + (!method ? "" : is("...") ? "self = " : "self, "));
    int moved = method ? 1 : 0;
    boolean hidden = false;
    for (; !is("..."); moved++) {
      // Lua declares a variable of this name after the parameters.
      hidden |= is("arg");
      next();
      int comma = start;
      next();
      if (is("...")) replace(comma, comma + 1, "=");
    }
    next();
    replace(start, end, hidden ? "; arg = nil;" : ";");
    return moved;
  }

  /** Replaces {@code ...} and moves to the next token. */
  private void moveVararg(int moved) {
    replace(start, end, "(\"\")[false](" + (moved + 1) + ",...)");
    next();
    // A statement that begins with a parenthesis would continue the call.
    if (is("(")) replace(start, start, ";");
  }

  private void replace(int first, int last, String text) {
    out.add(code, copied, first - copied).add(text);
    copied = last;
  }

  // ---- tokens

  private boolean is(String token) {
    if (end - start != token.length()) return false;
    for (int i = 0; i < token.length(); i++) if (code[start + i] != token.charAt(i)) return false;
    return true;
  }

  private int peek(int at) {
    return at < code.length ? code[at] & 0xff : -1;
  }

  /** Moves to the next token. Operators other than those of dots are read as single characters. */
  private void next() {
    if (start >= code.length) throw new LuaError(REFUSAL);
    skipSpaceAndComments();
    start = end;
    int first = peek(end);
    if (first < 0 || skipLongBracket()) return;
    end++;
    if (first == '"' || first == '\'') {
      while (code[end] != first) end += code[end] == '\\' ? 2 : 1;
      end++;
    } else if (isDigit(first) || first == '.' && isDigit(peek(end))) {
      while (isDigit(peek(end)) || peek(end) == '.') end++;
      if ((peek(end) == 'e' || peek(end) == 'E') && (peek(end + 1) == '+' || peek(end + 1) == '-')) end += 2;
      while (isInName(peek(end))) end++;
    } else if (first == '.') {
      while (peek(end) == '.' && end - start < 3) end++;
    } else if (isInName(first)) {
      while (isInName(peek(end))) end++;
    }
  }

  private void skipSpaceAndComments() {
    while (end < code.length) {
      if (peek(end) == ' ' || peek(end) >= '\t' && peek(end) <= '\r') {
        end++;
      } else if (peek(end) == '-' && peek(end + 1) == '-') {
        end += 2;
        if (skipLongBracket()) continue;
        while (end < code.length && code[end] != '\n' && code[end] != '\r') end++;
      } else {
        return;
      }
    }
  }

  /** Skips a text like {@code [==[ … ]==]}. Returns false if there is none. */
  private boolean skipLongBracket() {
    int level = bracketLevel(end, '[');
    if (level < 0) return false;
    end += level + 2;
    while (end < code.length && bracketLevel(end, ']') != level) end++;
    end += level + 2;
    return true;
  }

  /** Returns the number of equal signs between two such brackets, or -1 if there is something else. */
  private int bracketLevel(int at, char bracket) {
    if (peek(at) != bracket) return -1;
    int level = 0;
    while (peek(at + 1 + level) == '=') level++;
    return peek(at + 1 + level) == bracket ? level : -1;
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isInName(int c) {
    return c == '_' || c >= 128 || Character.isLetterOrDigit(c);
  }
}
