package nokv.protocol.resp.commands.script;

import java.lang.foreign.Arena;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;

/**
 * Gives the current thread the locale "C" while Lua runs. Lua has the C library convert numbers, compare strings and
 * classify characters, and the JVM sets that library's locale from the environment. The locale of the process stays as
 * it is, because an application may rely on it. Windows has no {@code uselocale}; there this class does nothing.
 *
 * <p>Put only the native call between {@link #enter} and {@link #leave}. The locale belongs to the system's thread, and
 * a virtual thread that waits outside a native call may continue on another one.
 */
final class LuaLocale {
  /** The six categories of POSIX, on Linux and on macOS. */
  private static final long CATEGORIES = 0x3f;
  private static final MethodHandle USE = find("uselocale");
  private static final long C_LOCALE = create();

  private LuaLocale() {}

  @SuppressWarnings("restricted") // the start script enables native access for this module
  private static MethodHandle find(String name) {
    Linker linker = Linker.nativeLinker();
    return linker.defaultLookup().find(name)
        .map(address -> linker.downcallHandle(address, LuaApi.CRITICAL, Linker.Option.critical(false)))
        .orElseGet(() -> MethodHandles.empty(LuaApi.CRITICAL.toMethodType()));
  }

  private static long create() {
    try (Arena arena = Arena.ofConfined()) {
      return LuaApi.call(find("newlocale"), CATEGORIES, arena.allocateFrom("C").address(), 0);
    }
  }

  /** Returns the locale that the thread had, for {@link #leave}. */
  static long enter() {
    return LuaApi.call(USE, C_LOCALE, 0, 0);
  }

  static void leave(long previous) {
    LuaApi.call(USE, previous, 0, 0);
  }
}
