package nokv.bench;

import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * The throughput of one server relative to another. Each round gives a ratio of its own, so a change of the machine's
 * speed between rounds cancels out.
 *
 * @param median of the rounds' ratios; NaN = no round has both rates
 */
record PairedRatio(double median, double least, double greatest, int rounds) {
  static final String TIE = "tie: ";

  /** Both lists have a rate for each round. */
  static PairedRatio of(List<Double> own, List<Double> other) {
    double[] sorted = IntStream.range(0, Math.min(own.size(), other.size()))
        .mapToDouble(round -> own.get(round) / other.get(round)).filter(Double::isFinite).sorted().toArray();
    int rounds = sorted.length;
    if (rounds == 0) return new PairedRatio(Double.NaN, Double.NaN, Double.NaN, 0);
    return new PairedRatio((sorted[(rounds - 1) / 2] + sorted[rounds / 2]) / 2, sorted[0], sorted[rounds - 1], rounds);
  }

  /** Returns the cell of a table. It is a tie unless one server was faster in every round. */
  String text() {
    if (rounds < 2) return format(median);
    return (least <= 1 && greatest >= 1 ? TIE : "") + format(median) + " (" + format(least) + "–" + format(greatest)
        + ")";
  }

  private static String format(double ratio) {
    return ratio < 10 ? String.format(Locale.ROOT, "%.2f", ratio) : Table.figure(ratio);
  }
}
