package nokv.clients.faults;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Redisson, whose pool spreads over all servers behind a load balancer. */
final class RedissonApplication extends ListApplication {
  private final RedissonClient redisson;

  RedissonApplication(Route route, List<Integer> ports) {
    super(Client.REDISSON, route);
    var config = new Config().setThreads(2).setNettyThreads(2).setCodec(StringCodec.INSTANCE);
    String[] addresses = ports.stream().map(port -> "redis://" + Servers.HOST + ":" + port).toArray(String[]::new);
    var servers = route == Route.SENTINEL
        ? config.useSentinelServers().setMasterName(Servers.MASTER_NAME).addSentinelAddress(addresses)
        : config.useSingleServer().setAddress(addresses[0]);
    servers.setTimeout(10 * TIMEOUT_MILLIS); // After a timeout, it would send the job again.
    redisson = Redisson.create(config);
  }

  @Override
  void push(String list, String job) {
    ledger.sent(job);
    redisson.getDeque(list).addFirst(job);
  }

  @Override
  String move(String from, String to) {
    return redisson.<String>getBlockingQueue(from).pollLastAndOfferFirstToAsync(to, 1, TimeUnit.SECONDS)
        .toCompletableFuture().join();
  }

  @Override
  void remove(String list, String job) {
    redisson.getList(list).remove(job);
  }

  @Override
  void close() {
    super.close();
    redisson.shutdown();
  }
}
