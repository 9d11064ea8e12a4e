package example.register;

import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Replicator;

/**
 * The oracle {@code register}, for a small cluster with few transactions. It needs no timestamp server, no port and no
 * lease, but each batch of timestamps takes a durable write. The clocks of the machines should agree.
 */
public final class RegisterOracleProvider implements OracleProvider {
  @Override
  public String name() {
    return "register";
  }

  @Override
  public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
    return new RegisterOracle(environment, replicator);
  }
}
