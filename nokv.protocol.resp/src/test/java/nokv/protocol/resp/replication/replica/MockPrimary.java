package nokv.protocol.resp.replication.replica;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A primary that sends what a test says. Each request of a replica is put into a queue. */
final class MockPrimary implements AutoCloseable {
  static final String ID = "0123456789012345678901234567890123456789";

  private final ServerSocket listening = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  private final BlockingQueue<String> requests = new LinkedBlockingQueue<>();
  private final ByteArrayOutputStream stream = new ByteArrayOutputStream();
  /** The offset in the last acknowledgement; -1 = there was none. */
  volatile long acknowledged = -1;
  private volatile byte[] snapshot;
  private volatile boolean diskless;
  private volatile List<String> refused = List.of();
  private volatile Socket replica = new Socket();
  /** True if the connected replica receives the stream. */
  private boolean streaming;

  /** @param snapshot an RDB file */
  MockPrimary(byte[] snapshot) throws IOException {
    this.snapshot = snapshot;
    Thread.ofVirtual().start(this::accept);
  }

  int port() {
    return listening.getLocalPort();
  }

  void replaceSnapshot(byte[] file) {
    snapshot = file;
  }

  /** Answers requests that begin with one of these texts like a Redis that does not know them. */
  void refuse(String... starts) {
    refused = List.of(starts);
  }

  void sendSnapshotsWithoutLength() {
    diskless = true;
  }

  private void accept() {
    while (!listening.isClosed()) {
      try {
        Socket next = listening.accept();
        synchronized (this) {
          streaming = false; // until it asks for the stream
          replica = next;
        }
        serve(next);
      } catch (IOException e) {
        // the test closes connections
      }
    }
  }

  private void serve(Socket socket) throws IOException {
    var in = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1));
    OutputStream out = socket.getOutputStream();
    for (String line; (line = in.readLine()) != null;) {
      if (!line.startsWith("*")) continue;
      var words = new ArrayList<String>();
      for (int i = Integer.parseInt(line.substring(1)); i > 0; i--) {
        in.readLine();
        words.add(in.readLine());
      }
      String request = String.join(" ", words);
      if (refused.stream().anyMatch(request::startsWith)) {
        send(out, "-ERR unknown command '" + words.getFirst() + "'\r\n");
        continue;
      }
      if (request.startsWith("REPLCONF ACK")) {
        acknowledged = Long.parseLong(words.get(2));
        continue;
      }
      requests.add(request);
      if (request.startsWith("PSYNC")) sync(words.get(1), Long.parseLong(words.get(2)), out);
      else if (request.equals("SYNC")) sync("", 0, out);
      else send(out, "+OK\r\n");
    }
  }

  private synchronized void sync(String id, long from, OutputStream out) throws IOException {
    if (id.equals(ID)) {
      send(out, "+CONTINUE\r\n");
      out.write(stream.toByteArray(), (int) from - 1, stream.size() - (int) from + 1);
    } else {
      String mark = "m".repeat(40);
      send(out, id.isEmpty() ? "\n" : "\n+FULLRESYNC " + ID + " " + stream.size() + "\r\n\n");
      byte[] file = snapshot;
      send(out, diskless ? "$EOF:" + mark + "\r\n" : "$" + file.length + "\r\n");
      out.write(file);
      if (diskless) send(out, mark);
    }
    out.flush();
    streaming = true;
  }

  private static void send(OutputStream out, String text) throws IOException {
    out.write(text.getBytes(StandardCharsets.ISO_8859_1));
    out.flush();
  }

  /** Adds commands to the stream, each a text with its words, and sends them if a replica is connected. */
  synchronized void execute(String... commands) {
    for (String command : commands) {
      String text = encode(command);
      stream.writeBytes(text.getBytes(StandardCharsets.ISO_8859_1));
      try {
        if (streaming) send(replica.getOutputStream(), text);
      } catch (IOException e) {
        streaming = false; // the replica has ended and will ask again
      }
    }
  }

  /** Returns a command, given as a text with its words, as it is sent. */
  static String encode(String command) {
    List<String> words = List.of(command.split(" "));
    var text = new StringBuilder("*").append(words.size()).append("\r\n");
    for (String word : words) text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
    return text.toString();
  }

  /** Closes the connection of the replica, which will come back. */
  synchronized void disconnect() throws IOException {
    streaming = false;
    replica.close();
  }

  /** Returns the next request that starts with a word. */
  String awaitRequest(String start) throws InterruptedException {
    for (String request; (request = requests.poll(30, TimeUnit.SECONDS)) != null;) {
      if (request.startsWith(start)) return request;
    }
    throw new AssertionError("no " + start);
  }

  @Override
  public void close() throws IOException {
    listening.close();
    replica.close();
  }
}
