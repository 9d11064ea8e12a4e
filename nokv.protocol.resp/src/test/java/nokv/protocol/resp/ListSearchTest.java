package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal: a search sees all earlier changes of its transaction. Method: the same commands, one by one, are the model. */
@Tag("extended")
final class ListSearchTest {
  private static final int VALUES = 150;

  private final Random random = new Random(1);

  private String value() {
    return "%060d".formatted(random.nextInt(VALUES));
  }

  private String command() {
    String key = random.nextInt(8) == 0 ? "b" : "a";
    return switch (random.nextInt(16)) {
      case 0, 1 -> "RPUSH " + key + " " + Stream.generate(this::value).limit(80).collect(Collectors.joining(" "));
      case 2, 3 -> "LREM " + key + " " + random.nextInt(-2, 3) + " " + value();
      case 4, 5 -> "LINSERT " + key + " BEFORE " + value() + " " + value();
      case 6 -> "LSET " + key + " " + random.nextInt(80) + " " + value();
      case 7 -> List.of("DEL a", "COPY b a REPLACE", "RENAME a b", "LTRIM a 20 -20", "LPOP a 30", "MOVE a 1",
          "SELECT 0", "SELECT 1", "SWAPDB 0 1", "FLUSHDB").get(random.nextInt(10));
      default -> "LPOS " + key + " " + value() + " COUNT 0 RANK " + (random.nextBoolean() ? 1 : -1);
    };
  }

  @Test
  void searchesInATransactionFindWhatSingleCommandsFind() throws IOException {
    try (var model = TestServer.inMemory();
        var server = TestServer.inMemory();
        var single = model.client();
        var client = server.client()) {
      for (int round = 0; round < 30; round++) {
        var expected = new ArrayList<String>();
        client.call("MULTI");
        for (int i = 0; i < 60; i++) {
          String command = command();
          expected.add(single.call(command));
          client.call(command);
        }
        assertEquals("*60\r\n" + String.join("", expected), client.call("EXEC"), "round " + round);
      }
    }
  }
}
