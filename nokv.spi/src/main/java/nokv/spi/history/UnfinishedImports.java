package nokv.spi.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Reader;
import org.jspecify.annotations.Nullable;

/**
 * The imports that have begun to write to a store and have not finished. Unlike the mark of a directory, this one only
 * warns: the store may have had data and clients before. It is an entry of the store, so every process of a cluster
 * sees it, and backups keep it. See docs/reference/formats/backup.md.
 */
public final class UnfinishedImports {
  /** Name of the logger for the warning, which commands print too. */
  public static final String LOGGER = "nokv.import";
  private static final String HEADER = "1";
  private static final int MAX_IMPORTS = 32;
  private static final int MAX_NAME_LENGTH = 500;

  private UnfinishedImports() {}

  /**
   * Returns the key of the entry in {@link ColumnFamily#STANDBY}.
   *
   * @return a new array
   */
  public static byte[] key() {
    return new byte[] {6};
  }

  /**
   * Returns the name under which an import is listed.
   *
   * @param source what it imports
   * @return one line of limited length
   */
  public static String name(String source) {
    String line = source.replace('\n', ' ');
    return line.codePointCount(0, line.length()) <= MAX_NAME_LENGTH
        ? line
        : line.substring(0, line.offsetByCodePoints(0, MAX_NAME_LENGTH)) + "…";
  }

  /**
   * Reads the imports.
   *
   * @param store the store
   * @return how often each has renewed its entry, by name
   */
  public static Map<String, Long> read(Reader store) {
    return decode(store.get(ColumnFamily.STANDBY, key()));
  }

  private static Map<String, Long> decode(byte @Nullable [] stored) {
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
   * Changes the imports in a transaction. Beyond their limit, the first ones are no longer named.
   *
   * @param store the store
   * @param change changes what {@link #read} returns; may run several times
   */
  public static void update(KvStore store, Consumer<Map<String, Long>> change) {
    store.transact(transaction -> {
      Map<String, Long> imports = read(transaction);
      change.accept(imports);
      var text = new StringBuilder(HEADER + "\n");
      imports.entrySet().stream().skip(Math.max(0, imports.size() - MAX_IMPORTS))
          .forEach(each -> text.append(each.getValue()).append(' ').append(each.getKey()).append('\n'));
      if (imports.isEmpty()) transaction.delete(ColumnFamily.STANDBY, key());
      else transaction.put(ColumnFamily.STANDBY, key(), text.toString().getBytes(UTF_8));
    });
  }

  /**
   * Returns what is missing, and what to do.
   *
   * @param stored the value of the entry; null = there is none
   * @return null if all imports have finished
   */
  public static @Nullable String warning(byte @Nullable [] stored) {
    return stored == null
        ? null
        : "keys may be missing: `import` of " + String.join(" and of ", decode(stored).keySet()) + " has not finished. "
            + "Unless it is still running, repeat it with --skip or --replace. To do with the keys that it has "
            + "imported, run `import --accept`";
  }
}
