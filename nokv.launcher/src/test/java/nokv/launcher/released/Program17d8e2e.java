package nokv.launcher.released;

/** A program for release 17d8e2e (0.2.0), which adds nothing to the API of {@link Program31ad00e}. */
public final class Program17d8e2e {
  private Program17d8e2e() {}

  /** Takes an empty directory, and leaves a store in it. */
  public static void main(String[] arguments) {
    Program31ad00e.main(arguments);
  }
}
