package nokv.runtime.text;

import java.io.File;
import nokv.api.ConfigException;
import org.slf4j.LoggerFactory;

/** Expands {@code ~} in a path, as a shell does. */
public final class HomeDirectory {
  private HomeDirectory() {}

  /**
   * Replaces a leading {@code ~} with the user's home directory. Releases up to 0.5.0 created a folder named {@code ~}
   * instead. A path that exists in such a folder keeps its meaning, or its store would seem to be empty.
   *
   * @throws ConfigException if the user has no home directory
   */
  public static String expand(String path) {
    if (!path.equals("~") && !path.startsWith("~/")) return path;
    String home = System.getProperty("user.home", "");
    var literal = new File(path);
    if (literal.exists()) {
      LoggerFactory.getLogger("nokv.config").warn("{} means {}, because that exists in a folder named ~; move it to {} "
          + "while it is closed, or name it ./{}", path, literal.getAbsolutePath(), home + path.substring(1), path);
      // The paths of new files in it must not be expanded either.
      return "./" + path;
    }
    if (!new File(home).isAbsolute()) {
      throw new ConfigException(
          "cannot expand " + path + ": the home directory (user.home) is \"" + home + "\"; give the full path");
    }
    return home + path.substring(1);
  }
}
