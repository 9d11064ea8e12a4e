package nokv.clients.faults;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.clients.Scripts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Goal: three stores behind one ordinary address are one Redis, also during a rolling restart. Method: every
 * {@link Client} queues and runs jobs through a round-robin HAProxy while each store is restarted. The applications of
 * {@link Scripts} fail at any lost connection, so they run through it afterwards.
 */
@Tag("long")
@Isolated
final class RollingRestartIT {
  private static final List<String> SCRIPTS = List.of("celery_jobs.py", "rq_jobs.py", "django_cache.py",
      "sidekiq_jobs.rb", "rails_cache.rb", "php_session.php", "bullmq.js", "sessions.js", "node_redis.js");

  @Test
  @Timeout(600)
  void everyClientContinuesBehindALoadBalancerAndNoJobIsLost() throws Exception {
    Installed.assumeClients();
    Installed.assume(HaProxy.PROGRAM);
    Path logs = Servers.newDirectory("rolling");
    try (var servers = new NoKVServers(logs, false, _ -> List.of("-Dresp.always_master=true"));
        var balancer = new HaProxy(servers, logs)) {
      servers.start(false);
      servers.ports.forEach(balancer::awaitUseOf);
      List<FaultRun.Outcome> outcomes = restartUnderJobs(servers, balancer, logs);
      Files.write(logs.resolve("outcomes"), outcomes.stream().map(Object::toString).toList());
      assertAll(outcomes.stream().map(each -> () -> check(each)));
      for (String script : SCRIPTS) Scripts.run(script, "redis://" + Servers.HOST + ":" + balancer.port, false);
    }
  }

  private static List<FaultRun.Outcome> restartUnderJobs(Servers servers, HaProxy balancer, Path logs)
      throws Exception {
    try (var run = new FaultRun(servers)) {
      for (Client client : Client.values()) run.add(client, Route.OTHER, List.of(balancer.port), logs);
      run.awaitWork(logs);
      long begun = System.nanoTime();
      for (int i = 0; i < Servers.COUNT; i++) {
        for (int port : servers.ports) Servers.awaitReply(port, "INFO replication", "stores_may_fail:1");
        servers.machines.get(i).stop();
        run.awaitWork(logs);
        servers.machines.get(i).restart();
        balancer.awaitUseOf(servers.ports.get(i));
      }
      long restarted = System.nanoTime();
      run.awaitWork(logs);
      return run.finish(begun, restarted);
    }
  }

  private static void check(FaultRun.Outcome outcome) {
    assertEquals(0, outcome.jobs().lost(), outcome::toString);
    assertEquals(0, outcome.jobs().dropped(), outcome::toString);
    assertEquals(0, outcome.jobs().duplicated(), outcome::toString);
  }
}
