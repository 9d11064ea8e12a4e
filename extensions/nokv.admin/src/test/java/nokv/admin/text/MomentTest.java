package nokv.admin.text;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import nokv.api.InvalidArgumentException;
import nokv.api.Timestamp;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a time means what its writer meant, or is refused with one short line. */
@Tag("extended")
final class MomentTest {
  private static final ZoneId BERLIN = ZoneId.of("Europe/Berlin");
  private static final List<String> FORMS = List.of("yyyy-MM-dd'T'HH:mm:ssXXX", "yyyy-MM-dd'T'HH:mm:ssZ",
      "yyyy-MM-dd HH:mm:ss Z", "yyyy-MM-dd HH:mm:ss,SSSxxx", "yyyy-MM-dd'T'HH:mm:ssXXX'['VV']'");

  @ParameterizedTest
  @ValueSource(strings = {"2026-05-31T14:05", "2026-05-31T14:05:00", "2026-05-31 14:05:00", "2026-05-31t12:05:00z",
      "2026-05-31 12:05:00+00", "2026-05-31T17:35:00+0530", "2026-05-31T14:05:00+02:00[Europe/Berlin]",
      "2026-05-31 12:05:00 UTC", "2026-05-31 12:05:00 +0000",
      "2026-05-31T08:05:00,000000000-04:00", "2026-05-31T12:05:00.000000+00:00", " 2026-05-31T12:05:00Z\r\n"})
  void spellingsOfOneMomentAgree(String text) {
    assertEquals(Timestamp.endOf(Instant.parse("2026-05-31T12:05:00Z").toEpochMilli()),
        Moment.version("--at", text, BERLIN));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " ", "''", "-1", "2026-05-31", "2026-02-30 10:00", "2026-05-31 13:00 PM", "yesterday",
      "2026-05-31 12:05 IST", "2026-05-31 12:05 +25", "1969-01-01T00:00Z", "9999-01-01T00:00Z", "@999999999999",
      "+999999999-01-01T00:00Z", "Sun May 31 08:05:00 EDT 2026", "2026-05-31 12:05 +02:00+03",
      "99999999999999999999", "٢٠٢٦-05-31 12:05"})
  void whatNamesNoSingleMomentIsRefused(String text) {
    assertThrows(InvalidArgumentException.class, () -> Moment.version("--at", text, BERLIN));
  }

  @Test
  void printedTimesAreReadBackAndMutilatedOnesFailOnlyAsMistakes() {
    var random = new SplittableRandom(41);
    var zones = List.of(BERLIN, ZoneId.of("UTC"), ZoneId.of("America/Chicago"), ZoneId.of("Asia/Kolkata"));
    var noise = List.of("", "\"", "'", "\n", "\0", "%s", "東京", "٣", "\ud83d\ude00", "\ud83d", "[", "/", "+", ":",
        "9".repeat(30), " ".repeat(200), "(".repeat(20_000));
    for (int i = 0; i < 1500; i++) {
      Instant time = Instant.ofEpochSecond(random.nextLong(1_600_000_000L, 2_000_000_000L));
      ZoneId zone = zones.get(random.nextInt(zones.size()));
      String text = DateTimeFormatter.ofPattern(FORMS.get(random.nextInt(FORMS.size())), Locale.US)
          .format(time.atZone(zone));
      assertEquals(time, Moment.timeOf(Moment.version("--at", text, zone)), text);
      int from = random.nextInt(text.length());
      String mutilated = text.substring(0, from) + noise.get(random.nextInt(noise.size()))
          + text.substring(random.nextInt(from, text.length() + 1));
      try {
        assertTrue(Moment.version("--at", mutilated, zone) >= 0, mutilated);
      } catch (InvalidArgumentException e) {
        assertTrue(e.getMessage().startsWith("--at is ") && e.getMessage().length() < 500, e.getMessage());
      }
    }
  }
}
