package nokv.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Says on what each table was measured, and names each origin once. If all tables have the same origin, the text is
 * that origin alone. Otherwise it has a line for each origin, which begins with the names of its tables.
 */
final class Origins {
  private static final Pattern LINE_WITH_NAMES = Pattern.compile("`(.+?)`: (.*)");
  private static final String BETWEEN_NAMES = "`, `";

  private Origins() {}

  /** Returns the text for the origins, which are given by the names of their tables. */
  static String format(Map<String, String> originByTable) {
    var tablesByOrigin = new LinkedHashMap<String, List<String>>();
    originByTable.forEach((table, origin) -> tablesByOrigin.computeIfAbsent(origin, _ -> new ArrayList<>()).add(table));
    if (tablesByOrigin.size() == 1) return tablesByOrigin.firstEntry().getKey();
    return tablesByOrigin.entrySet().stream()
        .map(entry -> "`" + String.join(BETWEEN_NAMES, entry.getValue()) + "`: " + entry.getKey())
        .collect(Collectors.joining("\n"));
  }

  /** Returns the origins that a text of {@link #format} gives to the tables, in the order of the tables. */
  static Map<String, String> parse(String text, List<String> tables) {
    var originByTable = new LinkedHashMap<String, String>();
    for (String table : tables) {
      for (String line : text.lines().toList()) {
        var named = LINE_WITH_NAMES.matcher(line);
        if (!named.matches()) originByTable.put(table, line);
        else if (List.of(named.group(1).split(BETWEEN_NAMES, -1)).contains(table)) {
          originByTable.put(table, named.group(2));
        }
      }
    }
    return originByTable;
  }
}
