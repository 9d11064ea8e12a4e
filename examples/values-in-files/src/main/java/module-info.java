module example.files {
  requires nokv.spi;

  provides nokv.spi.ValueStoreProvider with example.files.FileValuesProvider;
}
