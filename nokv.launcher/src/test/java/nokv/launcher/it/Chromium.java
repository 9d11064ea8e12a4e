package nokv.launcher.it;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import nokv.service.JsonTrees;
import nokv.testkit.Await;
import org.jspecify.annotations.Nullable;

/**
 * A headless Chromium with one page, driven by its DevTools protocol over a WebSocket. This takes a few lines and no
 * library.
 */
final class Chromium implements AutoCloseable {
  private static final int TIMEOUT_SECONDS = 60;

  private final Process process;
  private final WebSocket socket;
  private final BlockingQueue<Config> replies = new LinkedBlockingQueue<>();
  /** Requests of the page, and its errors. */
  final List<String> requests = new CopyOnWriteArrayList<>();
  final List<String> errors = new CopyOnWriteArrayList<>();
  private int lastId;

  /** Returns the browser's program, or null if none is installed. */
  static @Nullable Path program() {
    for (String directory : System.getenv("PATH").split(":")) {
      for (String name : List.of("chromium", "chromium-browser", "google-chrome")) {
        if (Files.isExecutable(Path.of(directory, name))) return Path.of(directory, name);
      }
    }
    return null;
  }

  /** @param profile an empty directory */
  Chromium(Path program, Path profile) throws IOException, InterruptedException {
    process = new ProcessBuilder(program.toString(), "--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
        "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-sandbox",
        "--remote-debugging-port=0", "--user-data-dir=" + profile, "about:blank")
        .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
    Path portFile = profile.resolve("DevToolsActivePort");
    Await.until("Chromium has started", () -> Files.exists(portFile) && Files.readString(portFile).lines().count() > 1);
    String port = Files.readString(portFile).lines().findFirst().orElseThrow();
    String pages = new String(URI.create("http://127.0.0.1:" + port + "/json/list").toURL().openStream().readAllBytes(),
        StandardCharsets.UTF_8);
    String address = ConfigFactory.parseString("{\"pages\": " + pages + "}").getConfigList("pages").stream()
        .filter(page -> page.getString("type").equals("page")).findFirst().orElseThrow()
        .getString("webSocketDebuggerUrl");
    socket = HttpClient.newHttpClient().newWebSocketBuilder().buildAsync(URI.create(address), new Messages()).join();
    for (String domain : List.of("Page", "Runtime", "Network", "Log")) send(domain + ".enable", Map.of());
  }

  private final class Messages implements WebSocket.Listener {
    private final StringBuilder text = new StringBuilder();

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket from, CharSequence part, boolean last) {
      text.append(part);
      if (last) {
        receive(ConfigFactory.parseString(text.toString()));
        text.setLength(0);
      }
      from.request(1);
      return null;
    }
  }

  private void receive(Config message) {
    if (message.hasPath("id")) {
      replies.add(message);
      return;
    }
    switch (message.getString("method")) {
      case "Network.requestWillBeSent" -> requests.add(message.getString("params.request.url"));
      case "Runtime.exceptionThrown" -> errors.add(message.getValue("params.exceptionDetails").render());
      case "Log.entryAdded" -> errors.add(message.getString("params.entry.text"));
      case "Runtime.consoleAPICalled" -> errors.add(message.getValue("params.args").render());
      default -> { /* not needed */ }
    }
  }

  Config send(String method, Map<String, Object> parameters) throws InterruptedException {
    int id = ++lastId;
    socket.sendText(JsonTrees.write(Map.of("id", id, "method", method, "params", parameters)), true).join();
    Config reply = replies.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    if (reply == null || reply.getInt("id") != id) throw new IllegalStateException("no answer to " + method);
    return reply;
  }

  /** Evaluates an expression in the page, waits if it is a promise, and returns its value as text. */
  String evaluate(String expression) throws InterruptedException {
    var parameters = Map.<String, Object>of("expression", "(async () => String(await (" + expression + ")))()",
        "awaitPromise", true, "returnByValue", true);
    return send("Runtime.evaluate", parameters).getString("result.result.value");
  }

  /** Opens a page and waits until an element exists. */
  void open(String url, String selector) throws InterruptedException {
    send("Page.navigate", Map.of("url", url));
    await("document.querySelector('" + selector + "')");
  }

  /** Waits until an expression of the page is neither null nor false. */
  void await(String expression) throws InterruptedException {
    Await.until("the page has " + expression, () -> evaluate("Boolean(" + expression + ")").equals("true"));
  }

  @Override
  public void close() {
    socket.abort();
    process.destroy();
    process.onExit().join();
  }
}
