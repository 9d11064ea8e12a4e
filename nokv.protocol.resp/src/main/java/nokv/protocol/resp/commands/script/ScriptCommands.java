package nokv.protocol.resp.commands.script;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.SharedCache;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/** EVAL, EVALSHA and SCRIPT. */
public final class ScriptCommands {
  private final ScriptExecutor scripts;
  private final SharedScripts shared;

  /** @param sources the scripts of all gateways; null = this server is no gateway */
  public ScriptCommands(ScriptExecutor scripts, @Nullable SharedCache sources) {
    this.scripts = scripts;
    this.shared = new SharedScripts(scripts, sources);
  }

  /** Adds the commands on scripts and functions. */
  public void bind(CommandTableBuilder commands) {
    new FunctionCommands(scripts).bind(commands);
    commands.add("eval", this::eval, args -> scripts.access(scripts.digest(args[1])));
    commands.add("evalsha", this::evalsha, args -> scripts.access(digest(args)));
    commands.add("eval_ro", this::eval, args -> Access.READ);
    commands.add("evalsha_ro", this::evalsha, args -> Access.READ);
    commands.add("script|debug", this::debug);
    commands.add("script|exists", this::exists);
    commands.add("script|flush", this::flush);
    commands.add("script|kill", this::kill);
    commands.add("script|load", this::load);
  }

  /** Returns the index of the first argument after the keys. */
  static int firstArgument(Call call, RedisError otherwise) {
    long keys = RedisNumbers.parseInteger(call.arg(2), otherwise);
    if (keys > call.count() - 3) throw new RedisError("ERR Number of keys can't be greater than number of args");
    if (keys < 0) throw new RedisError("ERR Number of keys can't be negative");
    return 3 + (int) keys;
  }

  private static String digest(byte[][] args) {
    return new String(args[1], StandardCharsets.ISO_8859_1).toLowerCase(Locale.ROOT);
  }

  void eval(Call call) {
    int firstArgument = firstArgument(call, RedisError.NOT_INTEGER);
    scripts.runLocked(call, () -> scripts.run(call, shared.load(call, call.arg(1), false), firstArgument));
  }

  void evalsha(Call call) {
    int firstArgument = firstArgument(call, RedisError.NOT_INTEGER);
    String sha = digest(call.args());
    scripts.runLocked(call, () -> {
      shared.compile(sha);
      scripts.run(call, sha, firstArgument);
    });
  }

  void load(Call call) {
    scripts.runLocked(call, () -> call.reply().bulk(shared.load(call, call.arg(2), true)));
  }

  void exists(Call call) {
    call.reply().array(call.count() - 2);
    for (int i = 2; i < call.count(); i++) {
      call.reply().integer(shared.exists(call.text(i).toLowerCase(Locale.ROOT)) ? 1 : 0);
    }
  }

  void flush(Call call) {
    if (call.count() > 3 || call.count() == 3 && !call.is(2, "SYNC") && !call.is(2, "ASYNC")) {
      throw new RedisError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    scripts.runLocked(call, () -> shared.flush(call));
  }

  void kill(Call call) {
    scripts.kill(false);
    call.reply().ok();
  }

  void debug(Call call) {
    if (!call.is(2, "NO")) throw new RedisError("ERR The Lua debugger is not supported");
    call.reply().ok();
  }
}
