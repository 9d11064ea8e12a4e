package nokv.runtime.standby;

import java.time.Duration;
import nokv.api.TooNewException;
import org.jspecify.annotations.Nullable;

/**
 * The facts about a source that make its standby refuse reads. They are stored, so that they hold after a restart
 * without the source, and for every client of a cluster.
 *
 * @param loginBypassed the source demands a login, but the ports of the standby do not
 * @param clockBehind the standby's time leads by more than {@link #MAX_CLOCK_LEAD}
 */
public record SourceFacts(boolean loginBypassed, boolean clockBehind) {
  /** A standby ends entries by its own time. Below this lead, that is no earlier than a lagging renewal would be. */
  public static final Duration MAX_CLOCK_LEAD = Duration.ofSeconds(1);
  /** Clients may read. */
  public static final SourceFacts NONE = new SourceFacts(false, false);

  private static final byte FORMAT = 1;
  private static final int LOGIN_BYPASSED = 1;
  private static final int CLOCK_BEHIND = 2;

  /**
   * Returns the key of the facts in {@link nokv.api.ColumnFamily#STANDBY}.
   *
   * @return a new array
   */
  public static byte[] key() {
    return new byte[] {8};
  }

  /**
   * Reads stored facts.
   *
   * @param value what {@link #encode} returned; null = none are stored
   * @return the facts
   * @throws TooNewException if a later release wrote them
   */
  public static SourceFacts decode(byte @Nullable [] value) {
    if (value == null) return NONE;
    if (value.length != 2 || value[0] != FORMAT) {
      throw new TooNewException("this standby's record of its source has an unknown format; use a newer release");
    }
    return new SourceFacts((value[1] & LOGIN_BYPASSED) != 0, (value[1] & CLOCK_BEHIND) != 0);
  }

  SourceFacts or(SourceFacts other) {
    return equals(NONE)
        ? other
        : new SourceFacts(loginBypassed || other.loginBypassed, clockBehind || other.clockBehind);
  }

  /**
   * Returns the stored form.
   *
   * @return the value at {@link #key}
   */
  public byte[] encode() {
    return new byte[] {FORMAT, (byte) ((loginBypassed ? LOGIN_BYPASSED : 0) | (clockBehind ? CLOCK_BEHIND : 0))};
  }

  /**
   * Returns why no client may read.
   *
   * @return null if they may
   */
  public @Nullable String refusal() {
    if (loginBypassed) {
      return "the source of this standby requires credentials, but the standby's ports do not; start it with "
          + "credentials for them, or with --trusted-network";
    }
    return clockBehind
        ? "this standby's time is more than " + MAX_CLOCK_LEAD.toSeconds() + " s ahead of its source's, so entries "
            + "expire early. Correct the wrong clock. If it was the standby's, wait 200 s for each second of the "
            + "error, or begin anew with an empty directory"
        : null;
  }
}
