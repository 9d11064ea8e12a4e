/** Service provider interfaces for plugins that run above the store, and their host. Preview. */
@SuppressWarnings("module") // the launcher is built later
module nokv.service {
  requires transitive nokv.runtime;
  requires transitive nokv.spi;
  requires nokv.net;
  requires org.slf4j;
  requires tools.jackson.core;

  exports nokv.service;
  exports nokv.service.host to nokv.launcher;

  uses nokv.service.ServiceProvider;

  provides nokv.spi.internal.InstalledServices with nokv.service.host.HostStarter;
}
