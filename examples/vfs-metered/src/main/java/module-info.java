module example.metered {
  requires nokv.spi;

  provides nokv.spi.VfsProvider with example.metered.MeteredVfsProvider;
}
