package nokv.simulation;

import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import nokv.simulation.world.RewritingLoader;

/** The command that runs the simulation. Exits with 1 after a failure, and with 2 for a wrong command line. */
public final class Simulate {
  private static final ClassLoader LOADER = new RewritingLoader(Probe.methods(), Map.of());

  private Simulate() {}

  public static void main(String[] words) throws ReflectiveOperationException {
    try {
      Arguments.parse(List.of(words));
    } catch (IllegalArgumentException e) {
      boolean asked = List.of(words).contains("--help");
      System.err.println(asked ? Arguments.USAGE : "simulate: " + e.getMessage() + "\n" + Arguments.USAGE);
      System.exit(asked ? 0 : 2);
    }
    System.exit(run(List.of(words), System.out) ? 0 : 1);
  }

  /** Returns true if all histories have passed. */
  static boolean run(List<String> words, PrintStream out) throws ReflectiveOperationException {
    return run(LOADER, words, out);
  }

  static boolean run(ClassLoader loader, List<String> words, PrintStream out) throws ReflectiveOperationException {
    var campaign = loader.loadClass(Campaign.class.getName()).getConstructor(List.class, PrintStream.class);
    return ((BooleanSupplier) campaign.newInstance(words, out)).getAsBoolean();
  }
}
