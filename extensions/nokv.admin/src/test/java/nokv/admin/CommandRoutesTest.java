package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import nokv.admin.client.AdminClient;
import nokv.spi.Command;
import nokv.spi.Option;
import org.junit.jupiter.api.Test;

final class CommandRoutesTest {
  private static final Command MOVE = new Command("thing move", "Moves a thing.", false,
      List.of(Option.of("to", Option.Type.INTEGER, "", "Where to.")),
      context -> Map.of("moved_to", context.arguments().integer("to")));
  private static final Command LIST = new Command("things", "Lists things.", true,
      List.of(Option.of("like", Option.Type.TEXT, "all", "Which ones.")),
      context -> Map.of("like", context.arguments().text("like")));

  private static String ask(TestNode node, String page, String body) {
    return body == null ? node.ask("GET", page) : node.ask("POST", page, body);
  }

  @Test
  void everyCommandIsARouteWithItsOptions() {
    try (var endpoint = TestNode.with(new TestNode.Idle() {
      @Override
      public List<Command> operatorCommands() {
        return List.of(MOVE, LIST);
      }
    })) {
      assertEquals("200 { \"moved_to\": 7 }", ask(endpoint, "/commands/thing/move", "{\"to\": \"7\"}"));
      assertEquals("200 { \"like\": \"a b\" }", ask(endpoint, "/commands/things?like=a%20b", null));
      assertEquals("200 { \"like\": \"all\" }", ask(endpoint, "/commands/things?like=", null));
      assertTrue(ask(endpoint, "/commands/thing/move", null).startsWith("405 "), "a GET must not change anything");
      for (String wrong : List.of("{\"to\": \"x\"}", "{\"two\": 7}", "[7]", "{\"to\":", "include \"/etc/hostname\"")) {
        assertTrue(ask(endpoint, "/commands/thing/move", wrong).startsWith("400 "), wrong);
      }
      var client = AdminClient.of(endpoint.address(), "", Duration.ofMinutes(1));
      assertEquals(Map.of("like", "a&b 東京"), client.runCommand("things", Map.of("like", "a&b 東京")));
      String all = ask(endpoint, "/commands", null);
      assertTrue(all.contains("\"path\": \"/commands/thing/move\""), all);
      assertTrue(!all.contains("\"repair\""), "a running node has its directory locked: " + all);
    }
  }
}
