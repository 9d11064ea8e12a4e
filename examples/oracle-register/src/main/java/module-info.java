module example.register {
  requires nokv.spi;

  provides nokv.spi.OracleProvider with example.register.RegisterOracleProvider;
}
