package nokv.protocol.resp.commands.script;

import static nokv.protocol.resp.commands.script.LuaApi.call;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;
import party.iroiro.luajava.LuaNatives;
import party.iroiro.luajava.lua51.Lua51Natives;

/**
 * The stack of a Lua state or coroutine, through which Java and Lua exchange values. Strings are bytes. Indexes are
 * those of Lua's C API: 1 is the bottom, -1 the top. Frequent operations use {@link LuaApi} where it is available, all
 * others the JNI binding.
 *
 * @param buffer for copies of strings
 */
record LuaStack(LuaNatives natives, long state, MemorySegment buffer) {
  static final int NONE = -1;
  static final int NIL = 0;
  static final int BOOLEAN = 1;
  /** Scripts have one such value, cjson.null. */
  static final int LIGHT_USERDATA = 2;
  static final int NUMBER = 3;
  static final int STRING = 4;
  static final int TABLE = 5;
  /** Maximum size of what is copied from Lua at once. A full heap would end the server. */
  static final int MAX_COPY_BYTES = (int) Math.min(Runtime.getRuntime().maxMemory() / 4, 1 << 30);
  /** Significant digits of numbers that Lua converts to strings. */
  private static final int NUMBER_DIGITS = 14;
  private static final int ROOM = 8;
  private static final int REGISTRY_INDEX = -10000;
  /** Commands for Lua's garbage collector. */
  private static final int STOP_COLLECTOR = 0;
  private static final int RESTART_COLLECTOR = 1;
  private static final int COLLECT_GARBAGE = 2;
  private static final int COUNT_KILOBYTES = 3;
  private static final byte[] LITERAL = "return \"".getBytes(StandardCharsets.ISO_8859_1);

  /**
   * Returns the size of a copy.
   *
   * @throws LuaError if it is too large
   */
  static int checkCopy(long bytes) {
    if (bytes <= MAX_COPY_BYTES) return (int) bytes;
    throw new LuaError("the script passes more than " + (MAX_COPY_BYTES >> 20) + " MiB to the server at once; "
        + "use smaller pieces");
  }

  /** Returns true if a few more values fit. */
  boolean hasRoom() {
    if (LuaApi.AVAILABLE) return (int) call(LuaApi.CHECK_STACK, state, ROOM, 0, 0) != 0;
    return natives.lua_checkstack(state, ROOM) != 0;
  }

  int size() {
    return LuaApi.AVAILABLE ? (int) call(LuaApi.GET_TOP, state, 0, 0) : natives.lua_gettop(state);
  }

  void size(int values) {
    if (LuaApi.AVAILABLE) call(LuaApi.SET_TOP, state, values, 0);
    else natives.lua_settop(state, values);
  }

  void pop() {
    size(-2);
  }

  void pushCopy(int i) {
    if (LuaApi.AVAILABLE) call(LuaApi.PUSH_COPY, state, i, 0);
    else natives.lua_pushvalue(state, i);
  }

  void moveTopTo(int i) {
    if (LuaApi.AVAILABLE) call(LuaApi.INSERT, state, i, 0);
    else natives.lua_insert(state, i);
  }

  /** Pushes a value of the registry. */
  void pushReference(int reference) {
    pushRawItem(REGISTRY_INDEX, reference);
  }

  /** Calls the function below its arguments. Returns false, with the error on the top, if it fails. */
  boolean protectedCall(int arguments, int results) {
    long locale = LuaLocale.enter();
    try {
      return (LuaApi.AVAILABLE
          ? (int) call(LuaApi.PROTECTED_CALL, state, arguments, results, 0)
          : natives.lua_pcall(state, arguments, results, 0)) == 0;
    } finally {
      LuaLocale.leave(locale);
    }
  }

  int type(int i) {
    return LuaApi.AVAILABLE ? (int) call(LuaApi.TYPE, state, i, 0) : natives.lua_type(state, i);
  }

