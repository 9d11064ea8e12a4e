package example;

import com.codahale.metrics.MetricRegistry;
import com.codahale.metrics.graphite.Graphite;
import com.codahale.metrics.graphite.GraphiteReporter;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import nokv.api.Codec;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.OutcomeUnknownException;
import nokv.api.UnavailableException;

/**
 * Elects one of several processes, which counts the seconds. All of them watch the count. System properties:
 * <ul>
 * <li>{@code members}: the stores of a cluster; unset = an embedded store in memory
 * <li>{@code certificates}: a directory with ca.pem, cert.pem and key.pem; unset = no TLS
 * <li>{@code graphite}: host:port of the plaintext port; unset = no reports
 * </ul>
 */
public final class Election {
  /** Longer than a failover and {@code raft.request_deadline}, so that the leader keeps the lock through both. */
  private static final Duration LEASE = Duration.ofSeconds(30);

  public static void main(String[] arguments) throws InterruptedException {
    var metrics = new MetricRegistry();
    try (KvStore store = open(metrics)) {
      if (!System.getProperty("graphite", "").isEmpty()) report(metrics, System.getProperty("graphite"));
      NamedMap<String, String> status = store.map("status", Codec.TEXT, Codec.TEXT);
      var lock = new LeaseLock(store.map("locks", Codec.TEXT, Codec.TEXT), "leader", LEASE);
      var fenced = new FencedMap(store, status, store.map("tokens", Codec.TEXT, Codec.LONG));
      Thread.ofVirtual().start(() -> print(status));
      campaign(lock, fenced);
    }
  }

  static KvStore open(MetricRegistry metrics) {
    NoKV.OpenOptions options = NoKV.options().metrics(metrics);
    String members = System.getProperty("members", "");
    if (members.isEmpty()) return options.vfs("mem").open();
    if (!System.getProperty("certificates", "").isEmpty()) {
      Path tls = Path.of(System.getProperty("certificates"));
      options.tls(tls.resolve("ca.pem"), tls.resolve("cert.pem"), tls.resolve("key.pem"));
    }
    return options.members(members).open();
  }

  private static void report(MetricRegistry metrics, String address) {
    URI graphite = URI.create("tcp://" + address);
    GraphiteReporter.forRegistry(metrics).prefixedWith("election").convertDurationsTo(TimeUnit.MILLISECONDS)
        .build(new Graphite(graphite.getHost(), graphite.getPort())).start(10, TimeUnit.SECONDS);
  }

  private static void campaign(LeaseLock lock, FencedMap status) throws InterruptedException {
    LeaseLock.Lease lease = null;
    for (long second = 0;; second++) {
      try {
        if (lease == null) {
          lease = lock.tryAcquire().orElse(null);
          if (lease != null) System.out.println("leading with token " + lease.token());
        } else if (!lock.renew(lease) || !status.put(lease.token(), "count", second + " by " + lease.token())) {
          System.out.println("no longer leading");
          lease = null;
        }
      } catch (UnavailableException | OutcomeUnknownException e) {
        System.out.println("trying again: " + e.getMessage());
      }
      Thread.sleep(1_000);
    }
  }

  private static void print(NamedMap<String, String> status) {
    try (var watch = new Watch<>(status, KeyRange.ALL)) {
      Map<String, String> shown = Map.of();
      while (true) {
        if (!watch.poll() || watch.copy().equals(shown)) continue;
        shown = watch.copy();
        System.out.println(shown);
      }
    }
  }
}
