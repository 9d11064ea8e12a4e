package nokv.bench;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** A table in Markdown. Its figures have three digits. */
record Table(List<String> header, List<List<String>> rows) {
  private static final String MISSING = "–";

  Table(List<String> header) {
    this(header, new ArrayList<>());
  }

  /** Returns the first table in a text, as {@link #markdown} has written it. */
  static Optional<Table> first(String text) {
    List<List<String>> lines = text.lines().dropWhile(line -> !line.startsWith("|"))
        .takeWhile(line -> line.startsWith("|")).map(line -> List.of(line.substring(2).split(" \\| ?"))).toList();
    if (lines.size() < 2) return Optional.empty();
    return Optional.of(new Table(lines.getFirst(), lines.subList(2, lines.size())));
  }

  String markdown() {
    var text = new StringBuilder(line(header)).append("|---".repeat(header.size())).append("|\n");
    for (List<String> row : rows) text.append(line(row));
    return text.toString();
  }

  private static String line(List<String> cells) {
    return "| " + String.join(" | ", cells) + " |\n";
  }

  /** Returns the value that {@link #figure} shows. */
  static double rounded(double value) {
    return Double.isFinite(value) ? BigDecimal.valueOf(value).round(new MathContext(3)).doubleValue() : value;
  }

  static String figure(double value) {
    if (!Double.isFinite(value)) return MISSING;
    var shown = BigDecimal.valueOf(rounded(value)).stripTrailingZeros();
    return shown.scale() > 0 ? shown.toPlainString() : String.format(Locale.ROOT, "%,.0f", shown);
  }

  /** Reads the first {@link #figure} of a cell. */
  static double parse(String cell) {
    if (cell.startsWith(MISSING)) return Double.NaN;
    return Double.parseDouble(cell.replace(PairedRatio.TIE, "").replaceAll(",|[± ].*", ""));
  }
}