  boolean bool(int i) {
    return LuaApi.AVAILABLE ? (int) call(LuaApi.TO_BOOLEAN, state, i, 0) != 0 : natives.lua_toboolean(state, i) != 0;
  }

  double number(int i) {
    return LuaApi.AVAILABLE ? LuaApi.number(state, i) : natives.lua_tonumber(state, i);
  }

  /** Returns the bytes of a string. The value must not be a number, because the conversion would change it in place. */
  byte[] bytes(int i) {
    if (LuaApi.AVAILABLE) return LuaApi.bytes(state, i);
    ByteBuffer view = view(i);
    var bytes = new byte[checkCopy(view.remaining())];
    view.get(bytes);
    return bytes;
  }

  /** Returns a string without copying it. The buffer is valid while the string is on the stack. */
  ByteBuffer view(int i) {
    return natives.luaJ_todirectbuffer(state, i) instanceof ByteBuffer view ? view : ByteBuffer.allocate(0);
  }

  /** Returns the bytes of a string, or of a number as Lua writes it; null for other values. */
  byte @Nullable [] stringOrNumber(int i) {
    return switch (type(i)) {
      case STRING -> bytes(i);
      case NUMBER -> RedisNumbers.formatDouble(number(i), NUMBER_DIGITS).getBytes(StandardCharsets.ISO_8859_1);
      default -> null;
    };
  }

  /** Returns the name of a value's type, as in Lua's messages. */
  String typeName(int i) {
    int type = type(i);
    return type == NONE ? "no value" : natives.lua_typename(state, type);
  }

  String text(int i) {
    byte[] bytes = bytes(i);
    // A text is an error or a status, which is copied several times on its way to the client.
    if (bytes.length > MAX_COPY_BYTES / 8)
      throw new LuaError("the script has a message of more than " + (MAX_COPY_BYTES / 8 >> 20) + " MiB; shorten it");
    return new String(bytes, StandardCharsets.UTF_8);
  }

  void pushNil() {
    if (LuaApi.AVAILABLE) call(LuaApi.PUSH_NIL, state, 0, 0);
    else natives.lua_pushnil(state);
  }

  /** Pushes cjson.null. */
  void pushNull() {
    if (LuaApi.AVAILABLE) call(LuaApi.PUSH_POINTER, state, 0, 0);
    else natives.lua_pushlightuserdata(state, 0);
  }

  void pushBoolean(boolean value) {
    if (LuaApi.AVAILABLE) call(LuaApi.PUSH_BOOLEAN, state, value ? 1 : 0, 0);
    else natives.lua_pushboolean(state, value ? 1 : 0);
  }

  void pushNumber(double value) {
    if (LuaApi.AVAILABLE) LuaApi.pushNumber(state, value);
    else natives.lua_pushnumber(state, value);
  }

  void pushString(String ascii) {
    pushString(ascii.getBytes(StandardCharsets.ISO_8859_1));
  }

  void pushString(byte[] bytes, int from, int length) {
    if (LuaApi.AVAILABLE) LuaApi.pushString(state, bytes, from, length, buffer);
    else pushLiteral(bytes, from, length);
  }

  /** Pushes a string. The binding accepts only text, so other bytes are passed as a Lua literal that is compiled. */
  private void pushLiteral(byte[] bytes, int from, int length) {
    boolean plain = true;
    for (int i = from; i < from + length && plain; i++) plain = bytes[i] > 0;
    if (plain) {
      natives.luaJ_pushstring(state, new String(bytes, from, length, StandardCharsets.ISO_8859_1));
      return;
    }
    ByteBuffer source = ByteBuffer.allocateDirect(4 * length + LITERAL.length + 1).put(LITERAL);
    for (int i = from; i < from + length; i++) {
      switch (bytes[i]) {
        case 0 -> source.put((byte) '\\').put((byte) '0').put((byte) '0').put((byte) '0');
        case '\r' -> source.put((byte) '\\').put((byte) 'r');
        case '\n', '"', '\\' -> source.put((byte) '\\').put(bytes[i]);
        default -> source.put(bytes[i]);
      }
    }
    source.put((byte) '"').flip();
    if (!load(source, "=bytes") || !protectedCall(0, 1)) {
      throw new nokv.api.NoKVException("Lua ran out of memory for a string of " + length + " bytes");
    }
  }

