package nokv.launcher.data;

import java.io.PrintWriter;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.admin.text.KeySpace;
import nokv.admin.text.KeyValueText;
import nokv.api.Cursor;
import nokv.api.Entry;
import nokv.launcher.cli.StoreSource;
import nokv.service.JsonTrees;

/**
 * Prints entries as a table, or as one JSON object with an entry a line. It holds a small number of entries, whose keys
 * determine the width of the column.
 */
final class EntryPrinter implements AutoCloseable {
  private static final int ROWS = 100;
  private static final int MAX_WIDTH = 60;
  /** Longer values are cut in a table. */
  private static final int SHOWN_BYTES = 200;

  private record Row(String key, String value) {}

  private final PrintWriter out;
  private final KeySpace space;
  private final boolean json;
  private final boolean keysOnly;
  private final List<Row> rows = new ArrayList<>();
  private int width;
  private long printed;
  private boolean readerGone;

  EntryPrinter(PrintWriter out, KeySpace space, boolean json, boolean keysOnly, long version, StoreSource source) {
    // A writer without automatic flushes; `out` flushes after each line.
    this.out = new PrintWriter(out);
    this.space = space;
    this.json = json;
    this.keysOnly = keysOnly;
    if (json) {
      this.out
          .print("{\"version\": \"" + version + "\", \"" + StoreSource.FIELD + "\": " + JsonTrees.line(source.json())
              + ", \"entries\": [");
    }
  }

  /** Returns true if the program that reads the output has ended, such as {@code head}. */
  boolean isClosedByReader() {
    return readerGone;
  }

  void print(Cursor cursor) {
    if (json) {
      out.print(printed++ == 0 ? "\n" : ",\n");
      out.print(JsonTrees.line(keysOnly
          ? Map.of("key", space.formatKey(cursor.key()))
          : describe(space, cursor.entry())));
      if (printed % ROWS == 0) readerGone = out.checkError();
      return;
    }
    rows.add(new Row(space.formatKey(cursor.key()), keysOnly ? "" : shorten(space, cursor.valueView())));
    if (rows.size() == ROWS) printRows();
  }

  /** Formats a value for people. */
  static String shorten(KeySpace space, MemorySegment value) {
    String text = space.formatValue(KeyValueText.part(value, 0, SHOWN_BYTES));
    return value.byteSize() <= SHOWN_BYTES ? text : text + "… (" + value.byteSize() + " bytes)";
  }

  private void printRows() {
    for (Row row : rows) width = Math.max(width, Math.min(MAX_WIDTH, row.key.length()));
    for (Row row : rows) {
      out.print(row.key);
      if (!keysOnly) out.print(" ".repeat(Math.max(0, width - row.key.length()) + 2) + row.value);
      out.print('\n');
    }
    rows.clear();
    readerGone = out.checkError();
  }

  /** Formats an entry as JSON in one line. */
  static String json(KeySpace space, Entry entry, StoreSource source) {
    Map<String, Object> row = describe(space, entry);
    row.put(StoreSource.FIELD, source.json());
    return JsonTrees.line(row);
  }

  private static Map<String, Object> describe(KeySpace space, Entry entry) {
    var row = new LinkedHashMap<String, Object>();
    row.put("key", space.formatKey(entry.key()));
    row.put("value", space.formatValue(entry.value()));
    row.put("bytes", entry.value().length);
    row.put("version", String.valueOf(entry.version()));
    row.put("expires", entry.expiryMillis() == 0 ? null : entry.expiryMillis());
    return row;
  }

  @Override
  public void close() {
    if (json) out.print(printed == 0 ? "]}\n" : "\n]}\n");
    else printRows();
    out.flush();
  }
}
