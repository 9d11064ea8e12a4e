package nokv.protocol.resp.commands.script;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/**
 * The function libraries. They are stored as records, see {@code docs/reference/formats/redis.md}; this class caches
 * their compiled form for one generation. Every command that uses them reads the current generation in its transaction,
 * and reloads the libraries if it differs. This covers changes by other gateways, and changes by this one whose commit
 * failed.
 *
 * <p>All methods require the lock of {@link ScriptExecutor}, except for the counts, which are thread-safe.
 */
final class FunctionLibraries {
  /**
   * A function.
   *
   * @param callback its reference in the Lua state
   */
  record LibraryFunction(String name, @Nullable String description, Set<String> flags, int callback, ShortRuns runs) {}

  record Library(String name, byte[] code, Map<String, LibraryFunction> functions) {
    /** Approximate memory on the heap. */
    long bytes() {
      long bytes = ENTRY_BYTES + code.length;
      for (LibraryFunction each : functions.values()) {
        bytes += ENTRY_BYTES + 2L * each.name.length() + (each.description == null ? 0 : each.description.length());
      }
      return bytes;
    }
  }

  private static final byte[] GENERATION = {0};
  /** Commands cannot add libraries beyond this memory. */
  private static final long MAX_BYTES = HeapGuard.share(8);
  /** Memory of a library or a function, besides its texts. */
  private static final long ENTRY_BYTES = 300;

  private final ScriptRunner runner;
  private final LuaSandbox sandbox;
  private final Map<String, Library> libraries = new TreeMap<>();
  private final Map<String, LibraryFunction> functions = new ConcurrentHashMap<>();
  private long generation;
  private long heapBytes;
  private volatile int libraryCount;
  private volatile int functionCount;
  private volatile long codeBytes;

  FunctionLibraries(ScriptRunner runner) {
    this.runner = runner;
    this.sandbox = runner.newSandbox();
  }

  int libraryCount() {
    return libraryCount;
  }

  int functionCount() {
    return functionCount;
  }

  /** Returns the size of all libraries' code. */
  long codeBytes() {
    return codeBytes;
  }

  /** Returns true if the store has had libraries. */
  static boolean exist(Call call) {
    return SystemRecords.get(call.keys, GENERATION) != null;
  }

  LuaSandbox sandbox() {
    return sandbox;
  }

  java.util.Collection<Library> all() {
    return libraries.values();
  }

  @Nullable
  Library library(String name) {
    return libraries.get(name);
  }

  @Nullable
  LibraryFunction function(String name) {
    return functions.get(name.toLowerCase(Locale.ROOT));
  }

  /** Reloads the libraries if the call's transaction sees another generation. */
  void refresh(Call call) {
    byte[] record = SystemRecords.get(call.keys, GENERATION);
    long stored = record == null ? 0 : ByteBuffer.wrap(record).getLong(1);
    if (stored == generation) return;
    unlinkAll();
    try {
      SystemRecords.forEach(call.keys, SystemRecords.FUNCTION_LIBRARY,
          (name, library) -> link(compile(call, Arrays.copyOfRange(library, 1, library.length))));
    } catch (RuntimeException e) {
      unlinkAll(); // a part is of no use, and may fill the heap
      throw e;
    }
    generation = stored;
  }

  private void unlinkAll() {
    for (Library library : List.copyOf(libraries.values())) unlink(library);
    generation = 0;
  }

  /** Deletes all libraries, also those that this server could not load. */
  void removeAll(Call call) {
    unlinkAll();
    if (SystemRecords.deleteAll(call.keys, SystemRecords.FUNCTION_LIBRARY)) generation = newGeneration(call);
  }

