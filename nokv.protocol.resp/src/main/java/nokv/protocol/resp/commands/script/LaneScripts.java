package nokv.protocol.resp.commands.script;

import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.limit.HeapGuard;

/**
 * Runs scripts in the lanes of a batch, each in a Lua state that no other thread uses meanwhile. There are as many
 * states as scripts have run at once. A script that is long, needs much memory, or leaves settings behind in its state
 * ends the lanes, and runs again in the {@link ScriptExecutor}'s own state. Thread-safe.
 */
final class LaneScripts {
  /** The code of a longer script is not kept, so it does not run in lanes. */
  static final int MAX_CODE_BYTES = 64 << 10;
  /** All code that is kept. Each state holds all of it, because compiling again would cost more than lanes save. */
  static final long MAX_KEPT_BYTES = HeapGuard.share(128, 1 << 20);
  private static final long MAX_STATE_BYTES = 32 << 20;

  private static final class State {
    final ScriptRunner runner;
    final LuaSandbox sandbox;
    /** References in the Lua state by SHA-1. Those of evicted scripts stay until the state is too large. */
    final Map<String, Integer> compiled = new HashMap<>();

    State(ScriptRunner runner) {
      this.runner = runner;
      this.sandbox = runner.newSandbox(MAX_STATE_BYTES);
    }

    int compile(String sha, byte[] code) {
      if (compiled.get(sha) instanceof Integer known) return known;
      int number = sandbox.compile(code, Shebang.parseScript(code).codeStart());
      compiled.put(sha, number);
      return number;
    }
  }

  private final Supplier<ScriptRunner> runners;
  private final Deque<State> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean closed;

  LaneScripts(Supplier<ScriptRunner> runners) {
    this.runners = runners;
  }

  void run(Call call, ScriptExecutor.CachedScript script, byte[] code, int firstArgument) {
    State state = idle.poll() instanceof State known ? known : new State(runners.get());
    try {
      state.runner.run(call, script, state.sandbox, state.compile(script.sha(), code), firstArgument);
    } finally {
      boolean unfit = state.sandbox.hasSettings() || state.sandbox.wasShortOfMemory();
      if (unfit || state.sandbox.usedBytes() > MAX_STATE_BYTES / 2) state.sandbox.close();
      else idle.push(state);
      if (closed) flush();
      if (unfit) call.keys.limit.exceed();
    }
  }

  /** Returns the size of the states that are not in use. */
  long usedBytes() {
    return idle.stream().mapToLong(state -> state.sandbox.usedBytes()).sum();
  }

  /** Closes the states that are not in use. */
  void flush() {
    for (State state; (state = idle.poll()) != null;) state.sandbox.close();
  }

  void close() {
    closed = true;
    flush();
  }
}
