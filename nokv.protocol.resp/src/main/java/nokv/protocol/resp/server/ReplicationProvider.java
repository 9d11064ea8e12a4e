package nokv.protocol.resp.server;

import java.util.List;
import java.util.ServiceLoader;
import java.util.function.Supplier;
import nokv.protocol.resp.server.events.Replication;
import nokv.spi.Command;
import nokv.spi.Vfs;

/** Creates the {@link Replication} of a server. {@link ServiceLoader} finds it; without one, servers do without. */
public interface ReplicationProvider {
  /** For servers without replication. */
  ReplicationProvider NONE = context -> new Replication() {};

  /** Returns the installed provider, or {@link #NONE}. */
  static ReplicationProvider installed() {
    return ServiceLoader.load(ReplicationProvider.class, ReplicationProvider.class.getClassLoader()).findFirst()
        .orElse(NONE);
  }

  /** Returns a provider for the server of a node, whose file system decides if temporary files are encrypted. */
  default ReplicationProvider withFiles(Supplier<Vfs> files) {
    return this;
  }

  /** Creates the replication of one server. */
  Replication open(ReplicationContext context);

  /** Returns the operator commands for a stopped node or a cluster. */
  default List<Command> commands() {
    return List.of();
  }
}
