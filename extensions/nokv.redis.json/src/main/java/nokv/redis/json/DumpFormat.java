package nokv.redis.json;

import nokv.redis.CommandException;
import nokv.redis.DumpInput;
import nokv.redis.DumpOutput;
import nokv.redis.RedisFormat;
import nokv.redis.RedisValue;
import nokv.redis.ValueBuilder;

/** Documents in DUMP and RDB files. Writes the encoding that all Redis servers with JSON read, and reads them all. */
final class DumpFormat implements RedisFormat {
  static final String NAME = "ReJSON-RL";
  /** RedisJSON 1: a tree of marked nodes. */
  private static final int NODES = 0;
  /** Previews of RedisJSON 2: the text, then optional names of an index. */
  private static final int INDEXED_TEXT = 2;
  /** From RedisJSON 2.0 to Redis 8.6: the text. */
  private static final int TEXT = 3;
  /** From Redis 8.8 on. */
  private static final int CBOR = 4;
  /** The marks of {@link #NODES}. */
  private static final int NULL = 1;
  private static final int STRING = 2;
  private static final int DOUBLE = 4;
  private static final int INTEGER = 8;
  private static final int BOOLEAN = 16;
  private static final int OBJECT = 32;
  private static final int ARRAY = 64;
  private static final int MEMBER = 128;

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public int version() {
    return TEXT;
  }

  @Override
  public int latestVersion() {
    return CBOR;
  }

  @Override
  public boolean isComplete(byte[] header) {
    return header.length > 0;
  }

  @Override
  public boolean supportsCopy() {
    return true;
  }

  @Override
  public void dump(RedisValue value, DumpOutput out) {
    var document = Document.of(value, new Budget(out::reserve));
    out.reserve(3 * document.bytes()); // its records, its text, and a copy of the exact length
    out.writeBytes(document.text(document.root()).toBytes());
  }

  @Override
  public void restore(DumpInput in, int version, ValueBuilder value) {
    try {
      read(in, version, value);
    } catch (CommandException e) {
      throw new IllegalArgumentException(e.text(), e); // Redis refuses it too, so RESTORE has its reply
    }
  }

  private static void read(DumpInput in, int version, ValueBuilder value) {
    var budget = new Budget(in::reserve);
    byte[] text = switch (version) {
      case NODES -> readNode(in, Document.MAX_DEPTH, budget, new TextBuffer(budget, 256)).text().toBytes();
      case INDEXED_TEXT, TEXT -> in.readBytes();
      case CBOR -> CborReader.toText(in.readBytes(), budget).toBytes();
      default -> throw new IllegalArgumentException("no release of Redis has the encoding version " + version);
    };
    if (version == INDEXED_TEXT && in.readLong() != 0) {
      in.readBytes();
      in.readBytes();
    }
    new Document(JsonReader.read(text, Document.MAX_DEPTH, "", budget), budget).writeTo(value);
  }

  private static TextBuffer readNode(DumpInput in, int depthLeft, Budget budget, TextBuffer out) {
    budget.allow(1);
    int mark = Math.clamp(in.readLong(), 0, MEMBER);
    return switch (mark) {
      case NULL -> out.add(Json.NULL);
      case STRING -> readString(in, budget, out);
      case DOUBLE -> out.add(Numbers.of(in.readDouble()));
      case INTEGER -> out.add(Numbers.of(in.readLong()));
      case BOOLEAN -> out.add(Json.of(in.readBytes()).equals(Json.of("1")) ? Json.TRUE : Json.FALSE);
      case OBJECT, ARRAY -> {
        if (depthLeft == 0) throw new IllegalArgumentException("it has more than " + Document.MAX_DEPTH + " levels");
        out.add(mark == OBJECT ? '{' : '[');
        for (long left = in.readLong(); left != 0; left--) {
          out.separate();
          if (mark == OBJECT && in.readLong() != MEMBER) throw new IllegalArgumentException("a member has no name");
          if (mark == OBJECT) readString(in, budget, out).add(':');
          readNode(in, depthLeft - 1, budget, out);
        }
        yield out.add(mark == OBJECT ? '}' : ']');
      }
      default -> throw new IllegalArgumentException("a node has an unknown mark");
    };
  }

  private static TextBuffer readString(DumpInput in, Budget budget, TextBuffer out) {
    byte[] string = in.readBytes();
    budget.allow(string.length);
    return out.addQuoted(string, 0, string.length);
  }
}
