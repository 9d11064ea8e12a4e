package nokv.clients;

import static org.junit.jupiter.api.Assertions.fail;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Objects;
import nokv.testkit.Program;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Goal: frameworks of Python, Ruby, PHP and Node.js work unchanged. Method: each script in the resources is an
 * application that checks its own results. It is skipped if its framework is not installed.
 *
 * <p>To add a framework, write a script that reads {@code REDIS_URL} and fails if a result is wrong, and add its name
 * to one of the tests.
 */
final class ScriptsIT {
  /** CI installs these, and sets the environment variable {@code NOKV_CLIENTS} to {@code required}. */
  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      redis_cluster.py | import redis                | CLUSTER
      celery_jobs.py   | import celery               | SINGLE
      rq_jobs.py       | import rq                   | SINGLE
      django_cache.py  | import django, django_redis | SINGLE
      sidekiq_jobs.rb  | gem 'sidekiq'               | SINGLE
      """, quoteCharacter = '"')
  void frameworksThatCiInstallsWork(String script, String probe, TestNode node) throws Exception {
    boolean installed = isInstalled(script, probe);
    if (!installed && "required".equals(System.getenv("NOKV_CLIENTS"))) fail("not installed: " + probe);
    Assumptions.assumeTrue(installed, "not installed: " + probe);
    run(script, node);
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      php_session.php | exit(extension_loaded('redis') ? 0 : 1); | SINGLE
      php_session.php | exit(extension_loaded('redis') ? 0 : 1); | CLUSTER
      rails_cache.rb  | gem 'activesupport'                      | SINGLE
      rails_cache.rb  | gem 'activesupport'                      | CLUSTER
      bullmq.js       | require.resolve('bullmq')                | SINGLE
      bullmq.js       | require.resolve('bullmq')                | CLUSTER
      sessions.js     | require.resolve('connect-redis')         | SINGLE
      sessions.js     | require.resolve('connect-redis')         | CLUSTER
      node_redis.js   | require.resolve('redis')                 | SINGLE
      node_redis.js   | require.resolve('redis')                 | CLUSTER
      """, quoteCharacter = '"')
  void frameworksThatADeveloperInstallsWork(String script, String probe, TestNode node) throws Exception {
    Assumptions.assumeTrue(isInstalled(script, probe), "not installed: " + probe);
    run(script, node);
  }

  /** Returns the interpreter and its option for a program in the command line. */
  private static List<String> interpreter(String script) {
    // Debian's, which has Debian's packages, whatever other one is first on the path.
    return switch (script.substring(script.lastIndexOf('.'))) {
      case ".py" -> List.of("/usr/bin/python3", "-c");
      case ".rb" -> List.of("/usr/bin/ruby", "-e");
      case ".php" -> List.of("/usr/bin/php", "-r");
      default -> List.of("node", "-e");
    };
  }

  private static boolean isInstalled(String script, String probe) throws InterruptedException {
    List<String> interpreter = interpreter(script);
    try {
      var program = new ProcessBuilder(interpreter.getFirst(), interpreter.getLast(), probe).directory(scripts());
      return Program.run(program).code() == 0;
    } catch (IOException e) {
      return false; // no such interpreter
    }
  }

  private static File scripts() {
    try {
      return new File(Objects.requireNonNull(ScriptsIT.class.getResource("celery_jobs.py")).toURI()).getParentFile();
    } catch (URISyntaxException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void run(String script, TestNode node) throws IOException, InterruptedException {
    var program = new ProcessBuilder(interpreter(script).getFirst(), script).directory(scripts());
    program.environment().put("REDIS_URL", node.url());
    if (node == TestNode.CLUSTER) program.environment().put("CLUSTER", "yes");
    Program.run(program).successfulOutput();
  }
}
