package nokv.spi.internal;

import nokv.spi.Provider;

/**
 * What the plugin registry knows of services. The module {@code nokv.service} provides it, so a store without services
 * does not need that module. Its provider is also the {@code ServiceStarter}, which only the assembly of a node uses.
 */
public interface InstalledServices extends Provider {
  /** The name of the provider. */
  String NAME = "services";

  /** Returns true if a provider is that of a service. */
  boolean isService(Provider provider);
}
