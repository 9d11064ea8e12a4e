package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.testkit.FreePorts;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a refused command leaves nothing behind. Method: give each command that creates files a wrong argument. */
@Tag("extended")
final class RefusedCommandTest {
  @TempDir
  Path folder;

  @BeforeEach
  void createSources() throws IOException {
    try (KvStore store = NoKV.options().directory(folder.resolve("db")).set("txn.keep_versions", "1h").open()) {
      store.put(new byte[1], new byte[1]);
      long next = store.backup(folder.resolve("full"), 0, bytes -> {});
      store.put(new byte[2], new byte[1]);
      store.backup(folder.resolve("later"), next, bytes -> {});
    }
    Files.writeString(folder.resolve("notes.txt"), "no dump");
    Files.writeString(Files.createDirectory(folder.resolve("tables")).resolve("000001.sst"), "no table");
    Files.writeString(folder.resolve("cluster.conf"), """
        stores = [{ store_id = 1, listen_addr = "127.0.0.1:1" }, { store_id = 2, listen_addr = "127.0.0.1:2" },
          { store_id = 3, listen_addr = "127.0.0.1:3" }]
        """);
    Files.createDirectories(folder.resolve("volume/lost+found"));
  }

  /** In the line, {@code @} stands for the test's folder. */
  private String refusal(String line) {
    var ended = InProcessLauncher.call(line.replace("@", folder + "/").split(" "));
    assertNotEquals(0, ended.code(), line);
    return ended.errors();
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> all = Files.walk(folder)) {
      return all.filter(path -> !path.startsWith(folder.resolve("db"))).sorted().toList();
    }
  }

  private void assertNothingIsLeft(List<String> lines, String directory) throws IOException {
    var left = new ArrayList<String>();
    for (String line : lines) {
      List<Path> before = files();
      String message = refusal(line + " --workdir @" + directory);
      for (Path path : files().reversed()) {
        if (before.contains(path)) continue;
        left.add(line + " has left " + folder.relativize(path) + " after " + message);
        Files.delete(path);
      }
      assertEquals(before, files(), line);
    }
    assertEquals(List.of(), left);
  }

  @Test
  void aNewDirectoryStaysMissingAndAnEmptyOneEmpty() throws IOException {
    assertNothingIsLeft(List.of("import --from dump.rdb", "import --rdb @missing", "import --rdb @notes.txt",
        "import --from redis://127.0.0.1:" + FreePorts.free(), "restore @later", "restore @full --at 5",
        "ingest --from @tables", "standby promote", "put k v --ttl never"), "new/db");
    assertNothingIsLeft(List.of("restore @later", "standby promote", "recover --config @cluster.conf --store-id 1"),
        "volume");
  }

  @Test
  void aRefusedServerCreatesNoStore() throws IOException {
    try (var taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      String address = "127.0.0.1:" + taken.getLocalPort();
      Files.writeString(folder.resolve("one.conf"), "stores = [{ store_id = 1, listen_addr = \"" + address + "\" }]");
      String serve = "serve -Dmetrics.listen_addr=127.0.0.1:0 -Dresp.listen_addr=";
      String free = serve + "127.0.0.1:0 ";
      assertNothingIsLeft(List.of(serve + address, free + "-Dresp.tls_cert=@missing -Dresp.tls_key=@missing",
          free + "-Dstandby.source=@missing", free + "-Dplugins.services=[backup-series]",
          free + "--config @one.conf --store-id 1"), "new/db");
      assertNothingIsLeft(List.of(serve + address), "volume");
    }
  }

  @Test
  void aCommandThatAddsNoDataCreatesNoStoreInAMistypedDirectory() throws IOException {
    assertNothingIsLeft(List.of("repair", "check", "vlog", "manifest", "delete k", "checkpoint", "backup --to @copy",
        "export --to @copy", "export --rdb @copy", "import --accept"), "new/db");
  }

  @Test
  void noTargetIsCreated() throws IOException {
    assertNothingIsLeft(List.of("export --to @new --start b --end a", "export --rdb @new --db 99",
        "backup --to @new --after @missing", "backup --to @new --rate fast", "backup --to @new --follow"), "db");
  }

  @Test
  void aFileInPlaceOfAServerGetsTheRightOption() {
    assertTrue(refusal("import --from dump.rdb --workdir @new").contains("--rdb"));
  }
}
