package example.statsd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricFilter;
import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import nokv.conformance.ProviderContract;
import nokv.metrics.ReporterProvider;
import nokv.spi.Options;
import org.junit.jupiter.api.Test;

final class StatsdTest extends ProviderContract<ReporterProvider> {
  @Override
  protected ReporterProvider provider() {
    return new StatsdProvider();
  }

  @Test
  void aCounterArrivesAsAGaugeUnderTheNameOfItsProcess() throws IOException {
    var registry = new MetricRegistry();
    registry.counter("wal.bytes").inc(7);
    try (var daemon = new DatagramSocket(0, InetAddress.getByName("127.0.0.1"))) {
      daemon.setSoTimeout(10_000);
      var options = Options.parse("statsd", provider().options(),
          Map.of("address", "127.0.0.1:" + daemon.getLocalPort()));
      try (var reporter = provider().create(registry, MetricFilter.ALL, options, "store-1")) {
        reporter.report();
      }
      var packet = new DatagramPacket(new byte[512], 512);
      daemon.receive(packet);
      assertEquals("nokv.store-1.wal.bytes:7|g",
          new String(packet.getData(), 0, packet.getLength(), StandardCharsets.UTF_8));
    }
  }
}
