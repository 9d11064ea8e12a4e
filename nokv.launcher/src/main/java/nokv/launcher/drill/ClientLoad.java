package nokv.launcher.drill;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** Clients that each write through one Redis port, one key after the other with short pauses, until closed. */
final class ClientLoad implements AutoCloseable {
  private static final int CLIENTS = 4;
  private static final int PAUSE_MILLIS = 5;

  private final WriteHistory history;
  private final AtomicLong nextKey = new AtomicLong();
  private final List<Thread> clients = new ArrayList<>();
  private volatile boolean stopped;

  ClientLoad(List<Integer> ports, WriteHistory history) {
    this.history = history;
    for (int i = 0; i < CLIENTS; i++) {
      int port = ports.get(i % ports.size());
      clients.add(Thread.startVirtualThread(() -> write(port)));
    }
  }

  private void write(int port) {
    try {
      while (!stopped) {
        writeOnOneConnection(port);
        Thread.sleep(PAUSE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void writeOnOneConnection(int port) throws InterruptedException {
    try (var client = new GatewayClient(port)) {
      while (!stopped) {
        long key = nextKey.getAndIncrement();
        client.write(key);
        history.add(key);
        Thread.sleep(PAUSE_MILLIS);
      }
    } catch (IOException e) {
      // The outcome of this write is unknown, so it does not count.
    }
  }

  @Override
  public void close() {
    stopped = true;
    clients.forEach(Thread::interrupt);
  }
}
