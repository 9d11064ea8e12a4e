package nokv.launcher.cli;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Formats a JSON tree as text: aligned names and values, indented blocks, and lists of blocks as tables. */
public final class TableFormatter {
  private static final Pattern CONTROL = Pattern.compile("\\p{Cc}");
  /** A longer cell, such as a long key, shifts the rest of its own row instead of widening all rows. */
  private static final int MAX_WIDTH = 60;

  private final StringBuilder out = new StringBuilder();

  private TableFormatter() {}

  public static String write(Map<String, ?> tree) {
    var table = new TableFormatter();
    table.block(tree, "");
    return table.out.toString();
  }

  private void block(Map<?, ?> map, String indent) {
    int width = map.entrySet().stream().filter(entry -> !nested(entry.getValue()))
        .mapToInt(entry -> entry.getKey().toString().length()).max().orElse(0);
    map.forEach((key, value) -> {
      if (value instanceof Map<?, ?> child && !child.isEmpty()) {
        out.append(indent).append(key).append('\n');
        block(child, indent + "  ");
      } else if (value instanceof List<?> list && !list.isEmpty()) {
        out.append(indent).append(key).append('\n');
        list(list, indent + "  ");
      } else {
        out.append(indent).append(pad(key.toString(), width)).append("  ").append(cell(value)).append('\n');
      }
    });
  }

  private void list(List<?> list, String indent) {
    if (!list.stream().allMatch(Map.class::isInstance)) {
      for (Object element : list) out.append(indent).append(cell(element)).append('\n');
      return;
    }
    var columns = new LinkedHashSet<Object>();
    for (Object row : list) columns.addAll(((Map<?, ?>) row).keySet());
    var rows = new ArrayList<List<String>>();
    rows.add(columns.stream().map(Object::toString).toList());
    for (Object row : list) {
      rows.add(columns.stream().map(column -> escape(cell(((Map<?, ?>) row).get(column)))).toList());
    }
    var widths = new int[columns.size()];
    for (List<String> row : rows) {
      Arrays.setAll(widths, i -> Math.max(widths[i], Math.min(MAX_WIDTH, row.get(i).length())));
    }
    for (List<String> row : rows) {
      out.append(indent);
      for (int i = 0; i < row.size(); i++) {
        out.append(i == row.size() - 1 ? row.get(i) : pad(row.get(i), widths[i]) + "  ");
      }
      out.append('\n');
    }
  }

  /** Names come from users, and must neither break a row nor control the terminal. */
  private static String escape(String text) {
    return CONTROL.matcher(text).replaceAll(found -> "\\\\u" + HexFormat.of().toHexDigits(found.group().charAt(0)));
  }

  private static boolean nested(@Nullable Object value) {
    return value instanceof Map<?, ?> map && !map.isEmpty() || value instanceof List<?> list && !list.isEmpty();
  }

  private static String cell(@Nullable Object value) {
    return switch (value) {
      case null -> "-";
      case Double number -> String.format(java.util.Locale.ROOT, "%.4g", number);
      case Map<?, ?> map -> map.isEmpty()
          ? "-"
          : map.entrySet().stream().map(each -> each.getKey() + " " + cell(each.getValue()))
              .collect(Collectors.joining(" "));
      case List<?> list -> list.isEmpty()
          ? "-"
          : String.join(list.getFirst() instanceof Map ? ", " : " ", list.stream().map(TableFormatter::cell).toList());
      default -> value.toString();
    };
  }

  private static String pad(String text, int width) {
    return text + " ".repeat(Math.max(0, width - text.length()));
  }
}
