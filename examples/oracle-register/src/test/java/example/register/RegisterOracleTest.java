package example.register;

import nokv.conformance.OracleContract;
import nokv.spi.OracleProvider;

final class RegisterOracleTest extends OracleContract {
  @Override
  protected OracleProvider provider() {
    return new RegisterOracleProvider();
  }
}
