package nokv.protocol.resp.commands.script;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import party.iroiro.luajava.Lua;

final class VarargRewriterTest {
  private static final long SEED = 5461;
  /** Each defines f, or t.f. A blank stands for any space or comment. */
  private static final List<String> HEADS = List.of("local function f ( a , ... )", "function f ( a , b , ... )",
      "f = function ( arg , select , ... )", "function t . f ( a , ... )", "function t : f ( ... )",
      "function t : f ( a , ... )");
  private static final List<String> STATEMENTS = List.of("note ( ... )", "note ( ( ... ) , a , b , arg , self == t )",
      "note ( # { ... } , 1. , .5 , 1e+1 )", "local x , y = ... ( note ) ( x , y )", "if ... then note ( 1 ) end",
      "for i = 1 , 2 do note ( ... , i ) end", "repeat note ( ... ) until true", "note ( 'end...\\'' , \"\\\\\" )",
      "note ( [==[]]...end]=]]==] )", "note ( ( function ( ... ) return ... end ) ( 7 , ... ) )",
      "note ( ( function ( c , ... ) return arg . n , c end ) ( ... ) )", "local ending , do_ = 1 , 2",
      "note ( ( function ( c , ... ) return c , ... end ) ( ... ) )", "note ( pcall ( function ( ) error'line' end ) )",
      "while ... do break end", "note ( true or 1e+0..function ( c , ... ) return ... end , 0x1.. 2 )",
      "note ( 'x' .. type ( ( ... ) ) )");
  private static final List<String> SPACES = List.of(" ", " ", " ", "\t", " --[[ function ... ]] ", " --[=[end]]]=] ");
  private static final String PRELUDE = """
      local notes, t, f, a, b, self = {}, {}
      local function note(...)
        for i = 1, select('#', ...) do notes[#notes + 1] = tostring((select(i, ...))):gsub('table.*', 'table') end
        notes[#notes + 1] = '|'
      end
      """;

  private static String run(Lua lua, String code) {
    lua.set("code", code);
    return lua.eval("return assert(loadstring(code, '=code'))()")[0].toString();
  }

  private static BitSet unsafeFunctions(Lua lua, String code) {
    lua.setTop(0);
    lua.load(code);
    return CompiledCode.unsafeFunctions(lua.dump());
  }

  /** Method: run random functions both ways. They have too few parameters to overflow the stack. */
  @Test
  void rewrittenCodeGivesTheSameResults() {
    var random = new Random(SEED);
    try (var lua = LuaNativeLoader.createState()) {
      lua.openLibraries();
      lua.run("string[false] = select");
      for (int round = 0; round < 300; round++) {
        var tokens = new StringBuilder(HEADS.get(random.nextInt(HEADS.size())));
        for (int i = random.nextInt(5); i > 0; i--) {
          tokens.append(random.nextBoolean() ? " ; " : " ;--'...\n").insert(tokens.lastIndexOf(";"), "_ = 0 ");
          tokens.append(STATEMENTS.get(random.nextInt(STATEMENTS.size())));
        }
        var code = new StringBuilder(PRELUDE);
        for (String token : (tokens + " return ... end").split(" ")) {
          code.append(token).append(SPACES.get(random.nextInt(SPACES.size())));
        }
        code.append("f = f or t.f note(f()) note(f(t)) note(f(t, nil, 3, nil)) note(f(1, 2, 3, 4, 5)) ")
            .append("return table.concat(notes, ' ')");
        String original = code.toString();
        var rewritten = new String(VarargRewriter.rewrite(original.getBytes(UTF_8), 0, unsafeFunctions(lua, original)),
            UTF_8);
        assertEquals(new BitSet(), unsafeFunctions(lua, rewritten), original);
        assertEquals(run(lua, original), run(lua, rewritten), original);
      }
    }
  }

  @Test
  void onlyFunctionsWithNamedParametersThatUseThreeDotsAreUnsafe() {
    try (var lua = LuaNativeLoader.createState()) {
      assertEquals("{4, 6}", unsafeFunctions(lua, """
          local text, yes = 'function f(a, ...) return ... end', ... == true
          function f(a, ...) return arg, 1.5, yes, text == nil end
          function f(a, ...) return function(...) return ... end, function(b, ...) return ... end end
          function f(a) end
          function t:f(...) return ... end
          """).toString());
    }
  }
}
