package nokv.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * An open-loop load: requests leave on schedule, whether or not earlier ones were answered, and their latency counts
 * from the scheduled time. A client that waited for each reply would record a long stall as one slow request
 * (coordinated omission).
 *
 * @param rate requests a second over all connections
 * @param connections what each connection sends; they take turns
 */
record FixedRateLoad(int rate, List<Requests> connections) {
  static final String SECONDS = "seconds";
  /** Error replies, and requests without a reply. */
  static final String ERRORS = "errors";
  static final String LONGEST = "longestMicros";
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** @param name begins the names of the metrics, as in {@code set.p99Micros} */
  record Requests(String name, Supplier<Object[]> next) {}

  /** What happens beside the load. */
  @FunctionalInterface
  interface Task {
    void run() throws Exception;
  }

  static Task waiting(double seconds) {
    return () -> Thread.sleep((long) (seconds * 1000));
  }

  /** Sends requests while a task runs, and waits for their replies. Returns the metrics in a mutable map. */
  Map<String, Double> during(int port, Task task) throws Exception {
    var latencies = new HashMap<String, Histogram>();
    var errors = new ErrorCount();
    var metrics = new HashMap<String, Double>();
    var open = new ArrayList<Connection>();
    try (var threads = Executors.newThreadPerTaskExecutor(Thread.ofPlatform().factory())) {
      try {
        for (Requests requests : connections) {
          var connection = new Connection(new RespClient(port, TIMEOUT), requests, new ConcurrentLinkedQueue<>(),
              latencies.computeIfAbsent(requests.name, _ -> new ConcurrentHistogram(3)), errors);
          open.add(connection);
          threads.execute(connection::receiveAll);
        }
        long began = System.nanoTime();
        Future<Long> end = threads.submit(() -> {
          task.run();
          return System.nanoTime();
        });
        sendUntil(end, began, open);
        metrics.put(SECONDS, (end.get() - began) / 1e9);
      } catch (ExecutionException e) {
        throw e.getCause() instanceof Exception cause ? cause : e;
      } finally {
        for (Connection connection : open) connection.send("PING");
      }
    }
    for (Connection connection : open) connection.countUnanswered();
    latencies.forEach((name, micros) -> {
      Report.percentiles(micros).forEach((metric, value) -> metrics.put(name + "." + metric, value));
      metrics.merge(LONGEST, (double) micros.getMaxValue(), Math::max);
    });
    metrics.put(ERRORS, errors.total());
    return metrics;
  }

  /** A sender that a full socket has held up still sends all that was due before the end. */
  private void sendUntil(Future<Long> end, long began, List<Connection> open) throws Exception {
    for (long sent = 0;; sent++) {
      long due = began + sent * 1_000_000_000 / rate;
      while (due - System.nanoTime() > 0) LockSupport.parkNanos(due - System.nanoTime());
      if (end.isDone() && due - end.get() > 0) return;
      Connection connection = open.get((int) (sent % open.size()));
      connection.dueNanos.add(due);
      connection.send(connection.requests.next.get());
    }
  }

  /** @param dueNanos the scheduled times of the requests that have no reply yet */
  private record Connection(RespClient client, Requests requests, Queue<Long> dueNanos, Histogram micros,
      ErrorCount errors) {
    void send(Object... request) {
      try {
        client.sendNow(request);
      } catch (IOException e) {
        // The request stays unanswered.
      }
    }

    /** Ends with the reply to the final PING, which has no scheduled time. */
    void receiveAll() {
      try (client) {
        while (true) {
          String error = client.receive();
          Long due = dueNanos.poll();
          if (due == null) return;
          micros.recordValue((System.nanoTime() - due) / 1000);
          if (error != null) errors.add(error);
        }
      } catch (IOException e) {
        // The remaining requests stay unanswered.
      }
    }

    void countUnanswered() {
      for (long due : dueNanos) {
        micros.recordValue((System.nanoTime() - due) / 1000);
        errors.add("no reply: the connection was closed or timed out");
      }
    }
  }
}
