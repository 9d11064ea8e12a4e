package nokv.redis.json;

import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.LinkedHashMap;
import nokv.redis.CommandException;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.TokenStreamFactory;
import tools.jackson.core.json.JsonFactory;

/** Checks JSON text from a client or a file, and brings it into the form of {@link Json}. */
final class JsonReader {
  /** The levels of arrays and objects that Redis accepts in an argument. */
  static final int MAX_ARGUMENT_DEPTH = 127;
  /** A longer text is decoded piece by piece. */
  private static final int MAX_DECODED_CHARS = 64 << 10;
  /** Without a table of names, in which the names of all clients would stay. */
  private static final JsonFactory JACKSON = JsonFactory.builder()
      .disable(TokenStreamFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
      .streamReadConstraints(StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE)
          .maxNameLength(Integer.MAX_VALUE).build())
      .build();

  private final JsonParser parser;
  private final Budget budget;
  private final TextBuffer out;
  /** Hashes of the names in the objects that are open, to find duplicates. */
  private long[] names = new long[32];
  private int nameCount;

  private JsonReader(JsonParser parser, Budget budget, int length) {
    this.parser = parser;
    this.budget = budget;
    this.out = new TextBuffer(budget, length);
  }

  /**
   * Parses one value.
   *
   * @param errorPrefix stands before the description of a syntax error
   * @throws CommandException if the text is invalid
   */
  static Json read(byte[] text, int maxDepth, String errorPrefix, Budget budget) {
    budget.allow(text.length);
    return PlainText.read(text, maxDepth, budget) instanceof Json plain
        ? plain
        : parse(text, maxDepth, errorPrefix, budget);
  }

  /** Like {@link #read}, without the shortcut for plain texts. */
  static Json parse(byte[] text, int maxDepth, String errorPrefix, Budget budget) {
    budget.spend(3L * text.length); // the parser holds a whole string in UTF-16
    CharBuffer chars = checkUtf8(text);
    try (JsonParser parser = text.length <= MAX_DECODED_CHARS
        ? JACKSON.createParser(ObjectReadContext.empty(), chars.array(), 0, chars.position())
        : JACKSON.createParser(ObjectReadContext.empty(),
            new InputStreamReader(new ByteArrayInputStream(text), StandardCharsets.UTF_8))) {
      var reader = new JsonReader(parser, budget, text.length);
      if (parser.nextToken() == null) throw new IllegalArgumentException("no value");
      reader.value(maxDepth);
      if (parser.nextToken() != null) throw new IllegalArgumentException("several values");
      return reader.out.text();
    } catch (JacksonException e) {
      throw new CommandException(errorPrefix + SyntaxErrors.describe(text, maxDepth, e.getOriginalMessage()));
    } catch (IllegalArgumentException e) {
      throw new CommandException(errorPrefix + SyntaxErrors.describe(text, maxDepth, String.valueOf(e.getMessage())));
    }
  }

  /**
   * Returns the last characters of a text, which are all of a short one.
   *
   * @throws CommandException if it is not UTF-8
   */
  static CharBuffer checkUtf8(byte[] text) {
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    var in = ByteBuffer.wrap(text);
    var chars = CharBuffer.allocate(Math.min(text.length, MAX_DECODED_CHARS));
    CoderResult result;
    do {
      result = decoder.decode(in, chars.clear(), true);
    } while (result.isOverflow());
    if (result.isError()) throw new CommandException("Couldn't parse as UTF-8 string");
    return chars;
  }

  /** Copies the value at the current token. */
  private void value(int depthLeft) {
    JsonToken token = parser.currentToken();
    if (token.isStructStart() && depthLeft == 0) throw new IllegalArgumentException("too deep");
    switch (token) {
      case START_OBJECT -> object(depthLeft);
      case START_ARRAY -> {
        out.add('[');
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          out.separate();
          value(depthLeft - 1);
        }
        out.add(']');
      }
      case VALUE_STRING -> string();
      case VALUE_TRUE -> out.add(Json.TRUE);
      case VALUE_FALSE -> out.add(Json.FALSE);
      case VALUE_NULL -> out.add(Json.NULL);
      default -> {
        int start = out.size();
        out.addAscii(parser.getStringCharacters(), parser.getStringOffset(), parser.getStringLength());
        if (Numbers.isPlain(out.text().bytes, start, out.size())) return;
        out.truncate(start);
        out.add(Numbers.normalize(parser.getString()));
      }
    }
  }

  private void string() {
    out.addQuoted(parser.getStringCharacters(), parser.getStringOffset(), parser.getStringLength());
  }

  private void object(int depthLeft) {
    int start = out.add('{').size();
    int firstName = nameCount;
    while (parser.nextToken() != JsonToken.END_OBJECT) {
      int name = out.separate().size();
      string();
      addName(out.text().slice(name, out.size()));
      out.add(':');
      parser.nextToken();
      value(depthLeft - 1);
    }
    if (mayHaveDuplicates(firstName)) removeDuplicates(start);
    nameCount = firstName;
    out.add('}');
  }

  private void addName(Json name) {
    long hash = 0;
    for (int at = name.from; at < name.to; at++) hash = hash * 0x9e3779b97f4a7c15L + name.bytes[at];
    if (nameCount == names.length) {
      budget.spend(2L * nameCount * Long.BYTES);
      names = Arrays.copyOf(names, 2 * nameCount);
    }
    names[nameCount++] = hash;
  }

  private boolean mayHaveDuplicates(int first) {
    Arrays.sort(names, first, nameCount);
    for (int i = first + 1; i < nameCount; i++) if (names[i] == names[i - 1]) return true;
    return false;
  }

  /** As in Redis, a name keeps its first position and gets its last value. */
  private void removeDuplicates(int start) {
    Json members = new TextBuffer(budget, out.size() - start).add(out.text().slice(start, out.size())).text();
    var byName = new LinkedHashMap<Json, Json>();
    Items.visit(members, true, budget, item -> {
      budget.spend(4 * Budget.ITEM_BYTES);
      byName.put(item.name(), item.value());
      return true;
    });
    out.truncate(start);
    byName.forEach((name, value) -> out.separate().add(name).add(':').add(value));
  }
}
