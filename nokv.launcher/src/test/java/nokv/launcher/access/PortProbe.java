package nokv.launcher.access;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import javax.net.ssl.SSLSocket;
import nokv.net.tls.TlsFiles;
import nokv.service.JsonTrees;
import nokv.testkit.RawClient;

/** Tries the ports of this network namespace as a client without credentials, at a network address. */
record PortProbe(String host, String adminPassword, Path authority) {
  private static final String LISTENING = "0A";
  private static final int SETTINGS_FRAME = 4;
  private static final Set<String> PROBES = Set.of("GET /health", "GET /livez", "GET /readyz");

  enum Protocol { REDIS, ADMIN, GRPC }

  /** Returns every TCP port that listens in this namespace. */
  static Set<Integer> listening() throws IOException {
    var ports = new TreeSet<Integer>();
    for (Path table : List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"))) {
      if (!Files.exists(table)) continue;
      for (String line : Files.readAllLines(table)) {
        String[] fields = line.strip().split("\\s+", -1);
        if (fields[3].equals(LISTENING)) ports.add(Integer.parseInt(fields[1].replaceFirst(".*:", ""), 16));
      }
    }
    return ports;
  }

  /** Returns what a port has done for the client; empty = nothing. */
  List<String> admitted(int port, Protocol protocol) throws IOException {
    return switch (protocol) {
      case REDIS -> redis(port);
      case ADMIN -> admin(port);
      case GRPC -> speaksHttp2(port, false) || speaksHttp2(port, true) ? List.of("HTTP/2") : List.of();
    };
  }

  private List<String> redis(int port) throws IOException {
    var admitted = new ArrayList<String>();
    try (var client = new RawClient(new InetSocketAddress(host, port))) {
      for (String command : List.of("PING", "INFO", "GET k", "SENTINEL MASTERS", "AUTH default guess", "HELLO 3")) {
        if (!client.call(command).startsWith("-")) admitted.add(command);
      }
    }
    return admitted;
  }

  /** Tries every route that the endpoint lists for an operator. */
  private List<String> admin(int port) throws IOException {
    String listing = http(port, "GET /routes", "Authorization: Bearer " + adminPassword + "\r\n", "127.0.0.1");
    var routes = (List<?>) JsonTrees.readObject("/routes", listing.substring(listing.indexOf('{'))).get("routes");
    if (!routes.contains("GET /metrics")) throw new AssertionError(listing);
    var admitted = new ArrayList<String>();
    for (Object route : routes) {
      if (PROBES.contains(route.toString())) continue;
      if (!http(port, route.toString(), "", host).matches("(?s)HTTP/1.1 40[13] .*")) admitted.add(route.toString());
    }
    return admitted;
  }

  private static String http(int port, String route, String headers, String at) throws IOException {
    try (var socket = new Socket(at, port)) {
      socket.getOutputStream().write((route + " HTTP/1.0\r\nHost: " + at + "\r\nContent-Type: application/json\r\n"
          + headers + "\r\n").getBytes(ISO_8859_1));
      return new String(socket.getInputStream().readAllBytes(), ISO_8859_1);
    }
  }

  /** A gRPC server sends its settings only to a client whose handshake it has accepted. */
  private boolean speaksHttp2(int port, boolean tls) throws IOException {
    try (Socket socket = tls
        ? new TlsFiles("probe", null, null, authority).context().getSocketFactory().createSocket(host, port)
        : new Socket(host, port)) {
      socket.setSoTimeout(30_000);
      if (socket instanceof SSLSocket secure) {
        var parameters = secure.getSSLParameters();
        parameters.setApplicationProtocols(new String[] {"h2"});
        secure.setSSLParameters(parameters);
      }
      try {
        socket.getOutputStream().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(ISO_8859_1));
        byte[] header = socket.getInputStream().readNBytes(9);
        return header.length == 9 && header[0] == 0 && header[3] == SETTINGS_FRAME;
      } catch (IOException refused) {
        return false;
      }
    }
  }
}
