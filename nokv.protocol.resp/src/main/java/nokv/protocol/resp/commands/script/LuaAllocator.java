package nokv.protocol.resp.commands.script;

import java.lang.foreign.Arena;
import java.util.Arrays;
import java.util.function.BooleanSupplier;

/*
 * How allocations are limited
 *
 * The hook alone comes too late: forty instructions can double a string to a terabyte, and one call of a library can
 * take any amount. So this class takes the place of Lua's allocator, and refuses a block that would exceed the limit,
 * or that a script wants after it was killed.
 *
 * Lua answers a refusal with a jump to the innermost protected call. The process ends if there is none, or if Java
 * frames lie in between. So two kinds of requests are never refused: those of Java code, and those that Lua may make
 * for a coroutine that is not running, namely a message or a stack of twice the size.
 *
 * A call of Java for every block makes Lua up to 1.6 times slower. So a script whose last runs needed no large block
 * runs on Lua's own allocator, until something large appears: see the callers of `watch`.
 */
final class LuaAllocator {
  /** A string of this size is a reason to watch a script. */
  static final int LARGE_BYTES = 1 << 20;
  /** Smaller blocks are left to the hook: the instructions between two of its calls allocate 200 MiB at most. */
  private static final int SMALL_BYTES = 4 << 10;
  private static final int BYTES_BETWEEN_CHECKS = 8 << 20;
  /** The most by which Lua grows a stack beyond twice its size. */
  private static final int STACK_STEP_BYTES = 256 << 10;
  /** Number of runs in a row without a large block after which a script is no longer watched. */
  private static final byte TRUSTED_RUNS = 8;

  private final LuaStack stack;
  private final long maxBytes;
  private final BooleanSupplier mustStop;
  private final long address;
  /** Of each script, by its reference, the number of runs since the last one with a large block. */
  private byte[] smallRuns = new byte[64];
  private boolean watching;
  private boolean sawLarge;
  private long uncheckedBytes;
  private boolean mayRefuse;
  private boolean hasRefused;

  /**
   * @param arena open until the state is closed
   * @param mustStop does not throw, and does not call Lua
   */
  LuaAllocator(LuaStack stack, Arena arena, long maxBytes, BooleanSupplier mustStop) {
    this.stack = stack;
    this.maxBytes = maxBytes;
    this.mustStop = mustStop;
    this.address = LuaApi.AVAILABLE ? LuaApi.allocatorAddress(this, arena) : 0;
  }

  /** Prepares a run of a script. */
  void begin(int script) {
    if (script >= smallRuns.length) smallRuns = Arrays.copyOf(smallRuns, 2 * script);
    if (smallRuns[script] < TRUSTED_RUNS) watch();
  }

  /** Counts a run that {@link #begin} has prepared. */
  void count(int script) {
    if (sawLarge) smallRuns[script] = 0;
    else if (smallRuns[script] < TRUSTED_RUNS) smallRuns[script]++;
  }

  /** Forgets a script, because another one may get its reference. */
  void forget(int script) {
    if (script < smallRuns.length) smallRuns[script] = 0;
  }

  /** Checks all requests until {@link #end}. */
  void watch() {
    if (!watching && LuaApi.AVAILABLE) LuaApi.setAllocator(stack.state(), address);
    watching = true;
  }

  void end() {
    if (watching && LuaApi.AVAILABLE) LuaApi.setAllocator(stack.state(), LuaApi.DEFAULT_ALLOCATOR);
    watching = false;
    sawLarge = false;
    hasRefused = false;
  }

  /** Returns true if a request was refused in this run. */
  boolean hasRefused() {
    return hasRefused;
  }

  /** Sets whether Lua runs in a protected call with no Java frames above it. Returns the former setting. */
  boolean mayRefuse(boolean may) {
    boolean before = mayRefuse;
    mayRefuse = may;
    return before;
  }

  /** Lua's {@code lua_Alloc}: allocates, resizes or frees a block. Returns 0 if there is no memory. */
  long reallocate(long context, long block, long oldBytes, long bytes) {
    if (bytes > SMALL_BYTES && bytes > oldBytes && refuses(oldBytes, bytes)) return 0;
    return LuaApi.reallocate(context, block, oldBytes, bytes);
  }

  private boolean refuses(long oldBytes, long bytes) {
    uncheckedBytes += bytes;
    if (oldBytes > 0 && bytes <= 2 * oldBytes + STACK_STEP_BYTES) return false;
    sawLarge |= bytes >= LARGE_BYTES;
    if (!mayRefuse) return false;
    if (stack.usedKilobytes() * 1024L + bytes - oldBytes > maxBytes) {
      hasRefused = true;
    } else if (uncheckedBytes > BYTES_BETWEEN_CHECKS) {
      uncheckedBytes = 0;
      hasRefused |= mustStop.getAsBoolean();
    }
    return hasRefused;
  }
}
