package nokv.clients.faults;

import java.time.Duration;
import java.util.List;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;

/** Spring Data Redis with its defaults. It uses plain Lettuce, which asks a sentinel only when it connects. */
final class SpringApplication extends ListApplication {
  private final LettuceConnectionFactory factory;
  private final StringRedisTemplate template;

  SpringApplication(Route route, List<Integer> ports) {
    super(Client.SPRING, route);
    var sentinels = new RedisSentinelConfiguration().master(Servers.MASTER_NAME);
    for (int port : ports) sentinels.sentinel(Servers.HOST, port);
    factory = route == Route.SENTINEL
        ? new LettuceConnectionFactory(sentinels)
        : new LettuceConnectionFactory(Servers.HOST, ports.getFirst());
    factory.start();
    template = new StringRedisTemplate(factory);
  }

  @Override
  void push(String list, String job) {
    ledger.sent(job);
    template.opsForList().leftPush(list, job);
  }

  @Override
  String move(String from, String to) {
    return template.opsForList().rightPopAndLeftPush(from, to, Duration.ofSeconds(1));
  }

  @Override
  void remove(String list, String job) {
    template.opsForList().remove(list, 1, job);
  }

  @Override
  void close() {
    super.close();
    factory.destroy();
  }
}
