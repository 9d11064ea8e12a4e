package nokv.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Compares servers right after their start. Each row and round has a new server, and one client that sends its next
 * request after each reply.
 */
@Command(name = "first-seconds", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Measures the rates of one client from the moment when a new server is ready, beside redis-server.")
final class FirstSecondsBench implements Callable<Integer> {
  /** Seconds at the end of a round that count as warm. */
  private static final int WARM_SECONDS = 5;
  private static final int LIST_LENGTH = 100;
  private static final int LARGE_BYTES = 100 << 10;
  /** Seconds of each row that warm up the client. */
  private static final int CLIENT_SECONDS = 3;

  @Option(names = "--rows", split = ",", defaultValue = "set,get,eval,zadd,lrange,set:100KiB,get:100KiB",
      description = "rows to run (default: ${DEFAULT-VALUE})")
  private List<String> rows = List.of();

  @Option(names = "--rounds", defaultValue = "3", description = "rounds (default: ${DEFAULT-VALUE})")
  private int rounds;

  @Option(names = "--seconds", defaultValue = "30",
      description = "duration of a round; the last 5 of 10 or more count as warm (default: ${DEFAULT-VALUE})")
  private int seconds;

  @Option(names = "--port", defaultValue = "21300",
      description = "the first of two ports to use (default: ${DEFAULT-VALUE})")
  private int port;

  @Mixin
  private final ServerBenchOptions runs = new ServerBenchOptions();

  /** Part of a round, in seconds since the server was ready. */
  private record Part(String suffix, int from, int to) {}

  /** A row: what it needs, and its request. */
  private record Requests(List<Object[]> preparation, Object[] request) {}

  @Override
  public Integer call() throws Exception {
    int warm = Math.max(WARM_SECONDS, seconds - WARM_SECONDS);
    var parts = Stream.of(new Part(", seconds 0-2", 0, 2), new Part(", seconds 3-5", 3, 5),
        new Part(", seconds 8-10", 8, 10), new Part(", warm", warm, warm + WARM_SECONDS))
        .filter(part -> part.to <= seconds).toList();
    return runs.run(RedisServers.ENGINES, (work, report) -> {
      for (String row : rows) {
        Requests requests = requests(row);
        run("redis", requests, CLIENT_SECONDS, work);
        for (int round = 0; round < rounds; round++) {
          for (String engine : RedisServers.ENGINES) {
            Histogram[] bySecond = run(engine, requests, seconds, work);
            for (Part part : parts) {
              var micros = new Histogram(3);
              Arrays.stream(bySecond, part.from, part.to).forEach(micros::add);
              long count = micros.getTotalCount();
              report.add(row + part.suffix, engine, Report.percentiles(micros));
              report.add(row + part.suffix, engine, Map.of(Report.RATE, (double) count / (part.to - part.from)));
            }
          }
        }
      }
    });
  }

  private static Requests requests(String row) {
    byte[] small = new byte[100];
    byte[] large = new byte[LARGE_BYTES];
    Arrays.fill(small, (byte) 'x');
    Arrays.fill(large, (byte) 'x');
    return switch (row) {
      case "set" -> new Requests(List.of(), new Object[] {"SET", "key", small});
      case "get" -> new Requests(List.<Object[]>of(new Object[] {"SET", "key", small}), new Object[] {"GET", "key"});
      case "eval" -> new Requests(List.of(),
          new Object[] {"EVAL", "return redis.call('INCR', KEYS[1])", 1, "counter"});
      case "zadd" -> new Requests(List.of(), new Object[] {"ZADD", "scores", 1, "member"});
      case "lrange" -> {
        var push = new Object[LIST_LENGTH + 2];
        Arrays.fill(push, small);
        push[0] = "RPUSH";
        push[1] = "list";
        yield new Requests(List.<Object[]>of(push), new Object[] {"LRANGE", "list", 0, -1});
      }
      case "set:100KiB" -> new Requests(List.of(), new Object[] {"SET", "key", large});
      case "get:100KiB" -> new Requests(List.<Object[]>of(new Object[] {"SET", "key", large}),
          new Object[] {"GET", "key"});
      default -> throw new IllegalStateException("no row named " + row);
    };
  }

  /** Starts a server and runs requests on it. Returns their microseconds, by second since the server was ready. */
  private Histogram[] run(String engine, Requests row, int duration, Path work)
      throws IOException, InterruptedException {
    Path directory = work.resolve(engine);
    int own = port + RedisServers.ENGINES.indexOf(engine);
    var bySecond = Stream.generate(() -> new Histogram(3)).limit(duration).toArray(Histogram[]::new);
    try (var _ = RedisServers.start(engine, "none", runs.home, runs.redis, own, directory)) {
      long start = System.nanoTime();
      try (var client = new RespClient(own)) {
        for (Object[] request : row.preparation) client.send(request);
        client.await();
        for (long second; (second = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start)) < duration;) {
          long sent = System.nanoTime();
          client.send(row.request);
          client.await();
          bySecond[(int) second].recordValue((System.nanoTime() - sent) / 1000);
        }
      }
    } finally {
      Bench.delete(directory);
    }
    return bySecond;
  }
}
