package nokv.protocol.resp.replication.replica;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongConsumer;
import javax.net.ssl.SSLSocket;
import nokv.protocol.resp.commands.rdb.RdbFileReader;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.settings.OutgoingTls;
import nokv.redis.RedisModule;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a Redis as its replica. All methods block; those that send are thread-safe, the others are for one
 * thread.
 */
final class PrimaryConnection implements AutoCloseable {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int MAX_LINE_BYTES = 64 << 10;
  private static final int MAX_STRINGS = 256;
  private static final String NUMBER = "[-+]?(\\d+\\.?\\d*|\\.\\d+)([eE][-+]?\\d+)?";
  private static final String UNKNOWN_ID = "?";

  /** The server refused a command. */
  static final class RefusedException extends IOException {
    private static final long serialVersionUID = 1L;

    /** The server's error, which begins with its code. */
    final String reply;

    RefusedException(String what, String reply) {
      super(what + ": " + reply);
      this.reply = reply;
    }
  }

  /**
   * The reply to PSYNC.
   *
   * @param full true if a snapshot follows, false if the stream continues
   * @param replicationId of the stream
   * @param offset of the last byte before the stream that follows
   */
  record Sync(boolean full, String replicationId, long offset) {}

  private final Socket socket;
  private final InputStream in;
  private final OutputStream out;
  private @Nullable Map<String, Double> settings;
  private boolean replied;
  private @Nullable String version;
  /** False for a Redis before 2.8, which would reply to an acknowledgement in the middle of the stream. */
  private volatile boolean acknowledges = true;

  private PrimaryConnection(Socket socket) throws IOException {
    this.socket = socket;
    this.in = new BufferedInputStream(socket.getInputStream(), BUFFER_BYTES);
    this.out = socket.getOutputStream();
  }

  /**
   * Connects and logs in.
   *
   * @param tls used if the address demands it
   * @param timeoutMillis for the connection, and for each read
   */
  static PrimaryConnection open(PrimaryAddress address, OutgoingTls tls, int timeoutMillis) throws IOException {
    var socket = new Socket();
    try {
      socket.connect(new InetSocketAddress(address.host(), address.port()), timeoutMillis);
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(timeoutMillis);
      var connection = new PrimaryConnection(address.tls()
          ? tls.encrypt(socket, address.host(), address.port())
          : socket);
      connection.logIn(address);
      return connection;
    } catch (IOException | RuntimeException e) {
      socket.close();
      throw e;
    }
  }

  private void logIn(PrimaryAddress address) throws IOException {
    if (address.password().isEmpty()) return;
    if (address.user().isEmpty()) request("AUTH", address.password());
    else request("AUTH", address.user(), address.password());
  }

  /**
   * Requests the stream as a replica.
   *
   * @param port at which this server listens; 0 = none
   * @param replicationId of the stream to continue; empty = none
   * @param offset of the last byte that was applied
   * @param modules those whose commands will be replayed
   */
  Sync sync(int port, String replicationId, long offset, Modules modules) throws IOException {
    if (port > 0) configure("listening-port", String.valueOf(port));
    configure("capa", "eof", "capa", "psync2");
    configure("version", RdbFileReader.NEWEST_VALKEY);
    askServer(modules);
    boolean known = !replicationId.isEmpty();
    String reply;
    try {
      reply = request("PSYNC", known ? replicationId : UNKNOWN_ID, known ? String.valueOf(offset + 1) : "-1");
    } catch (RefusedException e) {
      if (!e.reply.contains("unknown command")) throw e;
      acknowledges = false;
      send("SYNC");
      return new Sync(true, UNKNOWN_ID, 0);
    }
    List<String> words = List.of(reply.split(" "));
    if (words.getFirst().equals("FULLRESYNC") && words.size() == 3 && words.get(2).matches("\\d{1,18}")) {
      return new Sync(true, words.get(1), Long.parseLong(words.get(2)));
    }
    if (words.getFirst().equals("CONTINUE")) {
      return new Sync(false, words.size() > 1 ? words.get(1) : replicationId, offset);
    }
    throw new IOException("unexpected reply to PSYNC: " + reply);
  }

