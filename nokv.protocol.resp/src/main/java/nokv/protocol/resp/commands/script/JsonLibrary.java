package nokv.protocol.resp.commands.script;

import static nokv.protocol.resp.commands.script.LuaError.badArgument;

import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.ToIntFunction;

/** The cjson library as in Redis: encodes and decodes JSON with the settings of lua-cjson. */
final class JsonLibrary {
  /** Significant digits of numbers, unless a script sets fewer. */
  static final int MAX_PRECISION = 14;

  /** Treatment of numbers that JSON does not have. */
  enum InvalidNumbers {
    REFUSE, KEEP, NULL
  }

  private final Runnable progress;
  private final ByteBuilder builder = new ByteBuilder();

  boolean convertSparse;
  int sparseRatio = 2;
  int sparseSafe = 10;
  int encodeDepth = 1000;
  int precision = MAX_PRECISION;
  InvalidNumbers encodeInvalid = InvalidNumbers.REFUSE;
  private int decodeDepth = 1000;
  private boolean decodeInvalid = true;
  private boolean keepBuffer = true;

  /** @param progress called for each value; throws an error if the script must stop */
  JsonLibrary(Runnable progress) {
    this.progress = progress;
  }

  Map<String, ToIntFunction<LuaStack>> functions() {
    var functions = new LinkedHashMap<String, ToIntFunction<LuaStack>>();
    functions.put("encode", this::encode);
    functions.put("decode", this::decode);
    functions.put("encode_sparse_array", this::setSparseArray);
    functions.put("encode_max_depth", at -> {
      encodeDepth = integer(at, 1, 1, Integer.MAX_VALUE, encodeDepth, "encode_max_depth");
      return push(at, encodeDepth);
    });
    functions.put("decode_max_depth", at -> {
      decodeDepth = integer(at, 1, 1, Integer.MAX_VALUE, decodeDepth, "decode_max_depth");
      return push(at, decodeDepth);
    });
    functions.put("encode_number_precision", at -> {
      precision = integer(at, 1, 1, MAX_PRECISION, precision, "encode_number_precision");
      return push(at, precision);
    });
    functions.put("encode_keep_buffer", at -> {
      keepBuffer = flag(at, keepBuffer, "encode_keep_buffer");
      return push(at, keepBuffer);
    });
    functions.put("encode_invalid_numbers", this::setEncodeInvalid);
    functions.put("decode_invalid_numbers", at -> {
      decodeInvalid = flag(at, decodeInvalid, "decode_invalid_numbers");
      return push(at, decodeInvalid);
    });
    return functions;
  }

  byte[] settings() {
    int[] all = {convertSparse ? 1 : 0, sparseRatio, sparseSafe, encodeDepth, precision, encodeInvalid.ordinal(),
        decodeDepth, decodeInvalid ? 1 : 0, keepBuffer ? 1 : 0};
    ByteBuffer bytes = ByteBuffer.allocate(all.length * Integer.BYTES);
    bytes.asIntBuffer().put(all);
    return bytes.array();
  }

  /** Takes over a result of {@link #settings()}. */
  void settings(byte[] settings) {
    ByteBuffer all = ByteBuffer.wrap(settings);
    convertSparse = all.getInt() == 1;
    sparseRatio = all.getInt();
    sparseSafe = all.getInt();
    encodeDepth = all.getInt();
    precision = all.getInt();
    encodeInvalid = InvalidNumbers.values()[all.getInt()];
    decodeDepth = all.getInt();
    decodeInvalid = all.getInt() == 1;
    keepBuffer = all.getInt() == 1;
  }

  private int encode(LuaStack at) {
    if (at.size() != 1) throw badArgument(1, "encode", "expected 1 argument");
    builder.clear();
    new LuaJsonWriter(this, at, builder, progress).write();
    builder.moveTo(at);
    return 1;
  }

  private int decode(LuaStack at) {
    if (at.size() != 1) throw badArgument(1, "decode", "expected 1 argument");
    byte[] text = at.stringOrNumber(1);
    if (text == null) throw badArgument(1, "decode", "string expected, got " + at.typeName(1));
    builder.clear();
    new LuaJsonReader(text, at, builder, progress, decodeDepth, decodeInvalid).read();
    return 1;
  }

  private int setSparseArray(LuaStack at) {
    String name = "encode_sparse_array";
    convertSparse = flag(at, convertSparse, name);
    sparseRatio = integer(at, 2, 0, Integer.MAX_VALUE, sparseRatio, name);
    sparseSafe = integer(at, 3, 0, Integer.MAX_VALUE, sparseSafe, name);
    at.pushBoolean(convertSparse);
    at.pushNumber(sparseRatio);
    at.pushNumber(sparseSafe);
    return 3;
  }

  private int setEncodeInvalid(LuaStack at) {
    if (at.type(1) == LuaStack.STRING && at.text(1).equals("null")) {
      encodeInvalid = InvalidNumbers.NULL;
    } else if (at.type(1) > LuaStack.NIL) {
      encodeInvalid = flag(at, false, "encode_invalid_numbers") ? InvalidNumbers.KEEP : InvalidNumbers.REFUSE;
    }
    if (encodeInvalid != InvalidNumbers.NULL) return push(at, encodeInvalid == InvalidNumbers.KEEP);
    at.pushString("null");
    return 1;
  }

  private static int push(LuaStack at, int value) {
    at.pushNumber(value);
    return 1;
  }

  private static int push(LuaStack at, boolean value) {
    at.pushBoolean(value);
    return 1;
  }

  /** Returns an argument, or the current value if there is none. Messages name the first argument, as in Redis. */
  private static int integer(LuaStack at, int i, int low, int high, int current, String function) {
    if (at.type(i) <= LuaStack.NIL) return current;
    if (at.type(i) != LuaStack.NUMBER) throw badArgument(1, function, "number expected, got " + at.typeName(i));
    double value = at.number(i);
    if (value >= low && value <= high) return (int) value;
    throw badArgument(1, function, "expected integer between " + low + " and " + high);
  }

  /** Returns the first argument, or the current value if there is none. */
  private static boolean flag(LuaStack at, boolean current, String function) {
    return switch (at.type(1)) {
      case LuaStack.NONE, LuaStack.NIL -> current;
      case LuaStack.BOOLEAN -> at.bool(1);
      case LuaStack.STRING -> switch (at.text(1)) {
        case "on" -> true;
        case "off" -> false;
        default -> throw badArgument(1, function, "invalid option '" + at.text(1) + "'");
      };
      default -> throw badArgument(1, function, "string expected, got " + at.typeName(1));
    };
  }
}
