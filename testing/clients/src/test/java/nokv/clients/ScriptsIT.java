package nokv.clients;

import static org.junit.jupiter.api.Assertions.fail;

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
    boolean installed = Scripts.isInstalled(script, probe);
    if (!installed && "required".equals(System.getenv("NOKV_CLIENTS"))) fail("not installed: " + probe);
    Assumptions.assumeTrue(installed, "not installed: " + probe);
    Scripts.run(script, node.url(), node == TestNode.CLUSTER);
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      php_session.php | exit(extension_loaded('redis') ? 0 : 1); | SINGLE
      php_session.php | exit(extension_loaded('redis') ? 0 : 1); | CLUSTER
      rails_cache.rb  | gem 'activesupport'                      | SINGLE
      rails_cache.rb  | gem 'activesupport'                      | CLUSTER
      bullmq.js       | require.resolve('bullmq')                | SINGLE
      bullmq.js       | require.resolve('bullmq')                | CLUSTER
      sessions.js     | import('connect-redis')                  | SINGLE
      sessions.js     | import('connect-redis')                  | CLUSTER
      node_redis.js   | require.resolve('redis')                 | SINGLE
      node_redis.js   | require.resolve('redis')                 | CLUSTER
      """, quoteCharacter = '"')
  void frameworksThatADeveloperInstallsWork(String script, String probe, TestNode node) throws Exception {
    Assumptions.assumeTrue(Scripts.isInstalled(script, probe), "not installed: " + probe);
    Scripts.run(script, node.url(), node == TestNode.CLUSTER);
  }
}
