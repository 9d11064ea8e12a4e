package nokv.protocol.resp.server.gateways;

import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import nokv.api.NoKVException;
import nokv.protocol.resp.settings.RespOptions;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * One gateway of a cluster.
 *
 * @param instance random number of the running process
 * @param host name or address at which clients reach it
 * @param port the port at that address
 * @param linkHost name or address at which other gateways reach it
 * @param linkPort the port at that address
 */
public record Gateway(long instance, String host, int port, String linkHost, int linkPort) {
  /** Of its record in the store, see {@code docs/reference/formats/redis.md}. */
  private static final byte FORMAT_VERSION = 1;

  /**
   * Returns the description of this process.
   *
   * @param bound the address it listens on; null = none
   */
  static Gateway self(long instance, RespOptions options, @Nullable InetSocketAddress bound, Topology topology) {
    if (bound == null) return new Gateway(instance, "-", 0, "-", 0);
    boolean wildcard = bound.getAddress() == null || bound.getAddress().isAnyLocalAddress();
    String own = format(wildcard ? localHost(topology) : options.host(), bound.getPort());
    return of(instance, options.advertisedAddress().isEmpty() ? own : options.advertisedAddress(), own);
  }

  /** Returns the address of this machine on the network of the stores. */
  private static String localHost(Topology topology) {
    for (Topology.Store store : topology.stores()) {
      // Connecting a datagram socket sends nothing; it selects the route and with it the local address.
      try (var socket = new DatagramSocket()) {
        socket.connect(new InetSocketAddress(hostOf(store.addr()), portOf(store.addr())));
        return socket.getLocalAddress().getHostAddress();
      } catch (SocketException | IllegalArgumentException | java.io.UncheckedIOException e) {
        // The name of a store that is down or new may not resolve.
      }
    }
    return InetAddress.getLoopbackAddress().getHostAddress();
  }

  static Gateway of(long instance, String address, String linkAddress) {
    return new Gateway(instance, hostOf(address), portOf(address), hostOf(linkAddress), portOf(linkAddress));
  }

  private static String hostOf(String address) {
    return address.substring(0, address.lastIndexOf(':')).replaceAll("[\\[\\]]", "");
  }

  private static int portOf(String address) {
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  private static String format(String host, int port) {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }

  static Gateway fromRecord(byte[] instance, byte[] record) {
    if (record[0] != FORMAT_VERSION) {
      throw new NoKVException("the record of a gateway was written in format version " + record[0]
          + ", this build reads version " + FORMAT_VERSION);
    }
    String[] fields = fields(record);
    return of(ByteBuffer.wrap(instance).getLong(), fields[0], fields[1]);
  }

  /** Returns the status text in the record of a gateway. */
  static String status(byte[] record) {
    return fields(record)[2];
  }

  private static String[] fields(byte[] record) {
    return new String(record, 1, record.length - 1, StandardCharsets.UTF_8).split(" ", 3);
  }

  byte[] toRecord(String status) {
    byte[] fields = (address() + " " + format(linkHost, linkPort) + " " + status).getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(1 + fields.length).put(FORMAT_VERSION).put(fields).array();
  }

  /**
   * Returns false for a process that has no clients and cannot be linked, such as an import into a running cluster.
   * While it is registered, {@link GatewayLinks#isComplete} is false.
   */
  public boolean isListening() {
    return linkPort != 0;
  }

  /** Its address as {@code host:port}. */
  public String address() {
    return format(host, port);
  }

  /** Returns true if clients take both for the same server, as they do after a restart. */
  public boolean hasAddressOf(@Nullable Gateway other) {
    return other != null && port == other.port && host.equals(other.host);
  }

  /** Its ID for cluster clients: 40 hexadecimal digits, the same after a restart at the same address. */
  public String nodeId() {
    return digest(address());
  }

  /** Returns the SHA-1 of a text as 40 hexadecimal digits. */
  public static String digest(String text) {
    try {
      return HexFormat.of().formatHex(
          MessageDigest.getInstance("SHA-1").digest(text.getBytes(StandardCharsets.UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-1", e);
    }
  }
}
