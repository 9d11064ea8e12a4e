package nokv.protocol.resp.commands.script;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.RdbReader;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** FUNCTION and FCALL. */
record FunctionCommands(ScriptExecutor scripts) {
  /** RDB type of a function library. */
  private static final int LIBRARY = 245;

  void bind(CommandTableBuilder commands) {
    commands.add("fcall", this::fcall, this::access);
    commands.add("fcall_ro", this::fcall, args -> Access.READ);
    commands.add("function|delete", this::delete);
    commands.add("function|dump", this::dump);
    commands.add("function|flush", this::flush);
    commands.add("function|kill", this::kill);
    commands.add("function|list", this::list);
    commands.add("function|load", this::load);
    commands.add("function|restore", this::restore);
    commands.add("function|stats", scripts::stats);
  }

  Access access(byte[][] args) {
    return scripts.functionAccess(new String(args[1], StandardCharsets.UTF_8));
  }

  void fcall(Call call) {
    scripts.runLocked(call, () -> {
      var function = scripts.libraries(call).function(call.text(1));
      if (function == null) throw new RedisError("ERR Function not found");
      int firstArgument = ScriptCommands.firstArgument(call, new RedisError("ERR Bad number of keys provided"));
      scripts.run(call, function, firstArgument);
    });
  }

  void load(Call call) {
    for (int i = 2; i < call.count() - 1; i++) {
      if (!call.is(i, "REPLACE")) throw new RedisError("ERR Unknown option given: " + call.text(i));
    }
    boolean replace = call.count() > 3;
    scripts.runLocked(call, () -> {
      var libraries = scripts.libraries(call);
      byte[] code = call.arg(call.count() - 1);
      String name = Shebang.parseLibrary(code).name();
      if (!replace && isLoadedByAnotherNode(call, libraries.library(name), code)) {
        call.reply().bulk(name);
        return;
      }
      if (!replace && libraries.library(name) != null) {
        throw new RedisError("ERR Library '" + name + "' already exists");
      }
      FunctionLibraries.Library library = libraries.compile(call, code);
      try {
        libraries.add(call, List.of(library), replace, "Library '%s' already exists");
      } catch (RedisError | HeapGuard.ExhaustedException e) {
        libraries.release(library);
        throw e;
      }
      call.reply().bulk(name);
    });
  }

  /** Cluster clients send a library to every node, but all gateways have the same libraries. */
  private static boolean isLoadedByAnotherNode(Call call, FunctionLibraries.@Nullable Library loaded, byte[] code) {
    return call.context.settings().isClusterNode() && loaded != null && Arrays.equals(loaded.code(), code);
  }

  void delete(Call call) {
    scripts.runLocked(call, () -> {
      var libraries = scripts.libraries(call);
      var library = libraries.library(call.text(2));
      if (library != null) libraries.remove(call, library);
      else if (!call.context.settings().isClusterNode()) throw new RedisError("ERR Library not found");
    });
    call.reply().ok();
  }

  void flush(Call call) {
    if (call.count() > 3) throw RedisError.subcommand("FUNCTION", call.text(1));
    if (call.count() == 3 && !call.is(2, "SYNC") && !call.is(2, "ASYNC")) {
      throw new RedisError("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    }
    scripts.runLocked(call, () -> scripts.cachedLibraries().removeAll(call));
    call.reply().ok();
  }

  void list(Call call) {
    boolean code = false;
    Glob pattern = null;
    for (int i = 2; i < call.count(); i++) {
      if (!code && call.is(i, "WITHCODE")) {
        code = true;
      } else if (pattern == null && call.is(i, "LIBRARYNAME")) {
        if (i + 1 == call.count()) throw new RedisError("ERR library name argument was not given");
        pattern = new Glob(call.text(++i).toLowerCase(java.util.Locale.ROOT)
            .getBytes(java.nio.charset.StandardCharsets.UTF_8));
      } else {
        throw new RedisError("ERR Unknown argument " + call.text(i));
      }
    }
    list(call, pattern, code);
  }

  /** @param pattern null = all libraries */
  private void list(Call call, @Nullable Glob pattern, boolean code) {
    scripts.runLocked(call, () -> {
      var shown = new ArrayList<FunctionLibraries.Library>();
      for (var library : scripts.libraries(call).all()) {
        if (pattern == null || pattern.matches(library.name().toLowerCase(java.util.Locale.ROOT)
            .getBytes(java.nio.charset.StandardCharsets.UTF_8))) {
          shown.add(library);
        }
      }
      call.reply().array(shown.size());
      for (var library : shown) show(call.reply(), library, code);
    });
  }

  private static void show(ReplyWriter reply, FunctionLibraries.Library library, boolean code) {
    reply.map(code ? 4 : 3);
    reply.field("library_name").bulk(library.name());
    reply.field("engine").bulk("LUA");
    reply.field("functions").array(library.functions().size());
    for (var function : library.functions().values()) {
      reply.map(3);
      reply.field("name").bulk(function.name());
      reply.bulk("description");
      if (function.description() == null) reply.nil();
      else reply.bulk(function.description());
      reply.field("flags").set(function.flags().size());
      for (String flag : function.flags()) reply.simple(flag);
    }
    if (code) reply.field("library_code").bulk(library.code());
  }

  void dump(Call call) {
    var out = new RdbWriter();
    scripts.runLocked(call, () -> {
      for (var library : scripts.libraries(call).all()) {
        out.writeType(LIBRARY);
        out.writeString(library.code());
      }
    });
    call.reply().bulk(out.finish(RdbWriter.VERSION));
  }

  void restore(Call call) {
    if (call.count() > 4) throw RedisError.subcommand("FUNCTION", call.text(1));
    boolean replace = call.count() == 4 && call.is(3, "REPLACE");
    boolean flush = call.count() == 4 && call.is(3, "FLUSH");
    if (call.count() == 4 && !replace && !flush && !call.is(3, "APPEND")) {
      throw new RedisError("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    }
    var in = RdbReader.of(call.arg(2));
    scripts.runLocked(call, () -> {
      var libraries = scripts.libraries(call);
      var restored = new ArrayList<FunctionLibraries.Library>();
      try {
        while (!in.atEnd()) {
          if (in.readByte() != LIBRARY) throw new RedisError("ERR given type is not a function");
          FunctionLibraries.Library library = libraries.compile(call, in.readString());
          restored.add(library);
          if (restored.stream().filter(each -> each.name().equals(library.name())).count() > 1) {
            throw new RedisError("ERR Library '" + library.name() + "' already exists");
          }
        }
        if (flush) libraries.removeAll(call);
        restored.removeIf(each -> {
          boolean loaded = isLoadedByAnotherNode(call, libraries.library(each.name()), each.code());
          if (loaded) libraries.release(each);
          return loaded;
        });
        libraries.add(call, restored, replace, "Library %s already exists");
      } catch (RdbReader.RdbFormatException e) {
        restored.forEach(libraries::release);
        throw new RedisError("ERR failed loading the given functions payload");
      } catch (RedisError | HeapGuard.ExhaustedException e) {
        restored.forEach(libraries::release);
        throw e;
      }
    });
    call.reply().ok();
  }

  void kill(Call call) {
    scripts.kill(true);
    call.reply().ok();
  }
}
