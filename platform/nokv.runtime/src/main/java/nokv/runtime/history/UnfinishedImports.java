package nokv.runtime.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.ColumnFamily;
import org.jspecify.annotations.Nullable;

/**
 * The imports that have begun to write to a store and have not finished. Unlike the mark of a directory, this one only
 * warns: the store may have had data and clients before. It is an entry of the store, so every process of a cluster
 * sees it, and backups keep it. See docs/reference/formats/backup.md.
 */
public final class UnfinishedImports {
  /** Name of the logger for the warning, which commands print too. */
  public static final String LOGGER = "nokv.import";
  /** The first line of the entry: its format version. */
  public static final String HEADER = "1";

  /** Ends the name of a Redis whose snapshot a server loads as its replica. */
  public static final String FOLLOWED = " by REPLICAOF";
  /** Ends the name of an import that has reached its end without some of the data. */
  public static final String LEFT_OUT = " (with data left out)";

  private UnfinishedImports() {}

  /**
   * Returns the key of the entry in {@link ColumnFamily#STANDBY}.
   *
   * @return a new array
   */
  public static byte[] key() {
    return new byte[] {6};
  }

  /** Returns how often each import has renewed its entry, by name. */
  public static Map<String, Long> decode(byte @Nullable [] stored) {
    var imports = new LinkedHashMap<String, Long>();
    if (stored == null) return imports;
    String[] lines = new String(stored, UTF_8).split("\n");
    for (int i = 1; i < lines.length && lines[0].equals(HEADER); i++) {
      String[] fields = lines[i].split(" ", 2);
      if (fields.length == 2 && fields[0].matches("\\d{1,18}")) imports.put(fields[1], Long.valueOf(fields[0]));
    }
    if (imports.isEmpty()) imports.put("a source that this release cannot name", 0L);
    return imports;
  }

  /**
   * Returns what is missing, and what to do.
   *
   * @param stored the value of the entry; null = there is none
   * @return null if all imports have finished
   */
  public static @Nullable String warning(byte @Nullable [] stored) {
    if (stored == null) return null;
    var sources = decode(stored).keySet();
    if (sources.stream().allMatch(source -> source.endsWith(LEFT_OUT))) {
      return "data are missing after `import` of " + String.join(" and of ", sources)
          + ". To do without them, run `import --accept`";
    }
    String repeat = sources.stream().allMatch(source -> source.endsWith(FOLLOWED))
        ? "It continues by itself while the server follows that Redis"
        : "Unless it is still running, repeat it with --skip or --replace";
    return "keys may be missing: `import` of " + String.join(" and of ", sources) + " has not finished. " + repeat
        + ". To use the keys that it has imported, run `import --accept`";
  }
}
