package nokv.txn.local;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.api.ConfigException;
import nokv.conformance.OracleContract;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Replicator;

/** Goal: an embedded store also runs on an oracle that never has a timestamp without a request. */
final class WaitingOracleContractTest extends OracleContract {
  public static final class WaitingOracleProvider implements OracleProvider {
    private final OracleProvider local = new LocalOracleProvider();

    @Override
    public String name() {
      return "waiting";
    }

    @Override
    public List<Option> options() {
      return local.options();
    }

    @Override
    public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
      if (!config.topology().embedded()) throw new ConfigException("the oracle waiting serves one process");
      // Like a third party's oracle, this one raises its ceiling also in a read-only store.
      return new WaitingOracle(local.open(environment, options, config.withReadOnly(false), replicator), environment);
    }
  }

  private record WaitingOracle(Oracle inner, Environment environment) implements Oracle {
    @Override
    public long tryNext() {
      return 0;
    }

    @Override
    public CompletionStage<Long> next() {
      return CompletableFuture.completedFuture(inner).thenComposeAsync(Oracle::next, environment.io());
    }

    @Override
    public Map<String, Object> stats() {
      return inner.stats();
    }

    @Override
    public void close() {
      inner.close();
    }
  }

  @Override
  protected OracleProvider provider() {
    return new WaitingOracleProvider();
  }
}
