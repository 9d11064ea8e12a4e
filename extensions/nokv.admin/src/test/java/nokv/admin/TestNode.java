package nokv.admin;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import nokv.runtime.Node;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.service.host.ServiceHost;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;

/** A node in memory with the admin endpoint and further services. */
public final class TestNode implements AutoCloseable {
  private final Environment.Owned threads = Environment.system(1, 64 << 20, new MetricRegistry());
  public final ServiceHost host;

  /** A provider of this name and stage. */
  record Of(String name, Stage stage, Function<ServiceContext, Service> opener) implements ServiceProvider {
    @Override
    public Service open(ServiceContext context) {
      return opener.apply(context);
    }
  }

  /** A service without anything to close. */
  abstract static class Idle implements Service {
    @Override
    public void close() {}
  }

  /** Opens nothing yet. */
  TestNode(ServiceProvider... services) {
    PluginRegistry plugins = PluginRegistry.installed();
    var names = new ArrayList<String>();
    for (ServiceProvider service : services) {
      plugins = plugins.with(ServiceProvider.class, service);
      names.add(service.name());
    }
    names.add("admin");
    NodeConfig config = NodeConfig.embedded("data").with("metrics", "listen_addr", "127.0.0.1:0")
        .withPlugins(new NodeConfig.Plugins("mem", "vlog", "lsm", "local", "local", List.of()));
    host = new ServiceHost(Node.assemble(config, threads.environment(), plugins), names);
  }

  /** Returns an open node with one further service. */
  public static TestNode with(Service service) {
    return new TestNode(new Of("job", ServiceProvider.Stage.CLIENT, context -> service)).open();
  }

  TestNode open() {
    host.openNode(List.of(), store -> {});
    return this;
  }

  public String address() {
    return ((AdminService) host.services().get("admin")).address();
  }

  /** Returns status and body, with each run of white space as one blank. */
  String ask(String method, String page, String... body) {
    try {
      var connection = (HttpURLConnection) URI.create("http://" + address() + page).toURL().openConnection();
      connection.setRequestMethod(method);
      connection.setRequestProperty("Content-Type", "application/json");
      connection.setDoOutput(body.length > 0);
      if (body.length > 0) connection.getOutputStream().write(body[0].getBytes(StandardCharsets.UTF_8));
      int status = connection.getResponseCode();
      try (var answer = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
        String text = answer == null ? "" : new String(answer.readAllBytes(), StandardCharsets.UTF_8);
        return (status + " " + text).replaceAll("\\s+", " ").strip();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    try (threads) {
      host.close();
    }
  }
}
