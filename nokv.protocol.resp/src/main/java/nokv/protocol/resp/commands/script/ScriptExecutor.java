package nokv.protocol.resp.commands.script;

import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the cached scripts and the function libraries, each in a Lua state, and runs them one at a time. Thread-safe,
 * but the methods that use a Lua state belong into {@link #runLocked}.
 */
public final class ScriptExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(ScriptExecutor.class);
  /**
   * Maximum total size of cached scripts. The least recently used ones are evicted; EVALSHA then fails with NOSCRIPT.
   */
  private static final long CACHE_BYTES = Math.min(32 << 20, (LuaSandbox.MAX_KILOBYTES << 10) / 8);
  /** Maximum number of cached scripts, each of which takes about 256 bytes of the heap. */
  private static final long CACHE_SCRIPTS = HeapGuard.share(32) / 256;
  /** Maximum length of a script whose digest is remembered. */
  private static final int MAX_REMEMBERED_BYTES = 16 << 10;

  /** Operations of the server that scripts need. */
  public interface ScriptHost {
    CommandTable commands();

    /**
     * Called when a command was rejected before its execution.
     *
     * @param command null = unknown command
     */
    void onRejected(@Nullable RedisCommand command, String error);

    /** Called before a command is executed. */
    void onCommand(Call call, int db, RedisCommand command, byte[][] args);

    /** Called for the first read command of a script whose client tracks the keys it reads. */
    void onTrackedRead(Call call, Request request);

    /** Executes a call and writes its reply, which may be an error. */
    void executeCall(Call call);

    /**
     * Called after a SELECT, which only affects the script.
     *
     * @param error null = success
     */
    void onSelect(RedisCommand command, @Nullable String error);
  }

  /**
   * A cached script.
   *
   * @param number its reference in the Lua state
   * @param flags null = the script has no shebang line
   */
  record CachedScript(String sha, int number, @Nullable Set<String> flags, int bytes, ShortRuns runs) {}

  private record CodeDigest(byte[] code, String sha) {}

  private final ScriptRunner runner;
  private final ReentrantLock lock = new ReentrantLock();
  private final Map<String, CachedScript> cache = java.util.Collections
      .synchronizedMap(new LinkedHashMap<>(16, 0.75f, true));
  private long cacheBytes;
  /** Digests of code that EVAL has sent, by hash: clients send the same code again. Threads may overwrite a slot. */
  private final @Nullable CodeDigest[] digests = new CodeDigest[64];
  private volatile @Nullable LuaSandbox sandbox;
  private volatile @Nullable FunctionLibraries libraries;
  private volatile boolean stopping;
  /** Allows scripts to call commands marked as not for scripts; set by DEBUG. */
  private volatile boolean allowNoScriptCommands;

  public ScriptExecutor(ScriptHost server, CommandContext context, long outputLimitBytes) {
    this.runner = new ScriptRunner(this, server, context, outputLimitBytes);
  }

  /** Runs a command's work with the Lua states. An event loop does not wait for them: the command moves to a task. */
  void runLocked(Call call, Runnable work) {
    if (!call.keys.limit.isOnLoop()) lock.lock();
    else if (!lock.tryLock()) call.keys.limit.exceed();
    runAndUnlock(work);
  }

  private void runAndUnlock(Runnable work) {
    try {
      work.run();
    } finally {
      lock.unlock();
    }
  }

  /** Reads the libraries again, unless the Lua states are in use. */
  private void tryRefreshLibraries(Call call) {
    if (lock.tryLock()) runAndUnlock(() -> libraries(call));
  }

  // ---- scripts

  /**
   * Creates the state in which scripts run. The first one of a process loads the native library and links its
   * functions, which takes a hundred times as long as a script.
   */
  public void prepare() {
    lock.lock();
    try {
      if (!stopping) sandbox();
    } catch (NoKVException | LinkageError e) {
      LOG.debug("EVAL will fail", e);
    } finally {
      lock.unlock();
    }
  }

  private LuaSandbox sandbox() {
    LuaSandbox current = sandbox;
    if (current == null) {
      current = runner.newSandbox();
      sandbox = current;
    }
    return current;
  }

  /** Returns the libraries as the call's transaction sees them. */
  FunctionLibraries libraries(Call call) {
    FunctionLibraries current = cachedLibraries();
    current.refresh(call);
    return current;
  }

  /** Returns the libraries as they were last read. */
  FunctionLibraries cachedLibraries() {
    FunctionLibraries current = libraries;
    if (current == null) {
      current = new FunctionLibraries(runner);
      libraries = current;
    }
    return current;
  }

  /** Returns the SHA-1 of a script. Thread-safe. */
  String digest(byte[] code) {
    if (code.length > MAX_REMEMBERED_BYTES) return LuaSandbox.sha1(code);
    int slot = Math.floorMod(Arrays.hashCode(code), digests.length);
    CodeDigest known = digests[slot];
    if (known != null && Arrays.equals(known.code, code)) return known.sha;
    String sha = LuaSandbox.sha1(code);
    digests[slot] = new CodeDigest(code, sha);
    return sha;
  }

  /** Compiles a script if it is not cached, and returns its SHA-1. */
  String load(byte[] code) {
    String sha = digest(code);
    if (cache.get(sha) != null) return sha;
    Shebang.ScriptHeader header = Shebang.parseScript(code);
    int number = sandbox().compile(code, header.codeStart());
    cache.put(sha, new CachedScript(sha, number, header.flags(), code.length, new ShortRuns()));
    cacheBytes += code.length;
    synchronized (cache) {
      Iterator<CachedScript> oldest = cache.values().iterator();
      while (cacheBytes > CACHE_BYTES && cache.size() > 1 || cache.size() > CACHE_SCRIPTS) {
        CachedScript forgotten = oldest.next();
        oldest.remove();
        cacheBytes -= forgotten.bytes;
        sandbox().releaseReference(forgotten.number);
      }
    }
    return sha;
  }

  public int cachedScriptCount() {
    return cache.size();
  }

  boolean isCached(String sha) {
    return cache.containsKey(sha);
  }

  /** Returns the access that a script needs. Thread-safe. */
  Access access(String sha) {
    CachedScript script = cache.get(sha);
    if (script != null && script.flags != null && script.flags.contains(Shebang.NO_WRITES)) return Access.READ;
    return access(script == null ? null : script.runs);
  }

  /** Returns the access that a function needs. Thread-safe. */
  Access functionAccess(String name) {
    FunctionLibraries loaded = libraries;
    FunctionLibraries.LibraryFunction function = loaded == null ? null : loaded.function(name);
    return access(function == null ? null : function.runs());
  }

  private static Access access(@Nullable ShortRuns runs) {
    return runs != null && runs.isShort() ? Access.SERIAL : Access.SCRIPT;
  }

  /** Returns true unless the script is cached and has the no-writes flag. Thread-safe. */
  public boolean scriptMayWrite(String sha) {
    CachedScript script = cache.get(sha);
    return script == null || script.flags == null || !script.flags.contains(Shebang.NO_WRITES);
  }

  /** Returns true unless the function is loaded and has the no-writes flag. Thread-safe. */
  public boolean functionMayWrite(String name) {
    FunctionLibraries loaded = libraries;
    FunctionLibraries.LibraryFunction function = loaded == null ? null : loaded.function(name);
    return function == null || !function.flags().contains(Shebang.NO_WRITES);
  }

  /** Clears the script cache and resets the Lua state. */
  void flush() {
    cache.clear();
    cacheBytes = 0;
    if (sandbox != null) sandbox.close();
    sandbox = null;
  }

  public void allowNoScriptCommands(boolean allow) {
    allowNoScriptCommands = allow;
  }

  boolean allowsNoScriptCommands() {
    return allowNoScriptCommands;
  }

  /** Compiles the stored libraries again, under the lock, and returns their number. */
  public int reloadLibraries(Call call) {
    runLocked(call, () -> {
      closeLibraries();
      libraries(call);
    });
    return libraries instanceof FunctionLibraries loaded ? loaded.libraryCount() : 0;
  }

  private void closeLibraries() {
    if (libraries != null) libraries.sandbox().close();
    libraries = null;
  }

  /**
   * Runs a cached script.
   *
   * @throws RedisError if the script is not cached or fails
   */
  void run(Call call, String sha, int firstArgument) {
    CachedScript script = cache.get(sha);
    if (script == null) throw new RedisError("NOSCRIPT No matching script. Please use EVAL.");
    runner.run(call, script, sandbox(), script.number, firstArgument);
  }

  /** Runs a function of the {@link #libraries}. */
  void run(Call call, FunctionLibraries.LibraryFunction function, int firstArgument) {
    runner.run(call, function, cachedLibraries().sandbox(), firstArgument);
  }

  // ---- without the lock

  /** Returns the error for other commands while a script exceeds the time limit, or null. */
  public @Nullable RedisError busyError() {
    return runner.busyError();
  }

  /** Returns true if a script has run for so long that it may never end. */
  public boolean isOverdue() {
    return runner.isOverdue();
  }

  /** See {@link ScriptRunner#kill}. */
  void kill(boolean function) {
    runner.kill(function);
  }

  /**
   * Executes FUNCTION STATS. Never waits for a running script; if none is running, it reloads the libraries before
   * counting them.
   */
  void stats(Call call) {
    ReplyWriter reply = call.reply();
    if (!runner.isRunning()) tryRefreshLibraries(call);
    reply.map(2);
    reply.bulk("running_script");
    runner.showRunning(reply);
    FunctionLibraries loaded = libraries;
    reply.field("engines").map(1);
    reply.field("LUA").map(2);
    reply.field("libraries_count").integer(loaded == null ? 0 : loaded.libraryCount());
    reply.field("functions_count").integer(loaded == null ? 0 : loaded.functionCount());
  }

  /** Returns what INFO shows. Never waits for a running script; if none is running, it reloads the libraries first. */
  public ScriptUsage usage(Call call) {
    if (!runner.isRunning() && FunctionLibraries.exist(call)) tryRefreshLibraries(call);
    LuaSandbox state = sandbox;
    FunctionLibraries loaded = libraries;
    long scriptStateBytes = state == null ? 0 : state.usedBytes();
    long cachedBytes = 0;
    synchronized (cache) {
      for (CachedScript each : cache.values()) cachedBytes += each.bytes;
    }
    return loaded == null
        ? new ScriptUsage(cache.size(), 0, 0, scriptStateBytes, 0, cachedBytes, 0)
        : new ScriptUsage(cache.size(), loaded.functionCount(), loaded.libraryCount(), scriptStateBytes,
            loaded.sandbox().usedBytes(), cachedBytes, loaded.codeBytes());
  }

  /** Ends the running script, so that the server can stop. */
  public void stop() {
    stopping = true;
  }

  boolean isStopping() {
    return stopping;
  }

  /** Frees the memory of all scripts, unless one still runs. */
  public void close() {
    if (runner.isRunning()) return;
    lock.lock();
    runAndUnlock(() -> {
      flush();
      closeLibraries();
    });
  }
}
