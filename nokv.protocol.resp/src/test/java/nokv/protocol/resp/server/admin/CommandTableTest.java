package nokv.protocol.resp.server.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class CommandTableTest {
  private static final Path PAGE = Path.of("..", "docs", "reference", "redis-commands.md");

  /**
   * If this fails, update the page:
   * {@code mvn -q test -Dtest=CommandTableTest -Dtest.argLine=-Dnokv.rewrite=true}.
   */
  @Test
  void theCommandReferenceMatchesTheTable() throws IOException {
    String text = CommandReference.generate(Files.readString(PAGE), table());
    if (Boolean.getBoolean("nokv.rewrite")) Files.writeString(PAGE, text);
    assertEquals(
        text, Files.readString(PAGE),
        "docs/reference/redis-commands.md is stale; the comment of this test says how to rewrite it");
  }

  @Test
  void commandsAreFoundByNameInAnyCaseOnly() {
    CommandTable table = table();
    for (RedisCommand command : table.all()) {
      assertEquals(command, find(table, command.name()));
      assertEquals(command, find(table, command.name().toUpperCase(java.util.Locale.ROOT)));
      assertNull(find(table, command.name() + "_"));
      for (RedisCommand child : command.subcommands()) assertEquals(child, table.findByFullName(child.name()));
    }
    assertNull(find(table, ""));
    assertNull(table.findByFullName("client|nothing"));
    assertNotNull(find(table, "gEt"));
    assertNull(find(table, "G%T"));
  }

  private static CommandTable table() {
    try (var served = TestServer.inMemory()) {
      return served.commands();
    }
  }

  private static @Nullable RedisCommand find(CommandTable table, String name) {
    return table.find(name.getBytes(StandardCharsets.ISO_8859_1));
  }

  @Test
  void everyHelpHasAText() throws IOException {
    try (var server = TestServer.inMemory(); var client = server.client()) {
      for (String name : client.call("COMMAND LIST FILTERBY PATTERN *|help").lines().toList()) {
        if (name.endsWith("|help")) assertFalse(client.call(name.replace('|', ' ')).startsWith("*3\r\n"), name);
      }
    }
  }
}
