package nokv.admin.text;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.format.ResolverStyle;
import java.util.Locale;
import nokv.api.InvalidArgumentException;
import nokv.api.Timestamp;

/** Reads a moment: a version, or a time in ISO 8601. */
public final class Moment {
  private static final int MAX_SHOWN = 100;
  private static final long MAX_MILLIS = Timestamp.physicalMillis(Timestamp.MAX);
  /** As in RFC 3339, a blank can stand for the T. The offset is Z, UTC, +02, +0200 or +02:00. */
  private static final DateTimeFormatter TIME = new DateTimeFormatterBuilder().parseCaseInsensitive()
      .append(DateTimeFormatter.ISO_LOCAL_DATE).appendPattern("['T'][ ]").append(DateTimeFormatter.ISO_LOCAL_TIME)
      .appendPattern("[ ][XXX][X]['['VV']']").optionalStart().appendOffset("+HH:MM", "UTC").optionalEnd()
      .toFormatter(Locale.ROOT).withResolverStyle(ResolverStyle.STRICT);

  private Moment() {}

  /**
   * Returns a version as it is, and for a time the last version of its millisecond.
   *
   * @param name names the text in messages, such as {@code --at}
   * @param local the zone of a time without one
   * @throws InvalidArgumentException if the text is neither; also if it is empty, as an unset variable is
   */
  public static long version(String name, String text, ZoneId local) {
    String reason = " (it is out of range)";
    try {
      String words = text.strip();
      if (words.matches("\\+?\\d+")) return Long.parseLong(words);
      // ISO 8601 also allows a comma before the fraction, as date -Ins prints it.
      long millis = TIME.withZone(local).parse(words.replace(',', '.'), Instant::from).toEpochMilli();
      if (millis > 0 && millis <= MAX_MILLIS) return Timestamp.endOf(millis);
    } catch (DateTimeParseException e) {
      reason = e.getCause() instanceof DateTimeException field ? " (" + field.getMessage() + ")" : "";
    } catch (NumberFormatException | ArithmeticException _) {
      // out of range
    }
    String shown = text.codePointCount(0, text.length()) > MAX_SHOWN
        ? text.substring(0, text.offsetByCodePoints(0, MAX_SHOWN)) + "…"
        : text;
    throw new InvalidArgumentException(name + " is " + (text.isBlank() ? "empty" : "\"" + shown + "\"") + reason
        + ", expected a time in ISO 8601 such as 2026-05-31T14:05:00Z (date -Iseconds), or a version as --json shows "
        + "it");
  }

  /** Like {@link #version(String, String, ZoneId)}, in the zone of this machine. */
  public static long version(String name, String text) {
    return version(name, text, ZoneId.systemDefault());
  }

  /** Returns the time of a version. */
  public static Instant timeOf(long version) {
    return Instant.ofEpochMilli(Timestamp.physicalMillis(version));
  }
}
