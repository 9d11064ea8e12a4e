package nokv.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import nokv.spi.Clock;
import nokv.spi.Command;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Test;

final class CommandRoutesTest {
  private static final Command MOVE = new Command("thing move", "Moves a thing.", false,
      List.of(Option.of("to", Option.Type.INTEGER, "", "Where to.")),
      context -> Map.of("moved_to", context.arguments().integer("to")));
  private static final Command LIST = new Command("things", "Lists things.", true,
      List.of(Option.of("like", Option.Type.TEXT, "all", "Which ones.")),
      context -> Map.of("like", context.arguments().text("like")));

  private static String ask(AdminEndpoint endpoint, String page, String body) throws IOException {
    var connection = (HttpURLConnection) URI.create("http://" + endpoint.address() + page).toURL().openConnection();
    if (body != null) {
      connection.setRequestProperty("Content-Type", "application/json");
      connection.setDoOutput(true);
      connection.getOutputStream().write(body.getBytes(StandardCharsets.UTF_8));
    }
    int status = connection.getResponseCode();
    try (var answer = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
      return status + " " + new String(answer.readAllBytes(), StandardCharsets.UTF_8).replaceAll("\\s+", " ").strip();
    }
  }

  @Test
  void everyCommandIsARouteWithItsOptions() throws IOException {
    var config = NodeConfig.embedded("data").with("metrics", "listen_addr", "127.0.0.1:0");
    try (var endpoint = AdminEndpoint.open(config, new MetricRegistry(), PluginRegistry.installed(), Clock.SYSTEM);
        var threads = Environment.system(1, 1 << 20, new MetricRegistry())) {
      CommandRoutes.add(endpoint, config, threads.environment(), PluginRegistry.installed(), List.of(MOVE, LIST));
      assertEquals("200 { \"moved_to\": 7 }", ask(endpoint, "/commands/thing/move", "{\"to\": \"7\"}"));
      assertEquals("200 { \"like\": \"a b\" }", ask(endpoint, "/commands/things?like=a%20b", null));
      assertEquals("200 { \"like\": \"all\" }", ask(endpoint, "/commands/things?like=", null));
      assertTrue(ask(endpoint, "/commands/thing/move", null).startsWith("405 "), "a GET must not change anything");
      for (String wrong : List.of("{\"to\": \"x\"}", "{\"two\": 7}", "[7]", "{\"to\":", "include \"/etc/hostname\"")) {
        assertTrue(ask(endpoint, "/commands/thing/move", wrong).startsWith("400 "), wrong);
      }
      String all = ask(endpoint, "/commands", null);
      assertTrue(all.contains("\"path\": \"/commands/thing/move\""), all);
      assertTrue(!all.contains("\"repair\""), "a running node has its directory locked: " + all);
    }
  }
}
