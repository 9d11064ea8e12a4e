package nokv.standby;

import com.codahale.metrics.MetricRegistry;
import nokv.runtime.Node;
import nokv.runtime.standby.StandbyRecord;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;

/** A cluster, of which this process is a client. */
final class ClusterSource implements Source {
  private final Node client;
  private final Sender sender;
  private final boolean plain;

  /** @param plain see {@link CopyEncryption#wouldExpose} */
  ClusterSource(NodeConfig cluster, boolean plain, Environment environment, PluginRegistry plugins) {
    this.plain = plain;
    // The client's metrics must not replace those of this node.
    client = Node.assemble(cluster, new Environment(environment.clock(), environment.io(), environment.background(),
        environment.timer(), environment.random(), environment.memory(), new MetricRegistry(), environment.syncs()),
        plugins);
    try {
      sender = new Sender(client.store(), environment, Sender.PAGE_BYTES);
    } catch (RuntimeException e) {
      client.close();
      throw e;
    }
  }

  @Override
  public Page read(Request request) {
    if (plain && CopyEncryption.encrypts(client)) throw CopyEncryption.refusal();
    return sender.read(request);
  }

  @Override
  public void dropFeed(StandbyRecord standby) {
    sender.dropFeed(standby);
  }

  @Override
  public void close() {
    sender.close();
    client.close();
  }
}
