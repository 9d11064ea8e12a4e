package nokv.bench;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Connection to a Redis server on this machine. Sends requests together, then reads all replies. Not thread-safe,
 * except that one thread may call {@link #sendNow} while another calls {@link #receive}.
 */
final class RespClient implements AutoCloseable {
  private static final int BUFFER_BYTES = 1 << 16;
  private static final byte[] LINE_END = {'\r', '\n'};

  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private int unanswered;

  RespClient(int port) throws IOException {
    this(port, Duration.ofMinutes(15));
  }

  /** @param timeout for each reply */
  RespClient(int port, Duration timeout) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout((int) timeout.toMillis());
    in = new BufferedInputStream(socket.getInputStream(), BUFFER_BYTES);
    out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
  }

  /**
   * Adds a request. It is sent by {@link #await} at the latest.
   *
   * @param words the command and its arguments, as text or {@code byte[]}
   */
  void send(Object... words) throws IOException {
    write(words);
    unanswered++;
  }

  /** Sends a request whose reply {@link #receive} will read. */
  void sendNow(Object... words) throws IOException {
    write(words);
    out.flush();
  }

  private void write(Object... words) throws IOException {
    header('*', words.length);
    for (Object word : words) {
      byte[] bytes = word instanceof byte[] given ? given : String.valueOf(word).getBytes(StandardCharsets.UTF_8);
      header('$', bytes.length);
      out.write(bytes);
      out.write(LINE_END);
    }
  }

  private void header(char type, int number) throws IOException {
    out.write((type + Integer.toString(number)).getBytes(StandardCharsets.US_ASCII));
    out.write(LINE_END);
  }

  /**
   * Reads the replies to all requests.
   *
   * @throws IllegalStateException if a reply is an error
   */
  void await() throws IOException {
    out.flush();
    while (unanswered > 0) {
      unanswered--;
      String error = receive();
      if (error != null) throw new IllegalStateException("the server answered " + error);
    }
  }

  /** Executes a request whose reply is an array of texts without line ends. No other reply may be outstanding. */
  List<String> strings(Object... words) throws IOException {
    sendNow(words);
    String header = line();
    if (!header.matches("\\*\\d+")) throw new IllegalStateException("the server answered " + header);
    var texts = new ArrayList<String>();
    for (int left = Integer.parseInt(header.substring(1)); left > 0; left--) {
      line();
      texts.add(line());
    }
    return texts;
  }

  /** Reads one reply. Returns its error, or null. */
  @Nullable
  String receive() throws IOException {
    String line = line();
    char type = line.charAt(0);
    if (type == '-') return line;
    if (type != '$' && type != '*') return null;
    int count = Integer.parseInt(line.substring(1));
    if (type == '$' && count >= 0) in.skipNBytes(count + (long) LINE_END.length);
    String error = null;
    if (type == '*') for (int i = 0; i < count; i++) if (receive() instanceof String inner) error = inner;
    return error;
  }

  private String line() throws IOException {
    var line = new StringBuilder();
    for (int next = in.read(); next != '\r'; next = in.read()) {
      if (next < 0) throw new EOFException("the server closed the connection");
      line.append((char) next);
    }
    in.skipNBytes(1);
    return line.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
