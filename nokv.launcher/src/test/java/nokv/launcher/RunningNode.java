package nokv.launcher;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import nokv.api.KvStore;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;

/** An embedded node without frontends, opened in this process as {@code serve} does it. */
public final class RunningNode implements AutoCloseable {
  private final ServiceLifecycle service = new ServiceLifecycle();
  private final KvStore[] opened = new KvStore[1];
  private final String address;
  private final HttpClient client = HttpClient.newHttpClient();

  public RunningNode(Path directory) {
    this(NodeConfig.embedded(directory.toString()).with("metrics", "listen_addr", "127.0.0.1:0"));
  }

  public RunningNode(NodeConfig config) {
    this(config, PluginRegistry.installed());
  }

  public RunningNode(NodeConfig config, PluginRegistry plugins) {
    try {
      String where = NodeServices.openNode(service, config, plugins, List.of(), store -> opened[0] = store);
      address = where.replaceFirst("(?s).*admin on http://", "");
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  public KvStore store() {
    return opened[0];
  }

  /** Returns the address of the admin endpoint. */
  public String address() {
    return address;
  }

  /** Sends a GET request or, with a body, a POST request. Returns status and body. */
  public String ask(String page, String... body) throws IOException, InterruptedException {
    var request = HttpRequest.newBuilder(URI.create("http://" + address + page));
    if (body.length > 0) {
      request.header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString(body[0]));
    }
    var response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  @Override
  public void close() {
    client.close();
    service.close();
  }
}