  /**
   * Sends properties of this server with REPLCONF, and ignores an error: Redis before 2.8.22 has no capabilities, and
   * only Valkey selects the format of its snapshot by the version.
   */
  private void configure(String... properties) throws IOException {
    var words = new ArrayList<>(List.of("REPLCONF"));
    words.addAll(List.of(properties));
    try {
      request(words.toArray(String[]::new));
    } catch (RefusedException e) {
      if (!e.reply.startsWith("ERR ")) throw e;
    }
  }

  /** Returns the server's version of Redis after {@link #sync}; empty = it is another server, null = unknown. */
  @Nullable
  String version() {
    return version;
  }

  /**
   * Returns the numeric parameters of the server's modules, after {@link #askServer}.
   *
   * @return empty = they have their defaults, which cannot change; null = the server does not show them
   */
  @Nullable
  Map<String, Double> settings() {
    return settings;
  }

  /** Unlike INFO, HELLO needs no permission. Its reply has the name and the version of the server, then its modules. */
  void askServer(Modules modules) throws IOException {
    List<String> hello = Objects.requireNonNullElse(requestStrings("HELLO"), List.of());
    version = hello.size() < 4 ? null : hello.get(1).equals("redis") ? hello.get(3) : "";
    var found = new HashMap<String, Double>();
    boolean shown = version != null;
    for (RedisModule module : modules.all()) {
      // A module without a file is one of NoKV, which has no such parameters.
      boolean ofNoKv = Collections.indexOfSubList(hello, List.of(module.listedName(), "ver", "path", "")) >= 0;
      if (ofNoKv || !hello.contains(module.listedName())) continue;
      for (String pattern : module.sourceSettings()) {
        List<String> pairs = requestStrings("CONFIG", "GET", pattern);
        // Before Redis 8, a module takes its parameters from the arguments with which it is loaded.
        shown &= pairs != null && (!pairs.isEmpty() || hasNoArguments(hello, module.listedName()));
        for (int i = 1; pairs != null && i < pairs.size(); i += 2) {
          if (pairs.get(i).matches(NUMBER)) found.put(pairs.get(i - 1), Double.valueOf(pairs.get(i)));
        }
      }
    }
    settings = shown ? found : null;
  }

  /** From Redis 7 on, the strings of a module are {@code name NAME ver path PATH args ARGUMENT...}. */
  private static boolean hasNoArguments(List<String> hello, String module) {
    int at = hello.indexOf(module) + 4;
    return at < hello.size() && hello.get(at).equals("args")
        && (at + 1 == hello.size() || hello.get(at + 1).equals("name"));
  }

  /** Sends a command and returns the first strings of its reply; null for an error. */
  private @Nullable List<String> requestStrings(String... words) throws IOException {
    send(words);
    var strings = new ArrayList<String>();
    for (long left = 1; left > 0; left--) {
      String line = readLine();
      if (line.startsWith("-")) return null;
      if (!line.matches("[*$]\\d{1,4}")) continue;
      int size = Integer.parseInt(line.substring(1));
      if (line.startsWith("*")) left += size;
      else if (strings.size() == MAX_STRINGS) in.skipNBytes(size + 2L);
      else strings.add(new String(in.readNBytes(size + 2), StandardCharsets.UTF_8).strip());
    }
    return strings;
  }

  /** Sends a command and returns its reply, which is one line. */
  private String request(String... words) throws IOException {
    String reply;
    try {
      send(words);
      reply = readLine();
    } catch (IOException e) {
      if (replied || socket instanceof SSLSocket) throw e;
      throw new IOException("no answer to " + words[0] + " (" + e.getMessage() + "). Does the port expect TLS? Then "
          + "use tls-replication, or rediss:// for an import", e);
    }
    replied = true;
    if (reply.startsWith("-")) throw new RefusedException(words[0] + " was refused", reply.substring(1));
    if (!reply.startsWith("+")) throw new IOException("unexpected reply to " + words[0] + ": " + reply);
    return reply.substring(1);
  }

