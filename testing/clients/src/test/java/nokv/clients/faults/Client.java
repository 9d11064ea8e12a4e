package nokv.clients.faults;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The libraries under test. */
enum Client {
  CELERY("Celery"), BULLMQ("BullMQ"), SIDEKIQ("Sidekiq"), LETTUCE("Lettuce"), JEDIS("Jedis"),
  // These report each job as sent once, so a job that their library repeats counts as duplicated.
  REDISSON("Redisson"), SPRING("Spring Data Redis"), GO_REDIS("go-redis"),
  // These also take only a plain address.
  NODE_REDIS("node-redis"), PHPREDIS("phpredis");

  /** The clients of the fault matrix. */
  static final List<Client> MATRIX = List.of(CELERY, BULLMQ, SIDEKIQ, LETTUCE, JEDIS);

  final String title;

  Client(String title) {
    this.title = title;
  }

  /** Returns true if the worker takes jobs with BRPOP, so that a job exists only in the reply for a moment. */
  boolean popsJobs() {
    return this == CELERY || this == SIDEKIQ;
  }

  Application start(Route route, List<Integer> ports, Path logs) throws IOException {
    return switch (this) {
      case CELERY -> new ScriptApplication(this, route, ports, logs, "/usr/bin/python3", "celery_app.py");
      case BULLMQ -> new ScriptApplication(this, route, ports, logs, "node", "bullmq_app.js");
      case SIDEKIQ -> new ScriptApplication(this, route, ports, logs, "sidekiq", "-r", "./sidekiq_app.rb");
      case LETTUCE -> new LettuceApplication(route, ports).start();
      case JEDIS -> new JedisApplication(route, ports).start();
      case REDISSON -> new RedissonApplication(route, ports).start();
      case SPRING -> new SpringApplication(route, ports).start();
      case GO_REDIS -> new ScriptApplication(this, route, ports, logs, "env", "GO111MODULE=off", "CGO_ENABLED=0",
          "GOPATH=/usr/share/gocode", "go", "run", "go_redis_app.go");
      case NODE_REDIS -> new ScriptApplication(this, route, ports, logs, "node", "node_redis_app.js");
      case PHPREDIS -> new ScriptApplication(this, route, ports, logs, "/usr/bin/php", "phpredis_app.php");
    };
  }
}
