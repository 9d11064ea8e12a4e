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
import java.util.ArrayList;
import java.util.List;

/** Connection to a Redis server on this machine. Sends requests together, then reads all replies. Not thread-safe. */
final class RespClient implements AutoCloseable {
  private static final int BUFFER_BYTES = 1 << 16;
  private static final byte[] LINE_END = {'\r', '\n'};

  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private int unanswered;

  RespClient(int port) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setTcpNoDelay(true);
    in = new BufferedInputStream(socket.getInputStream(), BUFFER_BYTES);
    out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
  }

  /**
   * Adds a request. It is sent by {@link #await} at the latest.
   *
   * @param words the command and its arguments, as text or {@code byte[]}
   */
  void send(Object... words) throws IOException {
    header('*', words.length);
    for (Object word : words) {
      byte[] bytes = word instanceof byte[] given ? given : String.valueOf(word).getBytes(StandardCharsets.UTF_8);
      header('$', bytes.length);
      out.write(bytes);
      out.write(LINE_END);
    }
    unanswered++;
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
      skipReply();
    }
  }

  /** Executes a request whose reply is an array of texts without line ends. No other reply may be outstanding. */
  List<String> strings(Object... words) throws IOException {
    send(words);
    out.flush();
    unanswered--;
    var texts = new ArrayList<String>();
    for (int left = Integer.parseInt(line().substring(1)); left > 0; left--) {
      line();
      texts.add(line());
    }
    return texts;
  }

  private void skipReply() throws IOException {
    String line = line();
    char type = line.charAt(0);
    if (type == '-') throw new IllegalStateException("the server answered " + line);
    if (type != '$' && type != '*') return;
    int count = Integer.parseInt(line.substring(1));
    if (type == '$' && count >= 0) in.skipNBytes(count + (long) LINE_END.length);
    if (type == '*') for (int i = 0; i < count; i++) skipReply();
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
