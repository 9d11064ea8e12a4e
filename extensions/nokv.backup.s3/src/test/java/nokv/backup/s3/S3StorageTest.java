package nokv.backup.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.backup.BackupStorage;
import nokv.backup.BackupStorage.Content;
import nokv.backup.s3.FakeS3.Fault;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.testkit.Await;
import nokv.testkit.FaultyProxy;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: the storage keeps its contract over a server that throttles and fails. {@code BucketIT} has a real server. */
@Tag("extended")
final class S3StorageTest {
  private final Environment.Owned threads = Environment.system(1, 1 << 20, new MetricRegistry());
  private final FakeS3 server = new FakeS3();
  private final List<BackupStorage> opened = new ArrayList<>();

  S3StorageTest() throws IOException {}

  @BeforeAll
  static void askNoOtherHost() {
    System.setProperty("aws.disableEc2Metadata", "true");
  }

  @AfterEach
  void close() {
    opened.forEach(BackupStorage::close);
    server.close();
    threads.close();
  }

  private BackupStorage open(int port, Map<String, String> more) {
    var options = new HashMap<>(Map.of("endpoint", "http://127.0.0.1:" + port, "region", "us-east-1", "access_key",
        "test", "secret_key", "test"));
    options.putAll(more);
    var provider = new S3StorageProvider();
    opened.add(provider.open(threads.environment(), Options.parse(provider.block(), provider.options(), options),
        MemVfs.plain()));
    return opened.getLast();
  }

  private BackupStorage open() {
    return open(server.port(), Map.of());
  }

  private static Content content(String text) {
    VfsFile file = MemVfs.plain().open("/file", Vfs.Mode.CREATE);
    file.write(0, MemorySegment.ofArray(("<" + text + ">").getBytes(UTF_8)));
    return new Content(file, 1, file.size() - 2);
  }

  private static String read(BackupStorage storage, String path, int position, int bytes) {
    return new String(storage.read(path, position, bytes), UTF_8);
  }

  @Test
  void aListingHasAllPagesAndNamesInAnyScript() {
    BackupStorage storage = open();
    for (String key : List.of("", "1", "2/BACKUP", "2/t", "3 +%ü", "копия/t")) {
      storage.put("b/dir/" + key, content("abc"), true);
    }
    storage.put("b/directory", content(""), true);
    assertEquals(Map.of("1", 3L, "2", -1L, "3 +%ü", 3L, "копия", -1L), storage.list("b/dir", ""));
    assertEquals(Map.of("dir", -1L, "directory", 0L), storage.list("b", ""));
    storage.delete("b/dir/2/t");
    assertEquals(Map.of(), storage.list("b/dir/2", "t"));
  }

  @Test
  void throttlingLostAnswersAndCutDownloadsAreRetried() {
    BackupStorage storage = open();
    server.fail(Fault.THROTTLE, Fault.LOSE_ANSWER);
    assertTrue(storage.put("b/file", content("0123456789"), true));
    assertFalse(storage.put("b/file", content("other"), false));
    server.fail(Fault.CUT_ANSWER, Fault.THROTTLE);
    assertEquals("234567", read(storage, "b/file", 2, 6));
  }

  @Test
  void anotherProcessContinuesAnUploadOrDeletesIt() {
    for (String path : List.of("b/one/table", "b/one/below/table", "b/two/table")) {
      open().upload(path).put(2, content("def"));
    }
    BackupStorage storage = open();
    storage.deleteUploads("b/one");
    assertFalse(storage.upload("b/one/table").has(2, 3));
    assertTrue(storage.upload("b/one/below/table").has(2, 3));
    BackupStorage.Parts parts = storage.upload("b/two/table");
    assertTrue(parts.has(2, 3) && !parts.has(1, 3));
    parts.put(1, content("abc"));
    assertEquals(Map.of(), storage.list("b/two", ""));
    server.fail(Fault.LOSE_ANSWER);
    parts.complete();
    assertEquals("abcdef", read(storage, "b/two/table", 0, 6));
  }

