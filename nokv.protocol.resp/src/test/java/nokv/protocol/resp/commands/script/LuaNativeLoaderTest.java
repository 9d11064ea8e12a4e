package nokv.protocol.resp.commands.script;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.testkit.Program;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: scripts run wherever the server runs. Method: load Lua in a process of its own, with temporary directories that
 * are of no use.
 */
@EnabledOnOs(OS.LINUX)
@Tag("extended")
final class LuaNativeLoaderTest {
  @TempDir
  Path directory;

  /** Runs in the other process. */
  public static void main(String[] arguments) {
    try (var lua = LuaNativeLoader.createState()) {
      lua.run("answer = 6 * 7");
      System.out.print(lua.get("answer").toJavaObject());
    }
    // As if killed: nothing is cleaned up.
    Runtime.getRuntime().halt(0);
  }

  private static String run(Path temporary) throws IOException, InterruptedException {
    ProcessBuilder program = Program.java(LuaNativeLoaderTest.class);
    program.command().add(1, "-Djava.io.tmpdir=" + temporary);
    return Program.run(program).successfulOutput();
  }

  @Test
  void luaLoadsWithoutATemporaryDirectory() throws Exception {
    assertEquals("42.0", run(directory.resolve("missing")));
  }

  @Test
  void luaLoadsWhereTheTemporaryDirectoryIsAFile() throws Exception {
    assertEquals("42.0", run(Files.createFile(directory.resolve("file"))));
  }

  @Test
  void aKilledProcessLeavesNoLibraryBehind() throws Exception {
    assertEquals("42.0", run(directory));
    assertEquals(List.of(), List.of(new File(directory.toString()).list()));
  }

  @Test
  void aMissingGlibcIsNotBlamedOnTheTemporaryDirectory() {
    String musl = "liblua5164.so: Error loading shared library ld-linux-x86-64.so.2: No such file or directory";
    assertTrue(LuaNativeLoader.advice(musl).contains("gcompat"));
    assertTrue(LuaNativeLoader.advice("failed to map segment from shared object").contains("java.io.tmpdir"));
  }
}
