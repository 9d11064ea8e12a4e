package nokv.protocol.resp.commands.script;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.IntBinaryOperator;
import java.util.function.ToIntFunction;
import java.util.regex.Pattern;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.MemoryBudget;
import org.jspecify.annotations.Nullable;
import party.iroiro.luajava.JFunction;
import party.iroiro.luajava.Lua;
import party.iroiro.luajava.LuaNatives;

/*
 * How scripts are sandboxed
 *
 * An instance is one Lua state: Lua 5.1 itself. sandbox.lua builds the environment of scripts: read-only, and without
 * files, modules, the debug library and binary code. The functions defined here are the only way out of it. They check
 * their arguments, and `callGuarded` turns every exception into a Lua error.
 *
 * Time limit: a Lua hook calls `tick` every 100,000 instructions, in every coroutine. If `tick` returns a reason, the
 * hook raises an error that pcall cannot catch. Lua does not call the hook in functions that run while an error is
 * raised, so scripts have no such functions: their xpcall is one of sandbox.lua. Nor does it call the hook inside its
 * libraries: `PatternTrial` ends long searches, and `LuaAllocator` whatever builds large strings.
 *
 * Lua's known defects are guarded in sandbox.lua and by `VarargRewriter`. docs/internals/decisions/0004-lua.md lists
 * them, and says why no other Lua is used.
 *
 * Failures of the store or the server end the transaction, so a script must not catch them. The first one is stored in
 * `failure`, every later call and tick is rejected, and `run` throws it after the script has ended.
 *
 * Invariants: one thread at a time uses an instance (`ScriptExecutor` holds a lock); the Lua stack is empty
 * between runs; after sandbox.lua, nothing here reads or writes Lua globals.
 */
public final class LuaSandbox implements AutoCloseable {
  private static final long RANDOM_MULTIPLIER = 0x5DEECE66DL;
  private static final long RANDOM_MASK = (1L << 48) - 1;
  /** Result of a function that raises the error on the top of the stack. */
  private static final int RAISE_ERROR = -1;
  /** Memory limit of a state, checked at each tick; the running script is ended when it is exceeded. */
  static final int MAX_KILOBYTES = Math.clamp(MemoryBudget.nativeBytes() / 2 >> 10, 8 << 10, 512 << 10);
  /** Limit between two ticks. Lua needs up to four times the size of a string to build it. */
  private static final long MAX_PEAK_BYTES = Math.clamp(MemoryBudget.nativeBytes(), 2L * MAX_KILOBYTES << 10,
      4L * MAX_KILOBYTES << 10);
  private static final String TOO_LARGE = "the script uses more than " + MAX_KILOBYTES / 1024 + " MiB";
  /** Interval of the hook. */
  private static final int HOOK_INSTRUCTIONS = 100_000;
  /** Number of values that the libraries convert between checks for a reason to stop. */
  private static final int VALUES_BETWEEN_CHECKS = 1 << 12;
  private static final int BUFFER_BYTES = 64 << 10;
  /**
   * Maximum length of code. The lexer counts in 32 bits, and no hook ends a long compilation. A stored library cannot
   * be longer by default.
   */
  private static final int MAX_CODE_BYTES = 64 << 20;
  /** First byte of compiled code. Lua does not verify it. */
  private static final byte BINARY_CODE = 27;
  private static final int REGISTRY_INDEX = -10000;
  private static final int UPVALUE_INDEX = -10003;
  private static final int ALL_RESULTS = -1;
  private static final Pattern INTEGER = Pattern.compile("-?\\d+");

  /**
   * A function that a library registered.
   *
   * @param callback its reference in the Lua state
   */
  public record RegisteredFunction(String name, @Nullable String description, List<String> flags, int callback) {}

  private final ScriptRunner scripts;
  /** Not an automatic one: its functions refer to this object, so that it would never be freed. */
  private final Arena arena = Arena.ofShared();
  private final Lua lua;
  private final LuaNatives natives;
  private final LuaStack stack;
  private final LuaAllocator allocator;
  private final int runScript;
  private final int runCallback;
  private final int runLibrary;
  /** The functions of all libraries that cjson.new has made, by name. */
  private final Map<String, Long> newJsonFunctions = new HashMap<>();
  private long random;
  private int values;
  private volatile long usedBytes;
  private @Nullable RuntimeException failure;

