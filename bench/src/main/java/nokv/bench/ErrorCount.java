package nokv.bench;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;

/** Counts failed requests of a benchmark that reports them instead of ending. Prints the first. Thread-safe. */
final class ErrorCount {
  private final AtomicLong count = new AtomicLong();

  void add(String error) {
    if (count.getAndIncrement() == 0) System.err.println("first error: " + error);
  }

  /** Executes a request. Returns false if its reply is an error. */
  boolean call(RespClient client, Object... request) throws IOException {
    client.sendNow(request);
    String error = client.receive();
    if (error != null) add(error);
    return error == null;
  }

  double total() {
    return count.doubleValue();
  }
}
