package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Goal: a path in a zip file is never taken for the path of the same name on the disk. */
final class OtherFileSystemTest {
  @Test
  void everyPathOfTheApiIsRefusedAndNothingIsCreated(@TempDir Path archives, @TempDir Path disk) throws IOException {
    try (FileSystem zip = FileSystems.newFileSystem(archives.resolve("a.zip"), Map.of("create", "true"));
        KvStore embedded = NoKV.open(archives.resolve("store"))) {
      Path real = disk.resolve("data");
      Path other = zip.getPath(real.toString());
      for (Executable call : List.<Executable>of(() -> NoKV.open(other), () -> NoKV.fromConfig(other),
          () -> NoKV.restore(other, List.of(real)), () -> NoKV.restore(real, List.of(other), 1),
          () -> NoKV.options().members("127.0.0.1,127.0.0.2,127.0.0.3").tls(real, real, other).open(),
          () -> embedded.checkpoint(other),
          () -> NoKV.options().directory(real).set("metrics.csv_dir", other).open(),
          () -> embedded.backup(other, 0, _ -> {}))) {
        String message = assertThrows(InvalidArgumentException.class, call).getMessage();
        assertTrue(message.contains("a.zip!" + real + " is not in the default file system"), message);
      }
    }
    try (var created = Files.list(disk)) {
      assertEquals(List.of(), created.toList());
    }
  }
}
