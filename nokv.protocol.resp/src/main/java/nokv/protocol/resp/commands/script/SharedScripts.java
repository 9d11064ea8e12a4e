package nokv.protocol.resp.commands.script;

import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.SharedCache;
import org.jspecify.annotations.Nullable;

/**
 * Makes the script caches of all gateways act as one. Gateways exchange the source code. The event loop that receives
 * it cannot wait for a running script, so the next command that needs the Lua state compiles or flushes. All
 * methods but {@link #exists} need {@link ScriptExecutor#runLocked}.
 */
final class SharedScripts {
  private final ScriptExecutor compiled;
  private final @Nullable SharedCache sources;
  /** The generation of the sources to which the compiled scripts belong. */
  private volatile long generation;

  /** @param sources null = this server is no gateway */
  SharedScripts(ScriptExecutor compiled, @Nullable SharedCache sources) {
    this.compiled = compiled;
    this.sources = sources;
  }

  /**
   * Compiles a script, sends it to the other gateways if it is new, and returns its SHA-1.
   *
   * @param resend also sends a known script, which another gateway may have evicted
   */
  String load(Call call, byte[] code, boolean resend) {
    flushIfStale();
    String sha = compiled.load(code);
    if (sources != null && (resend || sources.get(sha) == null)) sources.add(call, sha, code);
    return sha;
  }

  /** Compiles a script that was loaded at another gateway. */
  void compile(String sha) {
    flushIfStale();
    if (sources != null && sources.get(sha) instanceof byte[] code && !compiled.isCached(sha)) compiled.load(code);
  }

  boolean exists(String sha) {
    return sources != null && sources.get(sha) != null || !isStale() && compiled.isCached(sha);
  }

  /** Executes SCRIPT FLUSH, and replies. */
  void flush(Call call) {
    if (sources == null) {
      compiled.flush();
      call.reply().ok();
    } else {
      sources.clear(call);
      flushIfStale();
    }
  }

  private boolean isStale() {
    return sources != null && sources.generation() != generation;
  }

  private void flushIfStale() {
    if (sources == null || !isStale()) return;
    long current = sources.generation();
    compiled.flush();
    generation = current;
  }
}
