package nokv.txn.local;

import java.time.Duration;
import java.util.List;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Replicator;

/**
 * The oracle {@code local}: hybrid timestamps of this process, with a ceiling stored in a register of the replicator.
 */
public final class LocalOracleProvider implements OracleProvider {
  @Override
  public String name() {
    return "local";
  }

  @Override
  public String block() {
    return "oracle";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of("window", Option.Type.DURATION, "3s",
        "How far ahead of the present the ceiling of timestamps is stored. Longer: fewer small syncs, but after a "
            + "crash with a reboot or a change of the clock, the store may wait about this long before it serves.")
        .within("10ms", ""));
  }

  @Override
  public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
    Duration window = options.duration("window");
    return new LocalOracle(environment, replicator, window, config.readOnly());
  }
}