  LuaSandbox(ScriptRunner scripts, long seed) {
    this.scripts = scripts;
    lua = LuaNativeLoader.createState();
    natives = lua.getLuaNatives();
    stack = new LuaStack(natives, lua.getPointer(), arena.allocate(BUFFER_BYTES));
    allocator = new LuaAllocator(stack, arena, MAX_PEAK_BYTES, this::mustStop);
    random = seed & RANDOM_MASK;
    lua.openLibraries();
    int functions = createHostFunctions();
    pushJson(stack, (name, body) -> pushFunction(stack, body));
    int json = lua.ref();
    pushMsgpack();
    int msgpack = lua.ref();
    int struct = loadModule("struct.lua", functions);
    int entry = loadModule("sandbox.lua", functions, json, msgpack, struct);
    runScript = field(entry, "script");
    runCallback = field(entry, "call");
    runLibrary = field(entry, "library");
    usedBytes = stack.usedKilobytes() * 1024L;
  }

  /** Returns the size of the Lua state after the last script. Thread-safe. */
  long usedBytes() {
    return usedBytes;
  }

  /** Runs a file of this package with these arguments, and returns a reference to its result. */
  private int loadModule(String file, int... arguments) {
    byte[] code;
    try (var in = LuaSandbox.class.getResourceAsStream(file)) {
      if (in == null) throw new IllegalStateException(file + " is missing from the jar");
      code = in.readAllBytes();
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
    if (!stack.load(code, 0, "=" + file)) throw new IllegalStateException(stack.text(-1));
    for (int argument : arguments) stack.pushReference(argument);
    if (!stack.protectedCall(arguments.length, 1)) throw new IllegalStateException(stack.text(-1));
    return lua.ref();
  }

  private int field(int table, String name) {
    stack.pushReference(table);
    stack.pushRawField(name);
    int field = lua.ref();
    stack.size(0);
    return field;
  }

  // ---- functions for Lua

  private int createHostFunctions() {
    stack.pushTable(0, 16);
    defineFunction("call", at -> call(at) ? RAISE_ERROR : 1);
    defineFunction("pcall", at -> {
      call(at);
      return 1;
    });
    defineFunction("tick", this::tick);
    defineFunction("watchMemory", at -> {
      allocator.watch();
      return 0;
    });
    defineFunction("allowed", this::checkAllowed);
    defineFunction("sha1", at -> {
      at.pushString(sha1(toBytes(at, 1, at.type(1))));
      return 1;
    });
    defineFunction("setresp", at -> {
      scripts.selectProtocol((int) at.number(1));
      return 0;
    });
    defineFunction("log", at -> {
      scripts.log((int) at.number(1), at.text(2));
      return 0;
    });
    defineFunction("random", at -> {
      at.pushNumber((double) (nextRandom() % Integer.MAX_VALUE) / Integer.MAX_VALUE);
      return 1;
    });
    defineFunction("randomseed", at -> {
      random = ((long) at.number(1) << 16) + 0x330E & RANDOM_MASK;
      return 0;
    });
    defineFunction("wrap", this::wrap);
    defineFunction("guard", at -> {
      if (guard(at, at.bytes(1), 0, at.text(2))) return 1;
      at.pushNil();
      at.moveTopTo(-2);
      return 2;
    });
    defineFunction("safeLength", at -> {
      at.pushNumber(PatternTrial.safeLength(at.bytes(1)));
      return 1;
    });
    defineFunction("try", at -> {
      var trial = new PatternTrial(at.bytes(2), at.view(1), this::countValue);
      at.pushNumber(trial.search(Math.max(0, (int) at.number(3)), (int) at.number(4)));
      return 1;
    });
    defineFunction("packReal", at -> {
      ByteBuffer packed = ByteBuffer.allocate((int) at.number(2));
      if (packed.capacity() == Float.BYTES) packed.putFloat((float) at.number(1));
      else packed.putDouble(at.number(1));
      at.pushString(packed.array());
      return 1;
    });
    defineFunction("unpackReal", at -> {
      ByteBuffer packed = ByteBuffer.wrap(at.bytes(1));
      at.pushNumber(packed.capacity() == Float.BYTES ? packed.getFloat() : packed.getDouble());
      return 1;
    });
    defineFunction("clock", at -> {
      at.pushNumber(scripts.seconds());
      return 1;
    });
    stack.pushNumber(HOOK_INSTRUCTIONS);
    stack.setField(-2, "hookInstructions");
    stack.pushNumber(LuaAllocator.LARGE_BYTES);
    stack.setField(-2, "largeBytes");
    stack.pushNumber(MAX_CODE_BYTES);
    stack.setField(-2, "maxCodeBytes");
    stack.pushString(CommandTable.REDIS_VERSION);
    stack.setField(-2, "version");
    stack.pushNumber(CommandTable.REDIS_VERSION_NUMBER);
    stack.setField(-2, "versionNumber");
    createBitLibrary();
    stack.setField(-2, "bit");
    return lua.ref();
  }

  /**
   * Pushes the cjson library with settings of its own.
   *
   * @param push pushes a function, given its name and body
   */
  private void pushJson(LuaStack at, BiConsumer<String, ToIntFunction<LuaStack>> push) {
    var functions = new JsonLibrary(this::countValue).functions();
    functions.put("new", this::newJson);
    pushLibrary(at, functions, push, Map.of("_NAME", "cjson", "_VERSION", "2.1.0"));
    at.pushNull();
    at.setField(-2, "null");
  }

  /**
   * cjson.new, which scripts can call any number of times. The settings stay in Lua. An object in Java would need a
   * finalizer, which Lua calls when Java code allocates, and which fails if the stack is full.
   */
  private int newJson(LuaStack at) {
    if (!LuaApi.AVAILABLE) {
      pushJson(at, (name, body) -> pushCollectableFunction(at, body));
      return 1;
    }
    at.size(0);
    at.pushTable(1, 0);
    at.pushString(new JsonLibrary(this::countValue).settings());
    at.setItem(1, 1);
    pushJson(at, (name, body) -> {
      at.pushCopy(1);
      LuaApi.pushFunction(at.state(),
          newJsonFunctions.computeIfAbsent(name, _ -> addressOf(name.equals("new") ? body : withSettings(name))), 1);
    });
    return 1;
  }

  /** Returns a function of cjson whose settings are the first item of its upvalue. */
  private ToIntFunction<LuaStack> withSettings(String name) {
    var library = new JsonLibrary(this::countValue);
    ToIntFunction<LuaStack> body = java.util.Objects.requireNonNull(library.functions().get(name));
    return at -> {
      at.pushRawItem(UPVALUE_INDEX, 1);
      library.settings(at.bytes(-1));
      at.pop();
      int results = body.applyAsInt(at);
      at.pushString(library.settings());
      at.setItem(UPVALUE_INDEX, 1);
      return results;
    };
  }

  private void pushMsgpack() {
    pushLibrary(stack, new MsgpackLibrary(this::countValue).functions(), (name, body) -> pushFunction(stack, body),
        Map.of("_NAME", "cmsgpack", "_VERSION", "lua-cmsgpack 0.4.0", "_COPYRIGHT", "", "_DESCRIPTION",
            "MessagePack C implementation for Lua"));
  }

  private static void pushLibrary(LuaStack at, Map<String, ToIntFunction<LuaStack>> functions,
      BiConsumer<String, ToIntFunction<LuaStack>> push, Map<String, String> constants) {
    at.pushTable(0, 16);
    functions.forEach((name, body) -> {
      push.accept(name, body);
      at.setField(-2, name);
    });
    constants.forEach((name, text) -> {
      at.pushString(text);
      at.setField(-2, name);
    });
  }

  private void createBitLibrary() {
    stack.pushTable(0, 16);
    defineBitOperation("tobit", (a, none) -> a);
    defineBitOperation("bnot", (a, none) -> ~a);
    defineBitOperation("bswap", (a, none) -> Integer.reverseBytes(a));
    defineBitOperation("lshift", (a, n) -> a << n);
    defineBitOperation("rshift", (a, n) -> a >>> n);
    defineBitOperation("arshift", (a, n) -> a >> n);
    defineBitOperation("rol", Integer::rotateLeft);
    defineBitOperation("ror", Integer::rotateRight);
    defineBitOperation("band", (a, b) -> a & b);
    defineBitOperation("bor", (a, b) -> a | b);
    defineBitOperation("bxor", (a, b) -> a ^ b);
    defineFunction("tohex", at -> {
      if (!isNumber(at, 1)) throw numberExpected(at, 1, "tohex");
      int digits = isNumber(at, 2) ? toBits(at.number(2)) : 8;
      String hex = HexFormat.of().toHexDigits(toBits(at.number(1)));
      hex = hex.substring(8 - Math.abs(Math.clamp(digits, -8, 8)));
      at.pushString(digits < 0 ? hex.toUpperCase(java.util.Locale.ROOT) : hex);
      return 1;
    });
  }

  /** Defines an operation of the bit library: on one number, on a number and a count, or on any number of numbers. */
  private void defineBitOperation(String name, IntBinaryOperator operation) {
    boolean single = name.equals("tobit") || name.equals("bnot") || name.equals("bswap");
    boolean many = name.equals("band") || name.equals("bor") || name.equals("bxor");
    defineFunction(name, at -> {
      int count = single ? 1 : many ? Math.max(1, at.size()) : 2;
      for (int i = 1; i <= count; i++) {
        if (!isNumber(at, i)) throw numberExpected(at, i, name);
      }
      int result = toBits(at.number(1));
      if (single) result = operation.applyAsInt(result, 0);
      for (int i = 2; i <= count; i++) result = operation.applyAsInt(result, toBits(at.number(i)));
      at.pushNumber(result);
      return 1;
    });
  }

  private static boolean isNumber(LuaStack at, int i) {
    return at.type(i) == LuaStack.NUMBER || at.type(i) == LuaStack.STRING && INTEGER.matcher(at.text(i)).matches();
  }

  /** Converts a number like the bit library: rounds half to even and takes the lower 32 bits. */
  private static int toBits(double value) {
    if (Math.abs(value) < 0x1p53) return (int) (long) Math.rint(value);
    return Double.isFinite(value) ? new java.math.BigDecimal(value).toBigInteger().intValue() : 0;
  }

  private static LuaError numberExpected(LuaStack at, int i, String function) {
    return LuaError.badArgument(i, function, "number expected, got " + at.typeName(i));
  }

  /** Raises the error on the top of the stack; a text gets the position of the calling line in front, as from C. */
  private int raiseAtCaller(LuaStack at) {
    if (at.type(-1) == LuaStack.STRING) {
      natives.luaL_where(at.state(), 1);
      natives.lua_insert(at.state(), -2);
      natives.lua_concat(at.state(), 2);
    }
    return RAISE_ERROR;
  }

  /**
   * Pushes a function that calls a Lua function like one in C. The struct library needs it for the positions in its
   * errors: a Lua function replaces the frame of a script that ends with {@code return f()}.
   */
  private int wrap(LuaStack at) {
    int body = lua.ref();
    pushFunction(at, caller -> {
      int arguments = caller.size();
      caller.pushReference(body);
      caller.moveTopTo(1);
      return runProtected(caller, arguments, ALL_RESULTS) ? caller.size() : raiseAtCaller(caller);
    });
    return 1;
  }

  /** Adds a function to the table on the top of the stack. */
  private void defineFunction(String name, ToIntFunction<LuaStack> body) {
    pushFunction(stack, body);
    stack.setField(-2, name);
  }

  /** Pushes a function that exists for as long as the sandbox. */
  private void pushFunction(LuaStack at, ToIntFunction<LuaStack> body) {
    if (LuaApi.AVAILABLE) LuaApi.pushFunction(at.state(), addressOf(body), 0);
    else pushCollectableFunction(at, body);
  }

  private long addressOf(ToIntFunction<LuaStack> body) {
    return LuaApi.functionAddress(state -> raiseOnReturn(callGuarded(body, stackOf(state)), state), arena);
  }

  /** Pushes a function through the JNI binding. Lua's garbage collector can free it; a call takes longer. */
  private void pushCollectableFunction(LuaStack at, ToIntFunction<LuaStack> body) {
    JFunction function = caller -> callGuarded(body, stackOf(caller.getPointer()));
    lua.push(function);
    if (at.state() != stack.state()) natives.lua_xmove(stack.state(), at.state(), 1);
  }

  private LuaStack stackOf(long state) {
    return state == stack.state() ? stack : new LuaStack(natives, state, stack.buffer());
  }

  /** Calls Lua code that the allocator may end. Returns false, with the error on the top, if it fails. */
  private boolean runProtected(LuaStack at, int arguments, int results) {
    allocator.mayRefuse(true);
    try {
      return at.protectedCall(arguments, results);
    } finally {
      allocator.mayRefuse(false);
    }
  }

  private int callGuarded(ToIntFunction<LuaStack> body, LuaStack at) {
    boolean mayRefuse = allocator.mayRefuse(false);
    try {
      return body.applyAsInt(at);
    } catch (LuaError e) {
      at.size(0);
      at.pushString(e.text().getBytes(StandardCharsets.UTF_8));
      return raiseAtCaller(at);
    } catch (RuntimeException | Error e) {
      keepFailure(e);
      at.size(0);
      LuaReplyConverter.pushError(at, "ERR the server failed");
      return RAISE_ERROR;
    } finally {
      allocator.mayRefuse(mayRefuse);
    }
  }

  /**
   * Raises the error on the top of the stack if this is the result. Lua raises errors by a jump, which must not skip
   * Java frames. So the hook in sandbox.lua raises it, when the function returns.
   */
  private int raiseOnReturn(int result, long state) {
    if (result != RAISE_ERROR) return result;
    natives.lua_setfield(state, REGISTRY_INDEX, "error");
    LuaApi.hookReturn(state, HOOK_INSTRUCTIONS);
    return 0;
  }

  /** Keeps an exception, which must not reach the script. */
  private void keepFailure(Throwable thrown) {
    if (failure != null) return;
    failure = thrown instanceof RuntimeException known ? known : new NoKVException("internal error: " + thrown, thrown);
  }

  private static byte[] toBytes(LuaStack at, int i, int type) {
    return type == LuaStack.NUMBER
        ? RedisNumbers.formatDouble(at.number(i)).getBytes(StandardCharsets.ISO_8859_1)
        : type == LuaStack.STRING ? at.bytes(i) : new byte[0];
  }

  public static String sha1(byte[] text) {
    return HexFormat.of().formatHex(ByteString.digest("SHA-1").digest(text));
  }

  private int nextRandom() {
    random = random * RANDOM_MULTIPLIER + 0xB & RANDOM_MASK;
    return (int) (random >>> 17);
  }

  /** Returns the arguments of a command, or null if one is neither a string nor a number. */
  private static byte @Nullable [][] commandArguments(LuaStack at) {
    var arguments = new byte[at.size()][];
    long bytes = 0;
    for (int i = 0; i < arguments.length; i++) {
      int type = at.type(i + 1);
      if (type != LuaStack.NUMBER && type != LuaStack.STRING) return null;
      arguments[i] = toBytes(at, i + 1, type);
      bytes = LuaStack.checkCopy(bytes + arguments[i].length);
    }
    return arguments;
  }

  /** Calls a command and pushes its reply. Returns true if that is an error. */
  private boolean call(LuaStack at) {
    try {
      byte[][] arguments = commandArguments(at);
      int given = at.size();
      at.size(0);
      if (failure != null) throw new RedisError("ERR the server failed");
      if (given == 0) throw new RedisError("ERR Please specify at least one argument for this redis lib call");
      if (arguments == null) throw new RedisError("ERR Lua redis lib command arguments must be strings or integers");
      byte[] reply = scripts.call(arguments);
      if (reply.length >= LuaAllocator.LARGE_BYTES) allocator.watch();
      LuaReplyConverter.push(at, reply);
      return reply[0] == '-';
    } catch (RedisError e) {
      LuaReplyConverter.pushError(at, e.text());
      return true;
    }
  }

  /** {@code (command …) → known, allowed} */
  private int checkAllowed(LuaStack at) {
    byte[][] arguments = commandArguments(at);
    at.size(0);
    Boolean allowed = arguments == null ? null : scripts.isAllowed(arguments);
    at.pushBoolean(allowed != null);
    at.pushBoolean(allowed != null && allowed);
    return 2;
  }

  private @Nullable String stopReason() {
    if (failure != null) return "the server failed";
    int kilobytes = stack.usedKilobytes();
    if (kilobytes > MAX_KILOBYTES) return TOO_LARGE;
    if (kilobytes > MAX_KILOBYTES / 4) allocator.watch();
    String reason = scripts.stopReason();
    return reason == null && allocator.hasRefused() ? TOO_LARGE : reason;
  }

  private boolean mustStop() {
    try {
      return failure != null || scripts.stopReason() != null;
    } catch (RuntimeException e) {
      keepFailure(e);
      return true;
    }
  }

  /** Ends a long call of a library, in which the hook is not called, if the script must stop. */
  private void countValue() {
    if (++values % VALUES_BETWEEN_CHECKS != 0) return;
    String reason = stopReason();
    if (reason != null) throw new LuaError(reason);
  }

  /** {@code () → reason or nil} */
  private int tick(LuaStack at) {
    String reason = stopReason();
    if (reason == null) at.pushNil();
    else at.pushString(reason);
    return 1;
  }

  /** Frees the memory of a large script, because it would count against the limit of the next ones. */
  private void reset() {
    stack.size(0);
    allocator.end();
    int kilobytes = stack.usedKilobytes();
    // Each collection only halves the buffer in which Lua joins strings.
    for (int before = Integer.MAX_VALUE; kilobytes > MAX_KILOBYTES / 2 && kilobytes < before;) {
      before = kilobytes;
      stack.collectGarbage();
      kilobytes = stack.usedKilobytes();
    }
    usedBytes = kilobytes * 1024L;
  }

  // ---- calls by the server

  /**
   * Compiles code and pushes it, or the error message.
   *
   * @return false if there was an error
   */
  private boolean load(byte[] code, int from, String name) {
    String refusal = code.length - from > MAX_CODE_BYTES
        ? "the code is longer than " + (MAX_CODE_BYTES >> 20) + " MiB"
        : from < code.length && code[from] == BINARY_CODE ? "binary code is not loaded" : null;
    if (refusal == null) return stack.load(code, from, name) && guard(stack, code, from, name);
    stack.pushString(refusal);
    return false;
  }

  /**
   * Replaces the compiled code on the top of the stack if it needs the {@link VarargRewriter}.
   *
   * @return false if there was an error, whose message is on the top then
   */
  private static boolean guard(LuaStack at, byte[] code, int from, String name) {
    if (!VarargRewriter.hasThreeDots(code)) return true;
    try {
      BitSet unsafe = at.unsafeFunctions();
      if (unsafe.isEmpty()) return true;
      byte[] rewritten = VarargRewriter.rewrite(code, from, unsafe);
      at.pop();
      if (!at.load(rewritten, 0, name)) return false;
      if (at.unsafeFunctions().isEmpty()) return true;
      at.pushString(VarargRewriter.REFUSAL);
    } catch (LuaError e) {
      at.pushString(e.text());
    }
    return false;
  }

  /**
   * Compiles a script and returns a reference to it.
   *
   * @throws RedisError if the code is not valid Lua
   */
  public int compile(byte[] code, int from) {
    if (!load(code, from, "@user_script")) {
      String problem = stack.text(-1);
      stack.size(0);
      throw new RedisError("ERR Error compiling script (new function): " + problem);
    }
    return lua.ref();
  }

  public void releaseReference(int number) {
    allocator.forget(number);
    lua.unref(number);
  }

  /**
   * Runs a script or a callback and writes its result.
   *
   * @param number result of {@link #compile} or {@link RegisteredFunction#callback}
   * @param scriptResp3 returns the script's protocol version; called after the script has ended
   */
  public void run(int number, boolean callback, String name, byte[][] args, int firstKey, int firstArgument,
      ReplyWriter reply, java.util.function.BooleanSupplier scriptResp3) {
    failure = null;
    allocator.begin(number);
    try {
      stack.pushReference(callback ? runCallback : runScript);
      stack.pushReference(number);
      array(args, firstKey, firstArgument);
      array(args, firstArgument, args.length);
      boolean returned = runProtected(stack, 3, 2);
      if (failure != null) throw failure;
      if (allocator.hasRefused()) throw new RedisError("ERR " + stopReason() + " script: " + name);
      if (!returned) throw new RedisError("ERR Error running script " + name + ", " + problem());
      if (!stack.bool(1)) throw locatedError(name);
      RedisError error = LuaReplyConverter.error(stack);
      if (error != null) throw error;
      LuaReplyConverter.write(stack, reply, scriptResp3.getAsBoolean(), this::countValue);
    } catch (LuaError e) {
      throw new RedisError("ERR " + e.text());
    } finally {
      allocator.count(number);
      reset();
    }
  }

  private void array(byte[][] args, int from, int to) {
    stack.pushTable(to - from, 0);
    for (int i = from; i < to; i++) {
      if (args[i].length >= LuaAllocator.LARGE_BYTES) allocator.watch();
      stack.pushString(args[i]);
      stack.setItem(-2, i - from + 1);
    }
  }

  private String problem() {
    return stack.type(-1) == LuaStack.STRING ? stack.text(-1) : "execution failure";
  }

  /** Returns the error on the top of the stack, with its source position. */
  private RedisError locatedError(String name) {
    if (stack.type(-1) != LuaStack.TABLE) return new RedisError("ERR Error running script " + name + ", " + problem());
    String error = textField("err");
    String source = textField("source");
    String line = textField("line");
    String located = (error == null ? "(null)" : error)
        + (source == null || line == null ? "" : " script: " + name + ", on " + source + ":" + line + ".");
    return LuaReplyConverter.isCounted(stack) ? RedisError.counted(located) : new RedisError(located);
  }

  /** Returns a field of the table on the top of the stack, or null if it is neither text nor a number. */
  private @Nullable String textField(String field) {
    stack.pushRawField(field);
    String text = stack.type(-1) == LuaStack.STRING
        ? stack.text(-1)
        : stack.type(-1) == LuaStack.NUMBER
            ? RedisNumbers.formatDouble(stack.number(-1))
            : null;
    stack.pop();
    return text;
  }

  /**
   * Runs a library's code and returns the functions it registers.
   *
   * @throws RedisError if it does not compile or fails
   */
  public List<RegisteredFunction> loadLibrary(byte[] code, int from) {
    failure = null;
    allocator.watch();
    try {
      stack.pushReference(runLibrary);
      if (!load(code, from, "@user_function")) {
        throw new RedisError("ERR Error compiling function: " + stack.text(-1));
      }
      boolean returned = runProtected(stack, 1, 2);
      if (failure != null) throw failure;
      if (allocator.hasRefused()) throw new RedisError("ERR Error registering functions: ERR " + stopReason());
      if (!returned || !stack.bool(1)) throw new RedisError("ERR Error registering functions: " + problem());
      var registered = new ArrayList<RegisteredFunction>();
      for (long bytes = 0;; HeapGuard.requireRoom(bytes)) { // many functions can share one long description
        stack.pushRawItem(registered.size() + 1);
        if (stack.type(-1) != LuaStack.TABLE) return registered;
        RegisteredFunction function = readRegistered();
        registered.add(function);
        bytes += function.name().length() + (function.description() instanceof String text ? text.length() : 0);
        stack.pop();
      }
    } catch (LuaError e) {
      throw new RedisError("ERR Error registering functions: " + e.text());
    } finally {
      reset();
    }
  }

  private RegisteredFunction readRegistered() {
    String name = java.util.Objects.requireNonNull(textField("name"));
    String description = textField("description");
    var flags = new ArrayList<String>();
    stack.pushRawField("flags");
    while (true) {
      stack.pushRawItem(flags.size() + 1);
      boolean end = stack.type(-1) != LuaStack.STRING;
      if (!end) flags.add(stack.text(-1));
      stack.pop();
      if (end) break;
    }
    stack.pop();
    stack.pushRawField("callback");
    return new RegisteredFunction(name, description, flags, lua.ref());
  }

  @Override
  public void close() {
    lua.close();
    arena.close();
  }
}
