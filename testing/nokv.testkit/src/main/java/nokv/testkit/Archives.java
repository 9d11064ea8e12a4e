package nokv.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;

/** Keeps the directories that a release has written as ZIP files. */
public final class Archives {
  private Archives() {}

  /** Extracts an archive into a directory, which it returns. */
  public static Path unpack(Path archive, Path directory) throws IOException {
    try (var zip = new ZipInputStream(Files.newInputStream(archive))) {
      for (ZipEntry entry; (entry = zip.getNextEntry()) != null;) {
        Path path = directory.resolve(entry.getName());
        Files.createDirectories(entry.isDirectory() ? path : path.getParent());
        if (!entry.isDirectory()) Files.copy(zip, path);
      }
    }
    return directory;
  }

  /** Writes the content of a directory to an archive, without the file that only reserves disk space. */
  public static void pack(Path directory, Path archive) throws IOException {
    Files.createDirectories(archive.getParent());
    try (var zip = new ZipOutputStream(Files.newOutputStream(archive)); var paths = Files.walk(directory)) {
      for (Path path : paths.sorted().toList()) {
        if (path.equals(directory) || path.endsWith("RESERVE")) continue;
        boolean folder = Files.isDirectory(path);
        zip.putNextEntry(new ZipEntry(directory.relativize(path) + (folder ? "/" : "")));
        if (!folder) Files.copy(path, zip);
        zip.closeEntry();
      }
    }
  }
}
