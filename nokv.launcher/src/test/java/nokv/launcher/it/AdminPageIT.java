package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.typesafe.config.ConfigFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import nokv.testkit.Await;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Opens the admin page in a real browser. Skipped where no Chromium is installed. */
@Tag("long")
final class AdminPageIT {
  @TempDir
  Path directory;

  @Test
  void thePageShowsTheFiguresOfStatsWithoutErrorsOrForeignRequests() throws Exception {
    Path program = Chromium.program();
    assumeTrue(program != null, "no Chromium in PATH");
    try (var server = ServerProcess.start(directory.resolve("data"));
        Jedis redis = RedisClients.connect(server);
        var browser = new Chromium(program, directory.resolve("profile"))) {
      for (int i = 0; i < 50; i++) redis.set("key" + i, "v".repeat(100 * i));
      redis.set("<img src=x onerror=console.log(1)>", "<script>console.log(2)</script>");
      String origin = "http://127.0.0.1:" + server.port("admin") + "/";

      // The requests of the page change some figures, such as the hits of caches.
      var before = ConfigFactory.parseString(server.get("/stats"));
      browser.open(origin, "[data-stat]");
      String shown = browser.evaluate("JSON.stringify([...document.querySelectorAll('[data-stat]')].map("
          + "each => ({name: each.dataset.stat, value: each.dataset.value})))");
      var stats = ConfigFactory.parseString(server.get("/stats"));
      var figures = ConfigFactory.parseString("{\"all\": " + shown + "}").getConfigList("all");
      assertTrue(figures.size() > 20, shown);
      for (var figure : figures) {
        String name = figure.getString("name");
        double least = Math.min(before.getDouble(name), stats.getDouble(name));
        double most = Math.max(before.getDouble(name), stats.getDouble(name));
        double value = figure.getDouble("value");
        assertTrue(least <= value && value <= most, name + " is " + value + ", not from " + least + " to " + most);
      }

      browser.await("document.querySelector('.headline dd').textContent === '51'");

      for (String section : List.of("activity", "redis", "data", "events", "actions")) {
        browser.evaluate("location.hash = '" + section + "'");
      }
      browser.open(origin + "#redis?key=" + "%3Cimg%20src%3Dx%20onerror%3Dconsole.log(1)%3E", ".key .value");
      assertEquals("<script>console.log(2)</script>",
          browser.evaluate("document.querySelector('.key .value').textContent"));

      Path backup = directory.resolve("backup");
      browser.open(origin + "#actions", ".actions button");
      browser.evaluate("[...document.querySelectorAll('button')].find(each => each.textContent === 'backup').click()");
      browser.evaluate("document.querySelector('dialog [name=to]').value = '" + backup + "'");
      browser.evaluate("document.querySelector('dialog .primary').click()");
      browser.await("document.querySelector('.outcome .good, .outcome .problem')");
      assertEquals("Done.", browser.evaluate("document.querySelector('.outcome p').textContent"));
      assertTrue(Files.exists(backup.resolve("BACKUP")));
      assertEquals(List.of(), browser.errors);
      assertTrue(browser.requests.stream().allMatch(url -> url.startsWith(origin)), browser.requests.toString());
    }
  }

  @Test
  void thePageSaysWhenMoreMemoryWouldHelp() throws Exception {
    Path program = Chromium.program();
    assumeTrue(program != null, "no Chromium in PATH");
    try (var server = ServerProcess.start(directory.resolve("data"), "-Dengine.block_cache_size=256KiB",
        "-Dengine.memtable_size=4MiB", "-Dengine.sync=none");
        Jedis redis = RedisClients.connect(server);
        var browser = new Chromium(program, directory.resolve("profile"))) {
      int keys = 400_000;
      for (int first = 0; first < keys; first += 1000) {
        redis.mset(IntStream.range(2 * first, 2 * first + 2000)
            .mapToObj(i -> i % 2 == 0 ? "key" + i / 2 : "v".repeat(100)).toArray(String[]::new));
      }
      browser.open("http://127.0.0.1:" + server.port("admin") + "/", "[data-stat]");
      String hint = "document.body.textContent.includes('More memory would help')";
      assertEquals("false", browser.evaluate(hint));
      var random = new SplittableRandom(1);
      Await.until("the page shows the hint", () -> {
        redis.mget(random.ints(1000, 0, keys).mapToObj(i -> "key" + i).toArray(String[]::new));
        return browser.evaluate(hint).equals("true");
      });
      assertEquals(List.of(), browser.errors);
    }
  }

  @Test
  void tablesOutsideTheOverviewUseTheWholeWidth() throws Exception {
    Path program = Chromium.program();
    assumeTrue(program != null, "no Chromium in PATH");
    try (var server = ServerProcess.start(directory.resolve("data"));
        var browser = new Chromium(program, directory.resolve("profile"))) {
      browser.open("http://127.0.0.1:" + server.port("admin") + "/#activity", ".panels > .wide");
      for (int width : List.of(390, 1200, 1920)) {
        browser.send("Emulation.setDeviceMetricsOverride",
            Map.of("width", width, "height", 800, "deviceScaleFactor", 1, "mobile", false));
        assertEquals("true", browser.evaluate("[...document.querySelectorAll('.panels > .wide')]"
            + ".every(each => each.offsetWidth === each.parentElement.offsetWidth)"), width + " pixels");
      }
    }
  }

  @Test
  void aCheckpointIsListedAndDeletedAndTheDataSectionLeadsToRedisKeys() throws Exception {
    Path program = Chromium.program();
    assumeTrue(program != null, "no Chromium in PATH");
    try (var server = ServerProcess.start(directory.resolve("data"));
        var browser = new Chromium(program, directory.resolve("profile"))) {
      assertEquals(200, server.http("POST", "admin", "/checkpoint?name=daily", new byte[0]).status());
      String origin = "http://127.0.0.1:" + server.port("admin") + "/";
      browser.open(origin, ".checkpoints button");
      assertEquals("daily", browser.evaluate("document.querySelector('.checkpoints td').textContent"));
      browser.evaluate("window.confirm = () => true, document.querySelector('.checkpoints button').click()");
      browser.await("!document.querySelector('.checkpoints')");
      assertFalse(Files.exists(directory.resolve("data/checkpoints/daily")));

      browser.open(origin + "#data", ".data .empty a");
      assertEquals("#redis", browser.evaluate("document.querySelector('.data .empty a').hash"));
      assertEquals(List.of(), browser.errors);
    }
  }
}