  /**
   * Compiles a library without linking it.
   *
   * @throws RedisError if the code is not a valid library
   */
  Library compile(Call call, byte[] code) {
    call.keys.heap.count(code.length);
    Shebang.LibraryHeader header = Shebang.parseLibrary(code);
    List<LuaSandbox.RegisteredFunction> registered = runner.load(call, sandbox, code, header.codeStart());
    if (registered.isEmpty()) throw new RedisError("ERR No functions registered");
    var found = new LinkedHashMap<String, LibraryFunction>();
    for (LuaSandbox.RegisteredFunction each : registered) {
      found.put(each.name().toLowerCase(Locale.ROOT),
          new LibraryFunction(each.name(), each.description(), Set.copyOf(each.flags()), each.callback(),
              new ShortRuns()));
    }
    return new Library(header.name(), code, found);
  }

  /**
   * Adds compiled libraries. Changes nothing if one of them cannot be added.
   *
   * @param replace true to replace libraries of the same name
   * @throws RedisError if a library or function of the same name exists
   * @throws HeapGuard.ExhaustedException if all libraries would take too much memory
   */
  void add(Call call, List<Library> added, boolean replace, String alreadyThere) {
    var replaced = new ArrayList<Library>();
    for (Library library : added) {
      Library old = libraries.get(library.name());
      if (old != null && !replace) throw new RedisError("ERR " + alreadyThere.formatted(library.name()));
      if (old != null) replaced.add(old);
    }
    for (Library library : added) {
      for (var each : library.functions.entrySet()) {
        LibraryFunction other = functions.get(each.getKey());
        boolean replacedToo = replaced.stream().anyMatch(old -> old.functions.containsKey(each.getKey()));
        if (other != null && !replacedToo) {
          throw new RedisError("ERR Function " + each.getValue().name() + " already exists");
        }
      }
    }
    long growth = added.stream().mapToLong(Library::bytes).sum() - replaced.stream().mapToLong(Library::bytes).sum();
    if (growth > 0 && heapBytes + growth > MAX_BYTES) {
      throw new HeapGuard.ExhaustedException("all function libraries together would take more than " + (MAX_BYTES >> 20)
          + " MiB, an eighth of the heap; nothing was written. Delete libraries, or raise the heap (-Xmx)");
    }
    for (Library old : replaced) unlink(old);
    for (Library library : added) {
      link(library);
      putRecord(call, library.name(), library.code());
    }
    generation = newGeneration(call);
  }

  void remove(Call call, Library library) {
    unlink(library);
    putRecord(call, library.name(), null);
    generation = newGeneration(call);
  }

  private static long newGeneration(Call call) {
    long generation = call.view.elementVersion();
    SystemRecords.put(call.keys, GENERATION,
        ByteBuffer.allocate(1 + Long.BYTES).put(Metadata.FORMAT_VERSION).putLong(generation).array());
    return generation;
  }

  /** @param code null deletes the library */
  private static void putRecord(Call call, String library, byte @Nullable [] code) {
    byte[] name = library.getBytes(StandardCharsets.UTF_8);
    byte[] key = ByteBuffer.allocate(1 + name.length).put(SystemRecords.FUNCTION_LIBRARY).put(name).array();
    SystemRecords.put(call.keys, key,
        code == null ? null : ByteBuffer.allocate(1 + code.length).put(Metadata.FORMAT_VERSION).put(code).array());
  }

  private void link(Library library) {
    libraries.put(library.name(), library);
    functions.putAll(library.functions);
    updateCounts(library, 1);
  }

  private void unlink(Library library) {
    libraries.remove(library.name());
    functions.keySet().removeAll(library.functions.keySet());
    release(library);
    updateCounts(library, -1);
  }

  /** Releases a library that was compiled but not linked. */
  void release(Library library) {
    for (LibraryFunction function : library.functions.values()) sandbox.releaseReference(function.callback());
  }

  /** @param sign 1 = the library was added, -1 = removed */
  private void updateCounts(Library library, int sign) {
    libraryCount = libraries.size();
    functionCount = functions.size();
    codeBytes = codeBytes + (long) sign * library.code().length;
    heapBytes += sign * library.bytes();
  }
}
