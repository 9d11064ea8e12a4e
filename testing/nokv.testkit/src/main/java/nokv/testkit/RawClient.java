package nokv.testkit;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A Redis client that returns replies as the server sends them, such as {@code +OK\r\n}. Not thread-safe. */
public final class RawClient implements AutoCloseable {
  private static final int READ_MILLIS = 20_000;
  private static final int LONG_LINE = 200;
  private static final Pattern WORD = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|'(?:[^'\\\\]++|\\\\.)*+'|\\S+");
  private static final Pattern ESCAPE = Pattern.compile("\\\\(x[0-9a-fA-F]{2}|.)");

  private final Socket socket = new Socket();
  private final InputStream in;

  /** Connects to the port of this address on the local machine. */
  public RawClient(SocketAddress address) throws IOException {
    socket.connect(new InetSocketAddress("127.0.0.1", ((InetSocketAddress) address).getPort()));
    socket.setSoTimeout(READ_MILLIS);
    socket.setTcpNoDelay(true);
    in = new BufferedInputStream(socket.getInputStream());
  }

  /** Returns the connection. */
  public Socket socket() {
    return socket;
  }

  /** Sends bytes as they are. */
  public void send(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
  }

  /** Sends characters of ISO 8859-1 as they are. */
  public void send(String bytes) throws IOException {
    send(bytes.getBytes(StandardCharsets.ISO_8859_1));
  }

  /** Sends a command as an array of bulk strings. */
  public void command(List<byte[]> words) throws IOException {
    var out = new ByteArrayOutputStream();
    out.writeBytes(("*" + words.size() + "\r\n").getBytes(StandardCharsets.ISO_8859_1));
    for (byte[] word : words) {
      out.writeBytes(("$" + word.length + "\r\n").getBytes(StandardCharsets.ISO_8859_1));
      out.writeBytes(word);
      out.writeBytes(new byte[] {'\r', '\n'});
    }
    send(out.toByteArray());
  }

  /** Sends a command and returns the reply. Words are separated by blanks and quoted as in {@code redis-cli}. */
  public String call(String line) throws IOException {
    command(words(line).map(word -> word.getBytes(StandardCharsets.ISO_8859_1)).toList());
    return reply();
  }

  private static Stream<String> words(String line) {
    // The pattern takes seconds for the long values of some tests.
    if (line.length() > LONG_LINE && "\"'\t\n\013\f\r".chars().allMatch(special -> line.indexOf(special) < 0)) {
      return Stream.of(line.split(" ")).filter(word -> !word.isEmpty());
    }
    return WORD.matcher(line).results().map(word -> unquote(word.group()));
  }

  private static String unquote(String word) {
    if (word.startsWith("'")) return word.substring(1, word.length() - 1).replace("\\'", "'");
    if (!word.startsWith("\"")) return word;
    return ESCAPE.matcher(word.substring(1, word.length() - 1)).replaceAll(escape -> {
      String name = escape.group(1);
      char character = switch (name.charAt(0)) {
        case 'n' -> '\n';
        case 'r' -> '\r';
        case 't' -> '\t';
        case 'b' -> '\b';
        case 'a' -> 7;
        case 'x' -> name.length() == 3 ? (char) Integer.parseInt(name.substring(1), 16) : 'x';
        default -> name.charAt(0);
      };
      return Matcher.quoteReplacement(String.valueOf(character));
    });
  }

  /** Sends command lines together and returns their replies. */
  public List<String> pipeline(int count, IntFunction<String> command) throws IOException {
    send(IntStream.range(0, count).mapToObj(command).collect(Collectors.joining("\r\n", "", "\r\n")));
    var replies = new ArrayList<String>();
    for (int i = 0; i < count; i++) replies.add(reply());
    return replies;
  }

  /** Returns a number that INFO shows; -1 = it does not. */
  public long info(String field) throws IOException {
    return call("INFO").lines().filter(line -> line.startsWith(field + ":"))
        .mapToLong(line -> Long.parseLong(line.substring(field.length() + 1))).findFirst().orElse(-1);
  }

  /** Reads a complete reply; "" if the connection is closed. */
  public String reply() throws IOException {
    var reply = new StringBuilder();
    try {
      reply(reply);
    } catch (EOFException e) {
      if (!reply.isEmpty()) throw e;
    }
    return reply.toString();
  }

  private void reply(StringBuilder reply) throws IOException {
    String line = line();
    reply.append(line);
    long n = switch (line.charAt(0)) {
      case '$', '=', '*', '~', '>', '%' -> Long.parseLong(line.substring(1).trim());
      default -> -1;
    };
    switch (line.charAt(0)) {
      case '$', '=' -> {
        if (n >= 0) reply.append(new String(in.readNBytes((int) n + 2), StandardCharsets.ISO_8859_1));
      }
      case '*', '~', '>' -> {
        for (long i = 0; i < n; i++) reply(reply);
      }
      case '%' -> {
        for (long i = 0; i < 2 * n; i++) reply(reply);
      }
      default -> {}
    }
  }

  private String line() throws IOException {
    var line = new StringBuilder();
    while (line.length() < 2 || line.charAt(line.length() - 2) != '\r' || line.charAt(line.length() - 1) != '\n') {
      int b = in.read();
      if (b < 0) throw new EOFException("closed after \"" + line + "\"");
      line.append((char) b);
    }
    return line.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
