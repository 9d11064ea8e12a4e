package nokv.protocol.resp.replication;

import java.util.List;
import java.util.function.Supplier;
import nokv.protocol.resp.replication.primary.RdbExport;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.server.ReplicationProvider;
import nokv.protocol.resp.server.events.Replication;
import nokv.spi.Command;
import nokv.spi.Vfs;

/** Provides {@link RedisReplication}, and the commands {@code import} and {@code export} for a stopped node. */
public final class RedisReplicationProvider implements ReplicationProvider {
  @Override
  public Replication open(ReplicationContext context) {
    return new RedisReplication(context, null);
  }

  @Override
  public ReplicationProvider withFiles(Supplier<Vfs> files) {
    return context -> new RedisReplication(context, files);
  }

  @Override
  public List<Command> commands() {
    return List.of(ImportCommand.COMMAND, RdbExport.COMMAND);
  }
}
