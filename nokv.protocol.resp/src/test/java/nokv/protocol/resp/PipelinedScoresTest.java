package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.NoKV;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: ZADDs in a row, which write their records by score together, act as single ones, also if one fails, changes
 * nothing or misses the memory. Method: the same commands, one by one, are the model.
 */
@Tag("extended")
final class PipelinedScoresTest {
  private static final int MEMBERS = 9000;
  private static final List<String> OTHERS = List.of("ZADD z nan m1", "ZADD z XX 1 absent", "ZADD z NX XX 1 m1",
      "ZADD z", "ZADD y 1 m1", "ZADD z INCR 1 m1", "ZINCRBY z 1 m1", "ZCARD z", "ZCOUNT z 100 500", "ZPOPMIN z 3",
      "EVAL \"redis.call('zincrby','z',1000,'m2') return redis.call('zrange','z',-1,-1,'withscores')\" 0");

  private final Random random = new Random(1);

  private String zadd(String option, int members) {
    return Stream.generate(() -> " " + random.nextInt(1000) + " m" + random.nextInt(MEMBERS)).limit(members)
        .collect(Collectors.joining("", "ZADD z " + option, ""));
  }

  private List<String> pipeline(int round) {
    var commands = new ArrayList<String>();
    for (int i = random.nextInt(4, 16); i > 0; i--)
      commands.add(zadd(i % 3 == 0 ? "GT" : "CH", random.nextInt(1, 600)));
    String other = OTHERS.get(round % OTHERS.size());
    commands.addAll(random.nextInt(1, commands.size()), List.of(other, other));
    commands.addAll(List.of(other, "ZCARD z", "ZRANGE z 3000 3002", "ZREVRANK z m1"));
    return commands;
  }

  @ParameterizedTest
  @ValueSource(strings = {"node", "gateway", "old layout", "misses"})
  void repliesAndEventsOfAPipelineAreThoseOfSingleCommands(String form) throws IOException {
    try (var model = TestServer.inMemory();
        var server = start(form);
        var single = model.client();
        var client = server.client();
        var modelEvents = subscribe(model);
        var events = subscribe(server)) {
      String fill = zadd("CH", MEMBERS);
      assertEquals(single.call(fill), client.call(fill));
      if (form.equals("old layout")) server.ageValues();
      for (int round = 0; round < OTHERS.size(); round++) {
        List<String> commands = pipeline(round);
        var expected = new ArrayList<String>();
        for (String command : commands) expected.add(single.call(command));
        assertEquals(expected, client.pipeline(commands.size(), commands::get), "round " + round);
      }
      for (String last : List.of("ZRANGE z 0 -1 WITHSCORES", "DEL z"))
        assertEquals(single.call(last), client.call(last));
      for (String event = ""; !event.endsWith("del\r\n");) {
        event = events.reply();
        assertEquals(modelEvents.reply(), event);
      }
    }
  }

  private static TestServer start(String form) {
    return switch (form) {
      case "misses" -> TestServer.on(RandomMisses.wrap(NoKV.options().vfs("mem").open(), 1, 60));
      default -> TestServer.inMemory(form.equals("gateway"));
    };
  }

  private static RawClient subscribe(TestServer server) throws IOException {
    RawClient listener = server.client();
    listener.call("CONFIG SET notify-keyspace-events KA");
    listener.call("SUBSCRIBE __keyspace@0__:z");
    return listener;
  }
}
