package nokv.protocol.resp.commands.script;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.function.LongToIntFunction;

/**
 * Functions of Lua's C API, called without the JNI binding: its calls take several times as long, and it copies no
 * bytes, only text. {@code critical} calls are the fastest, but block garbage collection, so these functions must be
 * short, allocate no memory and raise no error.
 *
 * <p>Linking a signature takes 8 ms, so all functions share three of them. This works where the first arguments are
 * passed in registers, integers and doubles each in their own: functions ignore those they do not expect, and the upper
 * half of an {@code int} is not used. The native library exists for x86-64 and AArch64, and both systems do so.
 *
 * <p>Use this class after the native library was loaded.
 */
final class LuaApi {
  /** False if the native library does not export Lua's API, as on Windows. Only the JNI binding works then. */
  static final boolean AVAILABLE = SymbolLookup.loaderLookup().find("lua_gettop").isPresent();

  private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG;
  private static final ValueLayout.OfDouble DOUBLE = ValueLayout.JAVA_DOUBLE;
  static final FunctionDescriptor CRITICAL = FunctionDescriptor.of(LONG, LONG, LONG, LONG);
  private static final FunctionDescriptor CRITICAL_DOUBLE = FunctionDescriptor.of(DOUBLE, LONG, LONG, DOUBLE);
  private static final FunctionDescriptor NORMAL = LuaNativeLoader.SIGNATURE;
  private static final MemorySegment MEMORY = allMemory();
  private static final int RETURN_HOOK = 1 << 1;
  private static final int COUNT_HOOK = 1 << 3;

  static final MethodHandle GET_TOP = critical("lua_gettop", CRITICAL);
  static final MethodHandle SET_TOP = critical("lua_settop", CRITICAL);
  static final MethodHandle TYPE = critical("lua_type", CRITICAL);
  static final MethodHandle TO_BOOLEAN = critical("lua_toboolean", CRITICAL);
  private static final MethodHandle TO_NUMBER = critical("lua_tonumber", CRITICAL_DOUBLE);
  private static final MethodHandle LENGTH = critical("lua_objlen", CRITICAL);
  private static final MethodHandle ADDRESS = critical("lua_tolstring", CRITICAL);
  static final MethodHandle PUSH_NIL = critical("lua_pushnil", CRITICAL);
  static final MethodHandle PUSH_BOOLEAN = critical("lua_pushboolean", CRITICAL);
  private static final MethodHandle PUSH_NUMBER = critical("lua_pushnumber", CRITICAL_DOUBLE);
  static final MethodHandle PUSH_COPY = critical("lua_pushvalue", CRITICAL);
  static final MethodHandle PUSH_POINTER = critical("lua_pushlightuserdata", CRITICAL);
  static final MethodHandle INSERT = critical("lua_insert", CRITICAL);
  static final MethodHandle RAW_GET = critical("lua_rawget", CRITICAL);
  static final MethodHandle RAW_GET_ITEM = critical("lua_rawgeti", CRITICAL);
  static final MethodHandle NEXT = critical("lua_next", CRITICAL);

  private static final MethodHandle PUSH_STRING = find("lua_pushlstring", NORMAL);
  static final MethodHandle CREATE_TABLE = find("lua_createtable", NORMAL);
  static final MethodHandle RAW_SET = find("lua_rawset", NORMAL);
  static final MethodHandle RAW_SET_ITEM = find("lua_rawseti", NORMAL);
  static final MethodHandle CHECK_STACK = find("lua_checkstack", NORMAL);
  private static final MethodHandle PUSH_FUNCTION = find("lua_pushcclosure", NORMAL);
  private static final MethodHandle GET_HOOK = find("lua_gethook", NORMAL);
  private static final MethodHandle SET_HOOK = find("lua_sethook", NORMAL);
  static final MethodHandle PROTECTED_CALL = find("lua_pcall", NORMAL);
  private static final MethodHandle SET_ALLOCATOR = find("lua_setallocf", NORMAL);
  static final MethodHandle COLLECTOR = find("lua_gc", NORMAL);

  /** The allocator that Lua begins with. Its blocks must not go to another malloc, such as a preloaded one. */
  static final long DEFAULT_ALLOCATOR = AVAILABLE ? defaultAllocator() : 0;
  @SuppressWarnings("restricted")
  private static final MethodHandle REALLOCATE = AVAILABLE
      ? Linker.nativeLinker().downcallHandle(MemorySegment.ofAddress(DEFAULT_ALLOCATOR), NORMAL)
      : MethodHandles.empty(NORMAL.toMethodType());

