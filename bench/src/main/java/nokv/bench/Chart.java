package nokv.bench;

import java.util.List;
import java.util.Locale;

/** Draws results as an SVG of bar charts. Each has its own scale, which begins at zero. */
final class Chart {
  private static final int COLUMNS = 2;
  private static final int PANEL_WIDTH = 470;
  private static final int PANEL_HEIGHT = 140;
  private static final int MARGIN = 16;
  private static final int LABEL_WIDTH = 135;
  private static final int LONGEST_BAR = 240;
  private static final int FIRST_BAR_TOP = 46;
  private static final int BAR_PITCH = 24;

  private final StringBuilder panels = new StringBuilder();
  private int count;

  /** Adds a panel of up to three bars. */
  void add(String title, String caption, List<Headline.Bar> bars) {
    append("<g transform='translate(%d %d)'>", MARGIN + count % COLUMNS * PANEL_WIDTH,
        MARGIN + count / COLUMNS * PANEL_HEIGHT);
    append("<text y='16' font-size='16' font-weight='bold'>%s</text>", escape(title));
    append("<text y='35' font-size='12' fill='#59636e'>%s</text>", escape(caption));
    double most = bars.stream().mapToDouble(Headline.Bar::value).filter(Double::isFinite).max().orElse(0);
    int top = FIRST_BAR_TOP;
    for (Headline.Bar bar : bars) {
      long width = Math.max(1, Math.round(LONGEST_BAR * bar.value() / most));
      append("<text y='%d' dy='14'>%s</text>", top, escape(bar.label()));
      append("<rect x='%d' y='%d' width='%d' height='18' fill='%s'/>", LABEL_WIDTH, top, width,
          bar.label().startsWith("NoKV") ? "#0969da" : "#afb8c1");
      append("<text x='%d' y='%d' dx='6' dy='14'>%s</text>", LABEL_WIDTH + width, top, Table.figure(bar.value()));
      top += BAR_PITCH;
    }
    append("</g>");
    count++;
  }

  @SuppressWarnings("AnnotateFormatMethod") // the annotation is no dependency of this module
  private void append(String format, Object... values) {
    panels.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private static String escape(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;");
  }

  /** The background keeps the text readable on a dark page. */
  String svg() {
    return String.format(Locale.ROOT, """
        <svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d'
          font-family='Helvetica, Arial, sans-serif' font-size='13' fill='#1f2328'>
        <rect width='100%%' height='100%%' fill='#fff'/>
        %s</svg>
        """, MARGIN + COLUMNS * PANEL_WIDTH, MARGIN + Math.ceilDiv(count, COLUMNS) * PANEL_HEIGHT, panels);
  }
}