  private void send(String... words) throws IOException {
    var text = new StringBuilder("*").append(words.length).append("\r\n");
    for (String word : words) {
      text.append('$').append(word.getBytes(StandardCharsets.UTF_8).length).append("\r\n").append(word).append("\r\n");
    }
    sendBytes(text.toString().getBytes(StandardCharsets.UTF_8));
  }

  private synchronized void sendBytes(byte[] bytes) throws IOException {
    out.write(bytes);
    out.flush();
  }

  /** Sends the offset up to which the stream was applied. */
  void acknowledge(long offset) throws IOException {
    if (!acknowledges) keepAlive();
    else send("REPLCONF", "ACK", String.valueOf(offset));
  }

  /** Sends a line break, so that the read timeout of the primary does not expire. */
  void keepAlive() throws IOException {
    sendBytes(new byte[] {'\n'});
  }

  /** Reads a line. Skips empty lines, which the primary sends while it prepares a reply. */
  private String readLine() throws IOException {
    var line = new byte[128];
    for (int length = 0;;) {
      int next = in.read();
      if (next < 0) throw new EOFException("the connection was closed");
      if (next != '\n') {
        if (length == MAX_LINE_BYTES) throw new IOException("a reply is too long");
        if (length == line.length) line = Arrays.copyOf(line, 2 * length);
        line[length++] = (byte) next;
        continue;
      }
      if (length > 0 && line[length - 1] == '\r') length--;
      if (length > 0) return new String(line, 0, length, StandardCharsets.UTF_8);
    }
  }

  /**
   * Receives the snapshot after a full synchronisation.
   *
   * @param received receives the number of bytes so far
   */
  void receiveSnapshot(OutputStream to, LongConsumer received) throws IOException {
    String header = readLine();
    if (header.startsWith("-")) throw new RefusedException("the snapshot failed", header.substring(1));
    if (header.startsWith("$EOF:")) {
      receiveUntil(header.substring("$EOF:".length()).getBytes(StandardCharsets.ISO_8859_1), to, received);
    } else if (header.matches("\\$\\d{1,18}")) {
      receive(Long.parseLong(header.substring(1)), to, received);
    } else {
      throw new IOException("unexpected start of a snapshot: " + header);
    }
  }

  private void receive(long length, OutputStream to, LongConsumer received) throws IOException {
    var buffer = new byte[BUFFER_BYTES];
    for (long total = 0; total < length;) {
      int n = in.read(buffer, 0, (int) Math.min(buffer.length, length - total));
      if (n < 0) throw new EOFException("the connection was closed within the snapshot");
      to.write(buffer, 0, n);
      total += n;
      received.accept(total);
    }
  }

  /** With diskless replication, a mark ends the snapshot, and the primary sends nothing more until the first ACK. */
  private void receiveUntil(byte[] mark, OutputStream to, LongConsumer received) throws IOException {
    var buffer = new byte[BUFFER_BYTES + mark.length];
    int kept = 0;
    for (long total = 0;;) {
      int n = in.read(buffer, kept, buffer.length - kept);
      if (n < 0) throw new EOFException("the connection was closed within the snapshot");
      total += n;
      received.accept(total);
      int filled = kept + n;
      int end = filled - mark.length;
      if (end >= 0 && Arrays.equals(buffer, end, filled, mark, 0, mark.length)) {
        to.write(buffer, 0, end);
        return;
      }
      int complete = Math.max(0, end);
      to.write(buffer, 0, complete);
      kept = filled - complete;
      System.arraycopy(buffer, complete, buffer, 0, kept);
    }
  }

  /** The stream of commands. */
  InputStream stream() {
    return in;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
