package nokv.protocol.resp.server.gateways;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;
import nokv.api.UnavailableException;
import nokv.api.WriteBatch;
import nokv.protocol.resp.RespFrontendProvider;
import nokv.protocol.resp.server.InterceptedStore;
import nokv.protocol.resp.settings.RespOptions;
import nokv.spi.NodeConfig;
import nokv.spi.txn.Primary;
import nokv.testkit.Simulation;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Goal: idle gateways cost their cluster little. Method: registries on one store, with a simulated timer. */
final class GatewayRegistryTest {
  private static final Duration SECOND = Duration.ofSeconds(1);

  private final Simulation world = new Simulation(1);
  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();

  /** The port of the primary. */
  private int primary = 1;
  private Runnable beforeWrite = () -> {};
  private boolean unavailable;
  private boolean followersLag;
  private int handOvers;

  /** The store of a gateway whose cluster has a primary. */
  private final class OwnStore extends InterceptedStore implements Primary {
    private final int port;

    OwnStore(int port) {
      super(store, (target, method, family, key) -> {
        if (method.equals("write") || method.startsWith("commit")) beforeWrite.run();
      });
      this.port = port;
    }

    @Override
    public <T> Optional<T> unwrap(Class<T> type) {
      return type == Primary.class ? Optional.of(type.cast(this)) : Optional.empty();
    }

    /** Fails as after its last attempt. The pauses between the attempts would take real time. */
    @Override
    public <T> T compute(Function<? super Transaction, ? extends T> work) {
      if (unavailable) throw new UnavailableException("no timestamp");
      return super.compute(work);
    }

    @Override
    public boolean isHere() {
      return primary == port;
    }

    @Override
    public void listen(Runnable listener) {}

    @Override
    public long replicaOf(String register) {
      return 0;
    }

    @Override
    public CompletionStage<Void> handOver() {
      handOvers++;
      if (followersLag) return CompletableFuture.failedStage(new UnavailableException("the followers lag"));
      return CompletableFuture.completedStage(null);
    }
  }

  @AfterEach
  void close() {
    store.close();
  }

  /** @param port only announced, not bound; 0 = the gateway has no clients */
  private GatewayRegistry start(int port) {
    return start(store, port);
  }

  private GatewayRegistry start(KvStore used, int port) {
    var config = NodeConfig.embedded("unused");
    var registry = new GatewayRegistry(used, world.start().environment(),
        RespOptions.of(config.options(new RespFrontendProvider())), config.topology(), true);
    registry.start(port == 0 ? null : new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    return registry;
  }

  @Test
  void oneListeningGatewayIsTheFirstUntilItEnds() {
    GatewayRegistry importing = start(0);
    var running = new ArrayList<>(List.of(start(1), start(2), start(3)));
    while (!running.isEmpty()) {
      world.advance(SECOND.multipliedBy(2));
      List<GatewayRegistry> first = running.stream().filter(GatewayRegistry::isFirst).toList();
      assertEquals(1, first.size());
      assertFalse(importing.isFirst());
      first.getFirst().close();
      running.removeAll(first);
    }
    world.advance(SECOND.multipliedBy(2));
    assertTrue(importing.isFirst());
  }

  @Test
  void aRecordIsWrittenEveryThreeSecondsOrWhenItsStatusChanges() {
    GatewayRegistry gateway = start(1);
    var versions = new HashSet<Long>();
    for (int second = 0; second < 12; second++) {
      for (var record : store.entries(ColumnFamily.REDIS_SYSTEM, KeyRange.prefix(new byte[] {4}))) {
        versions.add(record.version());
      }
      world.advance(SECOND);
    }
    assertEquals(4, versions.size());
    GatewayRegistry other = start(2);
    for (String status : List.of("a", "b", "c")) {
      gateway.setStatus(() -> status);
      world.advance(SECOND.multipliedBy(2));
      assertEquals(status, other.status(gateway.self().instance()));
    }
  }

  @Test
  void aDelayedWriteOfTheFormerPrimaryDoesNotBringItsNameBack() {
    GatewayRegistry former = start(new OwnStore(1), 1);
    GatewayRegistry next = start(new OwnStore(2), 2);
    beforeWrite = () -> {
      beforeWrite = () -> {};
      primary = 2;
      next.renew();
    };
    former.renew();
    assertEquals(2, former.primary().port());
  }

  @ParameterizedTest
  @CsvSource({"success, 3", "other switch, 2", "abort, 2", "close, 2", "new request, 8", "limit, 6"})
  void aManualFailoverIsRepeatedUntilItsEnd(String end, int attempts) {
    start(new OwnStore(1), 1);
    var own = new OwnStore(2);
    GatewayRegistry asked = start(own, 2);
    var failover = new ManualFailover(asked, world.start().environment().timer());
    followersLag = true;
    failover.start(own);
    world.advance(SECOND.multipliedBy(6));
    switch (end) {
      case "success" -> followersLag = false;
      case "other switch" -> primary = 2;
      case "abort" -> assertTrue(failover.abort());
      case "close" -> asked.close();
      case "new request" -> failover.start(own);
      default -> {}
    }
    world.advance(SECOND.multipliedBy(60));
    assertEquals(attempts, handOvers);
    if (!asked.isClosed()) assertFalse(failover.abort());
  }

  @Test
  void anExpiredNameIsForgottenOnlyWhenAPrimaryCouldHaveWrittenItAgain() {
    start(new OwnStore(1), 1);
    GatewayRegistry other = start(new OwnStore(2), 2);
    beforeWrite = () -> {
      throw new UnavailableException("no timestamp");
    };
    unavailable = true;
    store.write(new WriteBatch().delete(ColumnFamily.REDIS_SYSTEM, new byte[] {5, 0}));
    world.advance(SECOND.multipliedBy(30));
    unavailable = false;
    primary = 0;
    beforeWrite = () -> {};
    world.advance(SECOND.multipliedBy(2));
    assertEquals(1, other.primary().port());
    world.advance(SECOND.multipliedBy(10));
    assertNull(other.primary());
  }
}
