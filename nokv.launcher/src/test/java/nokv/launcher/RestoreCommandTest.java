package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.admin.text.Moment;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Timestamp;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class RestoreCommandTest {
  @TempDir
  private Path directory;

  @Test
  void anEmptyMomentIsRefusedByEveryCommandAndARestoredOneIsNamed() {
    String data = directory.resolve("data").toString();
    String backup = directory.resolve("backup").toString();
    Path restored = directory.resolve("restored");
    long version;
    try (KvStore store = NoKV.open(Path.of(data))) {
      version = store.put(new byte[] {1}, new byte[0]);
      store.backup(Path.of(backup), 0, bytes -> {});
    }
    for (List<String> command : List.of(List.of("restore", backup, "--workdir", restored.toString(), "--at", ""),
        List.of("get", "k", "--workdir", data, "--at", ""), List.of("watch", "--workdir", data, "--from", ""))) {
      String message = InProcessLauncher.fail(2, command.toArray(String[]::new));
      assertTrue(message.contains(" is empty, expected a time"), message);
    }
    assertFalse(Files.exists(restored));
    String result = InProcessLauncher.run("restore", backup, "--workdir", restored.toString(), "--at",
        String.valueOf(Timestamp.physicalMillis(version)));
    assertTrue(result.contains(Moment.timeOf(version).toString()) && result.contains("" + version), result);
  }
}