  @ParameterizedTest
  @ValueSource(ints = {400, 501})
  void aServerWithoutConditionsAndListingsOfUploadsTakesFiles(int status) {
    server.notImplemented = status;
    BackupStorage storage = open();
    assertTrue(storage.put("b/one/BACKUP", content("abc"), false));
    BackupStorage.Parts parts = storage.upload("b/one/table");
    parts.put(1, content("de"));
    parts.complete();
    storage.deleteUploads("b/one");
    assertEquals(Map.of("BACKUP", 3L, "table", 2L), storage.list("b/one", ""));
  }

  @Test
  void aBucketThatKeepsDeletedTablesIsNamedOnce() {
    BackupStorage storage = open();
    storage.delete("b/000001/1.sst");
    server.versioned = true;
    storage.delete("b/000001/UNFINISHED-backup");
    assertEquals(List.of(), threads.environment().events().after(0));
    for (int i = 0; i < 2; i++) storage.delete("b/000001/1.sst");
    var events = threads.environment().events().after(0);
    assertTrue(events.size() == 1 && events.getFirst().text().contains("noncurrent versions"), events::toString);
  }

  @Test
  void aRequestOnASilentConnectionIsRepeatedOnANewOne() throws IOException {
    try (var proxy = new FaultyProxy(server.port())) {
      // Loads the classes, which may take longer than the timeout.
      open().put("b/file", content("abc"), true);
      BackupStorage storage = open(proxy.port(), Map.of("timeout", "1s"));
      Await.until("the server has answered once", () -> {
        try {
          return !storage.list("b", "").isEmpty();
        } catch (VfsException e) {
          return false;
        }
      });
      proxy.silence();
      assertEquals("abc", read(storage, "b/file", 0, 3));
      proxy.silence();
      assertTrue(storage.put("b/file", content("de"), true));
      proxy.silence();
      assertEquals(Map.of("file", 2L), storage.list("b", ""));
    }
  }

  private static void assertFails(VfsException.Cause cause, String text, Runnable request) {
    VfsException failure = assertThrows(VfsException.class, request::run);
    assertEquals(cause, failure.kind());
    assertTrue(failure.getMessage().contains(text), failure.getMessage());
  }

  @Test
  void onlyAMissingObjectIsNotFoundAndEachFailureSaysWhatToDo() {
    BackupStorage storage = open(server.port(), Map.of("retry_for", "0s"));
    assertFails(VfsException.Cause.NOT_FOUND, "s3://b/none", () -> storage.read("b/none", 0, 1));
    assertFails(VfsException.Cause.IO, "create the bucket", () -> storage.list("other", ""));
    server.fail(Fault.DENY, Fault.THROTTLE);
    assertFails(VfsException.Cause.IO, "check the credentials", () -> storage.put("b/file", content("a"), true));
    assertFails(VfsException.Cause.IO, "SlowDown", () -> storage.list("b", ""));
  }

  @Test
  void incompleteOptionsAreRefusedWithoutShowingASecret() {
    for (var wrong : List.of(Map.of("secret_key", ""), Map.of("endpoint", "127.0.0.1:1"),
        Map.of("endpoint", "http://id:hidden@127.0.0.1:1"))) {
      String message = assertThrows(ConfigException.class, () -> open(server.port(), wrong)).getMessage();
      assertTrue(message.startsWith("backup_s3." + wrong.keySet().iterator().next()) && !message.contains("hidden"),
          message);
    }
  }

  @Test
  void aWriteToASilentServerEnds() throws IOException {
    try (var proxy = new FaultyProxy(server.port())) {
      BackupStorage storage = open(proxy.port(), Map.of("timeout", "500ms", "retry_for", "0s"));
      proxy.block();
      assertFails(VfsException.Cause.IO, "check backup_s3.endpoint",
          () -> storage.put("b/file", content("x".repeat(16 << 20)), true));
    }
  }

  @Test
  void closingEndsARequestInProgress() throws IOException {
    try (var silent = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      BackupStorage storage = open(silent.getLocalPort(), Map.of("timeout", "1d"));
      var request = CompletableFuture.runAsync(() -> storage.list("b", ""), threads.environment().io());
      try (Socket _ = silent.accept()) {
        storage.close();
        assertInstanceOf(ClosedException.class, assertThrows(ExecutionException.class, request::get).getCause());
      }
    }
  }
}