  void pushString(byte[] bytes) {
    pushString(bytes, 0, bytes.length);
  }

  void pushTable(int items, int fields) {
    if (LuaApi.AVAILABLE) call(LuaApi.CREATE_TABLE, state, items, fields, 0);
    else natives.lua_createtable(state, items, fields);
  }

  /** Sets {@code table[key] = top} without metamethods, and pops the top. */
  void setField(int table, String key) {
    pushString(key);
    moveTopTo(-2);
    setEntry(table < 0 ? table - 1 : table);
  }

  /** Sets {@code table[i] = top}, and pops the top. */
  void setItem(int table, int i) {
    if (LuaApi.AVAILABLE) call(LuaApi.RAW_SET_ITEM, state, table, i, 0);
    else natives.lua_rawseti(state, table, i);
  }

  /** Sets {@code table[key] = value} without metamethods, and pops the key and the value on the top of the stack. */
  void setEntry(int table) {
    if (LuaApi.AVAILABLE) call(LuaApi.RAW_SET, state, table, 0, 0);
    else natives.lua_rawset(state, table);
  }

  /** Pops a key and pushes the next one and its value. Returns false and pushes nothing if there is none. */
  boolean next(int table) {
    return LuaApi.AVAILABLE ? (int) call(LuaApi.NEXT, state, table, 0) != 0 : natives.lua_next(state, table) != 0;
  }

  /** Pushes {@code top[key]} without metamethods. */
  void pushRawField(String key) {
    pushString(key);
    if (LuaApi.AVAILABLE) call(LuaApi.RAW_GET, state, -2, 0);
    else natives.luaJ_rawget(state, -2);
  }

  /** Pushes {@code top[i]}. */
  void pushRawItem(int i) {
    pushRawItem(-1, i);
  }

  void pushRawItem(int table, int i) {
    if (LuaApi.AVAILABLE) call(LuaApi.RAW_GET_ITEM, state, table, i);
    else natives.luaJ_rawgeti(state, table, i);
  }

  /** Returns the size of the whole state, garbage included. */
  int usedKilobytes() {
    return collector(COUNT_KILOBYTES);
  }

  void collectGarbage() {
    collector(COLLECT_GARBAGE);
  }

  /** Calls Lua's garbage collector with one of the commands of {@code lua_gc}. */
  private int collector(int command) {
    if (LuaApi.AVAILABLE) return (int) call(LuaApi.COLLECTOR, state, command, 0, 0);
    return natives instanceof Lua51Natives lua51 ? lua51.lua_gc(state, command, 0) : 0;
  }

  /**
   * Compiles a chunk and pushes it, or the error message. Lua's parser holds objects that its garbage collector does
   * not see, so the collector must not run meanwhile. {@code loadstring} in sandbox.lua does the same.
   *
   * @param code a direct buffer
   * @param name starts with {@code @} or {@code =}
   * @return false if there was an error
   */
  boolean load(ByteBuffer code, String name) {
    collector(STOP_COLLECTOR);
    long locale = LuaLocale.enter();
    try {
      return natives.luaJ_loadbuffer(state, code, code.remaining(), name) == 0;
    } finally {
      LuaLocale.leave(locale);
      collector(RESTART_COLLECTOR);
    }
  }

  /** Returns the {@link CompiledCode#unsafeFunctions} of the compiled code on the top of the stack. */
  BitSet unsafeFunctions() {
    if (natives.luaJ_dumptobuffer(state) instanceof ByteBuffer dump) return CompiledCode.unsafeFunctions(dump);
    throw new LuaError("not enough memory to check the code");
  }

  boolean load(byte[] code, int from, String name) {
    return load(ByteBuffer.allocateDirect(code.length - from).put(code, from, code.length - from).flip(), name);
  }
}
