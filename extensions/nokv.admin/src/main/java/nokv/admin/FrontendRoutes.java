package nokv.admin;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.runtime.text.Keys;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import nokv.spi.ProtocolFrontend;
import org.jspecify.annotations.Nullable;

/**
 * Commands of a frontend that only read, for the key browser. {@code POST /query/resp} takes
 * {@code {"database": 0, "commands": [["SCAN", "0"], ["TYPE", "k"]]}}, in which a word is text, {@code hex:…} or
 * {@code base64:…}, and returns {@code {"replies": [{"value": …}, {"error": "…"}]}}.
 */
final class FrontendRoutes {
  private static final int MAX_COMMANDS = 1000;
  /** No command runs once the replies have about this size as JSON. The Redis front has this limit for each reply. */
  private static final long MAX_REPLIES_BYTES = Math.min(16 << 20, RequestMemory.HEAP_BYTES / 64);
  /** The indentation and punctuation of a value. */
  private static final int VALUE_BYTES = 16;
  private static final RouteNeeds NEEDS = RouteNeeds.NOTHING.withFields("database", "commands")
      .withHeap(16 * MAX_REPLIES_BYTES);

  private FrontendRoutes() {}

  static void add(AdminEndpoint endpoint, String name, ProtocolFrontend frontend) {
    endpoint.addRoute("POST", "/query/" + name, Access.DATA, NEEDS, request -> query(frontend, request));
  }

  private static AdminResponse query(ProtocolFrontend frontend, AdminRequest request) {
    Map<String, Object> body = request.json();
    boolean valid = body.get("commands") instanceof List<?> given && given.size() <= MAX_COMMANDS
        && given.stream().allMatch(FrontendRoutes::isCommand) && body.getOrDefault("database", 0) instanceof Integer;
    if (!valid) {
      throw new InvalidArgumentException(
          "expected {\"database\": 0, \"commands\": [[\"TYPE\", \"key\"], …]} with at most "
              + MAX_COMMANDS + " commands");
    }
    int database = (Integer) body.getOrDefault("database", 0);
    var replies = new ArrayList<Map<String, Object>>();
    long bytes = 0;
    for (Object command : (List<?>) body.getOrDefault("commands", List.of())) {
      var reply = new LinkedHashMap<String, Object>();
      try {
        if (bytes > MAX_REPLIES_BYTES) {
          throw new InvalidArgumentException(
              "the earlier replies have more than " + MAX_REPLIES_BYTES + " bytes; request less at a time");
        }
        var words = ((List<?>) command).stream().map(word -> Keys.parse(String.valueOf(word))).toList();
        Object value = frontend.query(database, words);
        bytes += jsonBytes(value);
        reply.put("value", value);
      } catch (NoKVException | IllegalArgumentException e) {
        reply.put("error", e.getMessage());
      }
      replies.add(reply);
    }
    return AdminResponse.json(200, Map.of("replies", replies));
  }

  private static boolean isCommand(@Nullable Object command) {
    return command instanceof List<?> words
        && words.stream().noneMatch(word -> word == null || word instanceof List || word instanceof Map);
  }

  private static long jsonBytes(@Nullable Object reply) {
    return VALUE_BYTES + switch (reply) {
      case String text -> text.length();
      case List<?> list -> list.stream().mapToLong(FrontendRoutes::jsonBytes).sum();
      case Map<?, ?> map -> map.values().stream().mapToLong(FrontendRoutes::jsonBytes).sum();
      case null, default -> 0;
    };
  }
}
