package nokv.protocol.resp.replication.primary;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import nokv.protocol.resp.TestServer;

/** A replica that speaks the protocol and returns what it receives. */
public final class TestReplica implements AutoCloseable {
  private static final int READ_MILLIS = 20_000;

  private final Socket socket;
  private final InputStream in;
  /** The ID of the stream, and the offset up to which it was read. */
  String id = "?";
  long offset = -1;

  public TestReplica(TestServer server) throws IOException {
    socket = new Socket("127.0.0.1", ((InetSocketAddress) server.address()).getPort());
    socket.setSoTimeout(READ_MILLIS);
    in = new BufferedInputStream(socket.getInputStream());
  }

  void send(String line) throws IOException {
    socket.getOutputStream().write((line + "\r\n").getBytes(StandardCharsets.ISO_8859_1));
  }

  String call(String line) throws IOException {
    send(line);
    return line();
  }

  private String line() throws IOException {
    var line = new ByteArrayOutputStream();
    for (int b; (b = in.read()) != '\n'; line.write(b)) if (b < 0) throw new EOFException();
    return line.toString(StandardCharsets.ISO_8859_1).strip();
  }

  /** Asks for a full synchronization and returns the RDB file. */
  public byte[] synchronize() throws IOException {
    String[] reply = call("PSYNC ? -1").split(" ");
    if (!reply[0].equals("+FULLRESYNC")) throw new IOException(String.join(" ", reply));
    id = reply[1];
    offset = Long.parseLong(reply[2]);
    return file();
  }

  byte[] file() throws IOException {
    String length = line();
    while (length.isEmpty()) length = line();
    return in.readNBytes(Integer.parseInt(length.substring(1)));
  }

  /** Returns the next command of the stream, except those that concern only the link. */
  public List<byte[]> command() throws IOException {
    List<byte[]> next = next();
    while (text(next).equals("PING") || text(next).startsWith("CONFIG SET ")) next = next();
    return next;
  }

  private List<byte[]> next() throws IOException {
    String header = line();
    offset += header.length() + 2;
    var words = new ArrayList<byte[]>();
    for (int left = Integer.parseInt(header.substring(1)); left > 0; left--) {
      String length = line();
      words.add(in.readNBytes(Integer.parseInt(length.substring(1))));
      offset += length.length() + 2 + words.getLast().length + 2;
      line();
    }
    return words;
  }

  public static String text(List<byte[]> command) {
    var text = new StringBuilder();
    for (byte[] word : command) text.append(' ').append(new String(word, StandardCharsets.ISO_8859_1));
    return text.substring(1);
  }

  void acknowledge() throws IOException {
    send("REPLCONF ACK " + offset);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
