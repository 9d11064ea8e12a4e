package nokv.redis.json;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import nokv.redis.CommandException;

/** Finds the first mistake in a text that {@link JsonReader} has refused, and describes it in Redis's words. */
final class SyntaxErrors {
  private final byte[] text;
  /** The number of bytes that were read. */
  private int at;

  private SyntaxErrors(byte[] text) {
    this.text = text;
  }

  /** @param otherwise the description for a text that is valid, but exceeds a limit of the parser */
  static String describe(byte[] text, int maxDepth, String otherwise) {
    var scan = new SyntaxErrors(text);
    try {
      scan.value(scan.token("a value"), maxDepth);
      scan.skipWhitespace();
      if (scan.at == text.length) return otherwise;
      scan.at++;
      return scan.error("trailing characters").text();
    } catch (CommandException e) {
      return e.text();
    }
  }

  private CommandException error(String what) {
    int line = 1;
    int lineStart = 0;
    for (int i = 0; i < at; i++) {
      if (text[i] != '\n') continue;
      line++;
      lineStart = i + 1;
    }
    return new CommandException(what + " at line " + line + " column " + (at - lineStart));
  }

  private void require(boolean condition, String otherwise) {
    if (!condition) throw error(otherwise);
  }

  private int next(String parsed) {
    if (at == text.length) throw error("EOF while parsing " + parsed);
    return text[at++] & 0xff;
  }

  private boolean accepts(String oneOf) {
    boolean found = at < text.length && oneOf.indexOf(text[at]) >= 0;
    if (found) at++;
    return found;
  }

  private void skipWhitespace() {
    while (at < text.length && " \t\r\n".indexOf(text[at]) >= 0) at++;
  }

  private int token(String parsed) {
    skipWhitespace();
    return next(parsed);
  }

  private void value(int first, int depthLeft) {
    switch (first) {
      case 'n' -> word("ull");
      case 't' -> word("rue");
      case 'f' -> word("alse");
      case '"' -> string();
      case '[', '{' -> container(first == '{', depthLeft);
      default -> number(first);
    }
  }

  private void word(String rest) {
    for (int i = 0; i < rest.length(); i++) require(next("a value") == rest.charAt(i), "expected ident");
  }

  private void container(boolean object, int depthLeft) {
    require(depthLeft > 0, "recursion limit exceeded");
    String parsed = object ? "an object" : "a list";
    char close = object ? '}' : ']';
    for (int c = token(parsed); c != close;) {
      if (object) {
        require(c == '"', "key must be a string");
        string();
        require(token(parsed) == ':', "expected `:`");
        c = token("a value");
      }
      value(c, depthLeft - 1);
      c = token(parsed);
      if (c == close) return;
      if (c != ',') throw error("expected `,` or `" + close + "`");
      c = token("a value");
      require(c != close, "trailing comma");
    }
  }

  private void number(int first) {
    int start = at - 1;
    require(first == '-' || first >= '0' && first <= '9', "expected value");
    if (first != '-') at--;
    if (accepts("0")) require(!accepts("0123456789"), "invalid number");
    else digits();
    if (accepts(".")) digits();
    if (accepts("eE")) {
      accepts("+-");
      digits();
    }
    double value = Double.parseDouble(new String(text, start, at - start, StandardCharsets.ISO_8859_1));
    require(Double.isFinite(value), "number out of range");
  }

  private void digits() {
    int first = next("a value");
    require(first >= '0' && first <= '9', "invalid number");
    while (at < text.length && text[at] >= '0' && text[at] <= '9') at++;
  }

  private void string() {
    for (int c; (c = next("a string")) != '"';) {
      require(c >= ' ', "control character (\\u0000-\\u001F) found while parsing a string");
      if (c != '\\') continue;
      c = next("a string");
      require("\"\\/bfnrtu".indexOf(c) >= 0, "invalid escape");
      char unit = c == 'u' ? hex() : 0;
      require(!Character.isLowSurrogate(unit), "lone leading surrogate in hex escape");
      if (!Character.isHighSurrogate(unit)) continue;
      require(next("a string") == '\\' && next("a string") == 'u', "unexpected end of hex escape");
      require(Character.isLowSurrogate(hex()), "lone leading surrogate in hex escape");
    }
  }

  private char hex() {
    var digits = new StringBuilder();
    for (int i = 0; i < 4; i++) digits.append((char) next("a string"));
    require(digits.chars().allMatch(HexFormat::isHexDigit), "invalid escape");
    return (char) HexFormat.fromHexDigits(digits);
  }
}
