package nokv.runtime.version;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/**
 * Version and commit of this build. The commit is a file of the distribution and in no jar, so the same sources give
 * the same jars with and without git.
 */
public final class BuildVersion {
  private static final String UNKNOWN = "unknown";

  /** The version of the Maven artifacts. */
  public static final String VERSION = version();
  /** Seven hex digits, with "-modified" if the tree had changes; "unknown" outside a distribution. */
  public static final String COMMIT = commit();

  private BuildVersion() {}

  /** Returns the line that {@code --version} prints. */
  public static String describe() {
    return "nokv " + VERSION + " (commit " + COMMIT + ")";
  }

  private static String version() {
    try (InputStream file = BuildVersion.class.getResourceAsStream("version.txt")) {
      return file == null ? UNKNOWN : text(file);
    } catch (IOException e) {
      return UNKNOWN;
    }
  }

  private static String commit() {
    String home = System.getProperty("nokv.home");
    if (home == null) return UNKNOWN;
    try (InputStream file = new FileInputStream(home + "/commit")) {
      return text(file);
    } catch (IOException e) {
      return UNKNOWN;
    }
  }

  private static String text(InputStream file) throws IOException {
    return new String(file.readAllBytes(), StandardCharsets.UTF_8).strip();
  }
}