  private LuaApi() {}

  @SuppressWarnings("restricted") // the start script enables native access for this module
  private static MemorySegment allMemory() {
    return MemorySegment.NULL.reinterpret(Long.MAX_VALUE);
  }

  private static MethodHandle critical(String name, FunctionDescriptor type) {
    return find(name, type, Linker.Option.critical(false));
  }

  @SuppressWarnings("restricted")
  private static MethodHandle find(String name, FunctionDescriptor type, Linker.Option... options) {
    return SymbolLookup.loaderLookup().find(name)
        .map(address -> Linker.nativeLinker().downcallHandle(address, type, options))
        .orElseGet(() -> MethodHandles.empty(type.toMethodType()));
  }

  private static long defaultAllocator() {
    long state = call(find("luaL_newstate", NORMAL), 0, 0, 0, 0);
    long address = call(find("lua_getallocf", NORMAL), state, 0, 0, 0);
    call(find("lua_close", NORMAL), state, 0, 0, 0);
    return address;
  }

  static long reallocate(long context, long block, long oldBytes, long bytes) {
    return call(REALLOCATE, context, block, oldBytes, bytes);
  }

  /**
   * Returns the address at which Lua can call the allocator.
   *
   * @param arena open until the state is closed
   */
  @SuppressWarnings("restricted")
  static long allocatorAddress(LuaAllocator allocator, Arena arena) {
    try {
      MethodHandle call = MethodHandles.lookup().findVirtual(LuaAllocator.class, "reallocate", NORMAL.toMethodType());
      return Linker.nativeLinker().upcallStub(call.bindTo(allocator), NORMAL, arena).address();
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  static void setAllocator(long state, long address) {
    call(SET_ALLOCATOR, state, address, 0, 0);
  }

  static double number(long state, int i) {
    try {
      return (double) TO_NUMBER.invokeExact(state, (long) i, 0.0);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns the bytes of a string. The value must not be a number, because Lua would convert it in place. */
  static byte[] bytes(long state, int i) {
    var bytes = new byte[LuaStack.checkCopy(call(LENGTH, state, i, 0))];
    long address = call(ADDRESS, state, i, 0);
    MemorySegment.copy(MEMORY, ValueLayout.JAVA_BYTE, address, bytes, 0, bytes.length);
    return bytes;
  }

  static void pushNumber(long state, double value) {
    try {
      double _ = (double) PUSH_NUMBER.invokeExact(state, 0L, value);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Pushes a string.
   *
   * @param buffer used for the copy if it is large enough
   */
  static void pushString(long state, byte[] bytes, int from, int length, MemorySegment buffer) {
    if (length > buffer.byteSize()) {
      try (Arena arena = Arena.ofConfined()) {
        pushString(state, bytes, from, length, arena.allocate(length));
      }
      return;
    }
    MemorySegment.copy(bytes, from, buffer, ValueLayout.JAVA_BYTE, 0, length);
    call(PUSH_STRING, state, buffer.address(), length, 0);
  }

  /**
   * Returns the address at which Lua can call a Java function.
   *
   * @param body takes the Lua state of the caller and returns the number of results on its stack; an exception would
   *     end the process
   * @param arena open for as long as Lua may call the function
   */
  @SuppressWarnings("restricted")
  static long functionAddress(LongToIntFunction body, Arena arena) {
    try {
      MethodHandle call = MethodHandles.lookup().findVirtual(LongToIntFunction.class, "applyAsInt",
          MethodType.methodType(int.class, long.class)).bindTo(body);
      return Linker.nativeLinker().upcallStub(call, FunctionDescriptor.of(ValueLayout.JAVA_INT, LONG), arena).address();
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Pops the upvalues of a function, and pushes the function. */
  static void pushFunction(long state, long address, int upvalues) {
    call(PUSH_FUNCTION, state, address, upvalues, 0);
  }

  /**
   * Makes Lua call the current hook when the running function returns.
   *
   * @param instructions number of instructions after which Lua calls the hook as well
   */
  static void hookReturn(long state, int instructions) {
    long hook = call(GET_HOOK, state, 0, 0, 0);
    call(SET_HOOK, state, hook, RETURN_HOOK | COUNT_HOOK, instructions);
  }

  /** Calls a critical function. */
  static long call(MethodHandle function, long state, long first, long second) {
    try {
      return (long) function.invokeExact(state, first, second);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  static long call(MethodHandle function, long state, long first, long second, long third) {
    try {
      return (long) function.invokeExact(state, first, second, third);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }
}
