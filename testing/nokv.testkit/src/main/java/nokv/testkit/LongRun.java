package nokv.testkit;

/**
 * Gives a test two sizes: a small one for every build, and a large one for the long run, which sets the system property
 * {@code nokv.long_run}. Preview.
 */
public final class LongRun {
  private static final boolean ACTIVE = Boolean.getBoolean("nokv.long_run");

  private LongRun() {}

  /** Returns the value for this run, such as a number of rounds. */
  public static <T> T choose(T everyBuild, T longRun) {
    return ACTIVE ? longRun : everyBuild;
  }
}
