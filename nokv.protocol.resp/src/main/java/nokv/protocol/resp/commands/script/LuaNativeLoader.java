package nokv.protocol.resp.commands.script;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicReference;
import nokv.api.NoKVException;
import org.jspecify.annotations.Nullable;
import party.iroiro.luajava.Lua;
import party.iroiro.luajava.lua51.Lua51;
import party.iroiro.luajava.lua51.Lua51Natives;

/**
 * Loads native Lua 5.1. When the jars are modules, the binding's own loader searches only its own jar for the native
 * library. So this class finds, unpacks and loads it, and marks it as loaded in the binding.
 *
 * <p>Linux loads it from memory. A file would need a temporary directory that is writable and not mounted with
 * {@code noexec}, and a killed process would leave it there.
 */
final class LuaNativeLoader {
  /** Flag of {@code memfd_create}: child processes do not inherit the file. */
  private static final long CLOSE_ON_EXEC = 1;

  /** One signature for all functions, see {@link LuaApi}. */
  static final FunctionDescriptor SIGNATURE = FunctionDescriptor.of(ValueLayout.JAVA_LONG, ValueLayout.JAVA_LONG,
      ValueLayout.JAVA_LONG, ValueLayout.JAVA_LONG, ValueLayout.JAVA_LONG);

  private static boolean loaded;

  private LuaNativeLoader() {}

  /**
   * Creates a Lua state.
   *
   * @throws NoKVException if there is no native Lua for this machine
   */
  static synchronized Lua createState() {
    try {
      if (!loaded) load();
      loaded = true;
      return new Lua51();
    } catch (LinkageError | ReflectiveOperationException | IOException | RuntimeException e) {
      throw new NoKVException("scripts are not available: loading Lua 5.1 for " + System.getProperty("os.name") + " "
          + System.getProperty("os.arch") + " failed; " + advice(String.valueOf(e.getMessage())) + ": " + e, e);
    }
  }

  /** The library is linked with glibc. The dynamic linker of musl names what it misses in these words. */
  static String advice(String failure) {
    return failure.contains("Error loading shared library") || failure.contains("Error relocating")
        ? "the library needs glibc, so on Alpine run `apk add gcompat libstdc++`"
        : "if its temporary directory is the reason, set another one with NOKV_OPTS=-Djava.io.tmpdir=DIR";
  }

  private static void load() throws IOException, ReflectiveOperationException {
    String path = loadLibrary(fileName(System.getProperty("os.name", ""), System.getProperty("os.arch", "")));
    Method bind = Lua51Natives.class.getDeclaredMethod("initBindings");
    bind.setAccessible(true);
    if (!Integer.valueOf(0).equals(bind.invoke(null))) {
      throw new LinkageError("the Lua bindings do not match the native library");
    }
    Field loadedField = Lua51Natives.class.getDeclaredField("loaded");
    loadedField.setAccessible(true);
    if (loadedField.get(null) instanceof AtomicReference<?> reference) set(reference, path);
  }

  @SuppressWarnings("unchecked")
  private static void set(AtomicReference<?> reference, String value) {
    ((AtomicReference<String>) reference).set(value);
  }

  private static String fileName(String system, String architecture) {
    String bits = architecture.equals("aarch64") ? "arm64" : "64";
    String os = system.toLowerCase(Locale.ROOT);
    return os.contains("win") ? "lua51" + bits + ".dll" : "liblua51" + bits + (os.contains("mac") ? ".dylib" : ".so");
  }

  /** Returns the path from which the library was loaded. */
  @SuppressWarnings("restricted") // the start script enables native access for this module
  private static String loadLibrary(String name) throws IOException {
    byte[] library;
    try (var in = LuaNativeLoader.class.getClassLoader().getResourceAsStream(name)) {
      if (in == null) throw new FileNotFoundException(name + " was not found in any jar");
      library = in.readAllBytes();
    }
    Path inMemory = createMemoryFile(name);
    if (inMemory != null) {
      try {
        System.load(Files.write(inMemory, library).toString());
        return inMemory.toString();
      } catch (IOException | UnsatisfiedLinkError e) {
        // The system may forbid to execute such files.
      }
    }
    Path file = Files.write(Files.createTempFile("nokv-", name), library);
    System.load(file.toString());
    file.toFile().deleteOnExit();
    return file.toString();
  }

  /** Returns the path of a new file in memory, which stays open; null if the system has none. */
  @SuppressWarnings("restricted")
  private static @Nullable Path createMemoryFile(String name) {
    Linker linker = Linker.nativeLinker();
    MemorySegment create = linker.defaultLookup().find("memfd_create").orElse(null);
    if (create == null) return null;
    try (Arena arena = Arena.ofConfined()) {
      int descriptor = (int) (long) linker.downcallHandle(create, SIGNATURE)
          .invokeExact(arena.allocateFrom(name).address(), CLOSE_ON_EXEC, 0L, 0L);
      return descriptor < 0 ? null : Path.of("/proc/self/fd/" + descriptor);
    } catch (Throwable e) {
      throw new LinkageError("memfd_create failed", e);
    }
  }
}
