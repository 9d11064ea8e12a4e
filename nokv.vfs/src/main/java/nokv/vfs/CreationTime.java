package nokv.vfs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.concurrent.TimeUnit;

/** Reads when a file was created. Where the file system does not record that, the JDK returns the last change. */
final class CreationTime {
  private CreationTime() {}

  /** Returns nanoseconds since 1970; 0 = unknown. */
  static long of(Path file) {
    try {
      var attributes = Files.readAttributes(file, BasicFileAttributes.class);
      return differsFromChange(attributes) || isRecorded(file) ? attributes.creationTime().to(TimeUnit.NANOSECONDS) : 0;
    } catch (IOException _) {
      return 0;
    }
  }

  /** Both times of a new file are equal anyway, so this asks the directories above it. */
  private static boolean isRecorded(Path file) throws IOException {
    Path real = file.toRealPath();
    for (Path above = real.getParent(); above != null; above = above.getParent()) {
      if (differsFromChange(Files.readAttributes(above, BasicFileAttributes.class))) {
        return above.equals(real.getParent()) || Files.getFileStore(above).equals(Files.getFileStore(real));
      }
    }
    return false;
  }

  private static boolean differsFromChange(BasicFileAttributes attributes) {
    return !attributes.creationTime().equals(attributes.lastModifiedTime());
  }
}
