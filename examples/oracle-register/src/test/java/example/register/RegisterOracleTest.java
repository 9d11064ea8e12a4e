package example.register;

import static org.junit.jupiter.api.Assertions.assertTrue;

import nokv.api.Timestamp;
import nokv.conformance.InMemoryRegisters;
import nokv.conformance.OracleContract;
import nokv.spi.OracleProvider;
import org.junit.jupiter.api.Test;

final class RegisterOracleTest extends OracleContract {
  @Test
  void theTimeIsKnownWithoutARequestAfterTheFirstTimestamp() {
    var config = config();
    try (var oracle = provider().open(environment(), config.options(provider()), config, new InMemoryRegisters())) {
      long first = oracle.next().toCompletableFuture().join();
      assertTrue(oracle.tryNow() >= Timestamp.physicalMillis(first));
    }
  }

  @Override
  protected OracleProvider provider() {
    return new RegisterOracleProvider();
  }
}
