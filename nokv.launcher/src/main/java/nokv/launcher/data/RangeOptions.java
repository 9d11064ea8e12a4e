package nokv.launcher.data;

import nokv.admin.text.KeySpace;
import nokv.api.KeyRange;
import picocli.CommandLine.Option;

/** Options of the commands on a range of keys. */
final class RangeOptions {
  @Option(names = "--prefix", paramLabel = "KEY", defaultValue = "", description = "Only keys that begin with this.")
  private String prefix = "";
  @Option(names = "--start", paramLabel = "KEY", defaultValue = "", description = "First key.")
  private String start = "";
  @Option(names = "--end", paramLabel = "KEY", defaultValue = "", description = "End of the range, exclusive.")
  private String end = "";

  /** The chosen keys of a family or map. */
  record Keys(KeySpace space, KeyRange range) {}

  Keys parse(KeySpace space) {
    return new Keys(space, space.parseRange(start, end, prefix));
  }
}
