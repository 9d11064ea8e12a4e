package nokv.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.instrument.ClassDefinition;
import java.lang.instrument.Instrumentation;
import java.lang.instrument.UnmodifiableClassException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import nokv.simulation.world.RewritingLoader;

/**
 * Measures the simulation: plants one fault after the other, and reports the processor time until a history fails. The
 * patched classes are redefined in this process, so that all others stay compiled. The script {@code plant} starts it.
 */
public final class Plant {
  private static final Pattern FAILURE = Pattern
      .compile("FAILED seed (\\d+) after ([\\d.]+) s of processor time: (.*)");
  private static Instrumentation instrumentation;

  private final RewritingLoader loader = new RewritingLoader(Probe.methods(), Map.of());
  private final Path root;
  private final Path work;
  private final String seconds;
  private int found;
  private double spentSeconds;

  private Plant(Path root, Path work, String seconds) {
    this.root = root;
    this.work = work;
    this.seconds = seconds;
  }

  /** Called by the JVM before {@link #main}. */
  public static void premain(String options, Instrumentation given) {
    instrumentation = given;
  }

  /**
   * Exits with 1 if a fault is missed.
   *
   * @param words the source tree, an empty folder, the processor seconds for the warm-up and for each fault, and the
   *     patches
   */
  public static void main(String[] words) throws Exception {
    var plant = new Plant(Path.of(words[0]), Path.of(words[1]), words[3]);
    List<String> patches = List.of(words).subList(4, words.length);
    System.out.println("warming up for " + words[2] + " s of processor time");
    simulate(plant.loader, "--processor-seconds", words[2], "--keep-going").lines()
        .filter(line -> line.startsWith("FAILED")).forEach(line -> System.out.println("without a patch: " + line));
    for (String patch : patches) plant.measure(Path.of(patch).toAbsolutePath());
    System.out.printf("found %d of %d, in %.0f s of processor time%n", plant.found, patches.size(), plant.spentSeconds);
    System.exit(plant.found == patches.size() ? 0 : 1);
  }

  private static String simulate(ClassLoader classes, String... words) throws ReflectiveOperationException {
    var output = new ByteArrayOutputStream();
    Simulate.run(classes, List.of(words), new PrintStream(output, true, UTF_8));
    return output.toString(UTF_8);
  }

  private void measure(Path patch) throws Exception {
    String name = patch.getFileName().toString().replace(".patch", "");
    Path folder = Files.createDirectory(work.resolve(name));
    Map<String, byte[]> patched = compile(patch, folder);
    if (patched.isEmpty()) {
      System.out.printf("%-46s does not fit the product any more; see %s%n", name, folder);
      return;
    }
    String output = simulateWith(patched);
    Files.writeString(folder.resolve("output"), output);
    Matcher failure = FAILURE.matcher(output);
    if (!failure.find()) {
      spentSeconds += Double.parseDouble(seconds);
      System.out.printf("%-46s missed in %s s%n", name, seconds);
    } else if (simulate(loader, "--seed", failure.group(1)).contains("FAILED")) {
      System.out.printf("%-46s unknown, because seed %s also fails without it%n", name, failure.group(1));
    } else {
      found++;
      spentSeconds += Double.parseDouble(failure.group(2));
      System.out.printf("%-46s found after %5s s: %.110s%n", name, failure.group(2), failure.group(3));
    }
  }

  private String simulateWith(Map<String, byte[]> patched) throws Exception {
    var original = new TreeMap<String, byte[]>();
    try {
      for (String name : patched.keySet()) original.put(name, loader.read(name));
      redefine(patched);
    } catch (ClassNotFoundException | UnsupportedOperationException addsMembers) {
      // The figure then includes the warm-up of all classes.
      return simulate(new RewritingLoader(Probe.methods(), patched), "--processor-seconds", seconds);
    }
    try {
      return simulate(loader, "--processor-seconds", seconds);
    } finally {
      redefine(original);
    }
  }

  private void redefine(Map<String, byte[]> classes) throws ClassNotFoundException, UnmodifiableClassException {
    var definitions = new ArrayList<ClassDefinition>();
    for (var each : classes.entrySet()) {
      definitions
          .add(new ClassDefinition(loader.loadClass(each.getKey()), loader.rewrite(each.getKey(), each.getValue())));
    }
    instrumentation.redefineClasses(definitions.toArray(ClassDefinition[]::new));
  }

  /** Applies a patch to copies of its files. Returns their classes by name; none if that fails. */
  private Map<String, byte[]> compile(Path patch, Path folder) throws IOException, InterruptedException {
    Path classes = Files.createDirectory(folder.resolve("classes"));
    var arguments = new ArrayList<>(List.of("-proc:none", "-implicit:none", "-g", "-XDstringConcat=inline", "-cp",
        System.getProperty("java.class.path"), "-d", classes.toString()));
    for (String line : Files.readAllLines(patch)) {
      if (!line.startsWith("+++ b/")) continue;
      String file = line.substring("+++ b/".length()).strip();
      Files.createDirectories(folder.resolve(file).getParent());
      arguments.add(Files.copy(root.resolve(file), folder.resolve(file)).toString());
    }
    Process applying = new ProcessBuilder("patch", "-s", "-f", "-p1").directory(folder.toFile())
        .redirectInput(patch.toFile()).redirectErrorStream(true).redirectOutput(folder.resolve("patch").toFile())
        .start();
    try (var errors = Files.newOutputStream(folder.resolve("javac"))) {
      if (applying.waitFor() != 0
          || ToolProvider.getSystemJavaCompiler().run(null, errors, errors, arguments.toArray(String[]::new)) != 0) {
        return Map.of();
      }
    }
    var compiled = new TreeMap<String, byte[]>();
    try (var files = Files.walk(classes)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        String name = classes.relativize(file).toString().replace(".class", "").replace('/', '.');
        compiled.put(name, Files.readAllBytes(file));
      }
    }
    return compiled;
  }
}
