package nokv.service;

import java.util.Map;
import nokv.api.KvStore;
import nokv.runtime.Node;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;

/**
 * What a service gets from the process that runs it. Thread-safe.
 *
 * <p>Preview.
 */
public interface ServiceContext {
  /** Returns the validated options of the service's block. */
  Options options();

  /** Returns the clock, threads, metrics and event log. */
  Environment environment();

  /**
   * Returns the store, within the wrappers of the services that opened before this one. A service of the stage
   * {@link ServiceProvider.Stage#PROCESS} gets it within all wrappers, from {@link Service#started} on.
   *
   * @throws IllegalStateException if the store is not open yet, or the process has a {@link Host#role}
   */
  KvStore store();

  /** Returns the node's file system. */
  Vfs vfs();

  /**
   * Returns {@code services/NAME} in the node's directory on {@link #vfs}, and creates it. It belongs to this process:
   * no backup, checkpoint or other process has its files.
   *
   * @throws IllegalStateException if the store is not open yet
   */
  String directory();

  /** Returns the whole process, which few services need. */
  Host host();

  /** The process as a whole. Preview. */
  interface Host {
    /** Returns the node, with the configuration and the plugins. Its store is without the services' wrappers. */
    Node node();

    /** Returns the version of NoKV. */
    String version();

    /** Returns true from the end of the start until the process begins to stop. */
    boolean isReady();

    /** Returns the name of the role that the process runs in place of a store, such as {@code tso}, or null. */
    @Nullable
    String role();

    /** Returns the source of timestamps, or null if the process has none or it is not open yet. */
    @Nullable
    Oracle oracle();

    /** Returns the open frontends by name. */
    Map<String, ProtocolFrontend> frontends();

    /** Returns the open services by name, in the order of their start. */
    Map<String, Service> services();

    /** Returns the statistics of all parts as a JSON tree. Blocks while the store opens. */
    Map<String, Object> stats();

    /**
     * Returns the state of all parts. Reads the store, for at most two seconds. Once a single node opens its frontends,
     * first waits for the end of the start, also for at most two seconds.
     */
    Health health();
  }
}
