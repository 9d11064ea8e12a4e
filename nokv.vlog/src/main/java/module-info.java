/** The value log: providers {@code vlog} and {@code inline}. */
module nokv.vlog {
  requires nokv.runtime;
  requires nokv.spi;

  provides nokv.spi.ValueStoreProvider with nokv.vlog.VlogProvider, nokv.vlog.InlineProvider;
}
