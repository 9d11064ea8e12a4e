package nokv.kafka;

import java.util.Locale;

/**
 * What the keys and values of a store mean. Data of one layout cannot be read with another.
 *
 * @param segmentMillis the stream time that a segment covers; 0 for a key-value store
 */
record Layout(Kind kind, ValueFormat format, long segmentMillis) {
  /** The kinds of store. */
  enum Kind {
    KEY_VALUE, WINDOW, SESSION
  }

  @Override
  public String toString() {
    return (format + " " + kind + " store").toLowerCase(Locale.ROOT).replace('_', '-')
        + (segmentMillis == 0 ? "" : " with segments of " + segmentMillis + " ms (half its retention)");
  }
}
