package nokv.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Stops an application on an older Java before Spring fails to load a class of NoKV, which it would report as an error
 * in a condition. The build compiles this file for Java 17, so it must not use other classes of NoKV.
 */
final class JavaVersionCheck implements ApplicationContextInitializer<ConfigurableApplicationContext>, FailureAnalyzer {
  private static final int NEEDED_JAVA = 25;
  private static final String PROBLEM = "NoKV needs Java " + NEEDED_JAVA + " or later, but this is Java ";

  @Override
  public void initialize(ConfigurableApplicationContext context) {
    require(Runtime.version().feature());
  }

  static void require(int java) {
    if (java < NEEDED_JAVA) throw new IllegalStateException(PROBLEM + java + " in " + System.getProperty("java.home"));
  }

  @Override
  public @Nullable FailureAnalysis analyze(Throwable failure) {
    String message = failure.getMessage();
    if (message == null || !message.startsWith(PROBLEM)) return null;
    return new FailureAnalysis(message, "Run the application with a newer Java, or remove the starter of NoKV.",
        failure);
  }
}
