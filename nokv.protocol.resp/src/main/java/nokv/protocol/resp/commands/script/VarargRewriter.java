package nokv.protocol.resp.commands.script;

import java.util.ArrayDeque;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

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
 * Lines keep their numbers. The code must have been compiled before, because nothing here checks its syntax.
 */
final class VarargRewriter {
  /**
   * The function that a block belongs to.
   *
   * @param start position of its keyword
   * @param moved number of its parameters that became local variables
   */
  private record Owner(int start, int moved) {}

  private final byte[] code;
  private final int from;
  /** Starts of the functions that use {@code ...}. The first pass finds them, the second rewrites them. */
  private final BitSet varargs = new BitSet();
  private @Nullable ByteBuilder out;
  private int copied;
  /** Bounds of the current token. */
  private int start;
  private int end;

  private VarargRewriter(byte[] code, int from) {
    this.code = code;
    this.from = from;
    this.copied = from;
  }

  /** Returns the new code, or null if it can stay as it is. */
  static byte @Nullable [] rewrite(byte[] code, int from) {
    if (!hasThreeDots(code)) return null;
    var rewriter = new VarargRewriter(code, from);
    rewriter.pass();
    if (rewriter.varargs.isEmpty()) return null;
    rewriter.pass();
    return rewriter.out == null
        ? null
        : rewriter.out.add(code, rewriter.copied, code.length - rewriter.copied).toBytes();
  }

  private static boolean hasThreeDots(byte[] code) {
    for (int i = 2; i < code.length; i++) if (code[i] == '.' && code[i - 1] == '.' && code[i - 2] == '.') return true;
    return false;
  }

  private void pass() {
    var found = new BitSet();
    var blocks = new ArrayDeque<Owner>();
    blocks.push(new Owner(code.length, 0));
    end = from;
    for (next(); start < code.length;) {
      Owner owner = blocks.getFirst();
      if (is("...")) {
        if (owner.start < code.length) found.set(owner.start);
        if (owner.moved > 0) {
          moveVararg(owner.moved);
          continue;
        }
      } else if (is("function")) {
        int keyword = start;
        blocks.push(new Owner(keyword, varargs.get(keyword) ? moveParameters() : skipParameters()));
      } else if (is("if") || is("do")) {
        blocks.push(owner);
      } else if (is("end")) {
        blocks.pop();
      }
      next();
    }
    varargs.or(found);
  }

  private int skipParameters() {
    while (!is(")")) next();
    return 0;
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
    if (is("...") && !method) return skipParameters();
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
    if (out == null) out = new ByteBuilder();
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
    skipSpaceAndComments();
    start = end;
    int first = peek(end);
    if (first < 0 || skipLongBracket()) return;
    end++;
    if (first == '"' || first == '\'') {
      while (code[end] != first) end += code[end] == '\\' ? 2 : 1;
      end++;
    } else if (first == '.') {
      while (peek(end) == '.' && end - start < 3) end++;
    } else if (isInName(first)) {
      while (isInName(peek(end)) || first <= '9' && peek(end) == '.') end++;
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

  private static boolean isInName(int c) {
    return c == '_' || c >= 128 || Character.isLetterOrDigit(c);
  }
}
