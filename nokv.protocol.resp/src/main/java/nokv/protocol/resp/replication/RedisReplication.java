package nokv.protocol.resp.replication;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.replication.primary.RdbSaver;
import nokv.protocol.resp.replication.primary.ReplicationServer;
import nokv.protocol.resp.replication.replica.ImportJob;
import nokv.protocol.resp.replication.replica.PartialImportRecord;
import nokv.protocol.resp.replication.replica.PrimaryFollower;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.server.RespFrontend;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Command;
import nokv.spi.ProtocolFrontend;
import nokv.spi.Vfs;
import org.jspecify.annotations.Nullable;

/** Replication in both directions: serves replicas, and can follow a primary and import data. Thread-safe. */
public final class RedisReplication extends ReplicationServer {
  private final ReplicationContext context;
  private final PrimaryFollower follower;
  private final RdbSaver saver;

  RedisReplication(ReplicationContext context, @Nullable Supplier<Vfs> files) {
    super(context);
    this.context = context;
    this.follower = new PrimaryFollower(context, () -> restart("this server replaces all its keys"), files);
    this.saver = new RdbSaver(context, files);
  }

  /** Returns the replication of a server that has it. */
  public static RedisReplication of(ProtocolFrontend server) {
    return (RedisReplication) ((RespFrontend) server).replication();
  }

  /** Returns the server in which this object replicates. */
  public ReplicationContext context() {
    return context;
  }

  /** Returns the part that follows a primary. */
  public PrimaryFollower follower() {
    return follower;
  }

  /** Returns the implementation of the operator command {@code import} for this server. */
  public ImportJob importJob() {
    return new ImportJob(context, follower);
  }

  @Override
  public List<Command> operatorCommands() {
    return List.of(ImportJob.command(command -> importJob().run(command.arguments(), command.progress())));
  }

  @Override
  public void addCommands(CommandTableBuilder commands) {
    super.addCommands(commands);
    saver.addCommands(commands);
  }

  @Override
  public CompletionStage<?> save() {
    return saver.save();
  }

  @Override
  public Map<String, Object> saveInfo() {
    return saver.info();
  }

  @Override
  public void replicaof(Call call) {
    follower.replicaof(call);
  }

  @Override
  public Map<String, Object> info() {
    var fields = new LinkedHashMap<>(follower.info());
    super.info().forEach(fields::putIfAbsent);
    return fields;
  }

  @Override
  public void role(ReplyWriter reply) {
    if (!follower.role(reply)) super.role(reply);
  }

  @Override
  public @Nullable String problem() {
    if (follower.problem() instanceof String own) return own;
    return super.problem() instanceof String inherited ? inherited : saver.problem();
  }

  @Override
  public void onSourceChanged() {
    follower.refresh();
  }

  @Override
  public void resume() {
    saver.deletePartialFiles();
    if (context.sharedStore() || context.config().readOnly()) return;
    PartialImportRecord.deleteKey(context);
    super.resume();
  }

  @Override
  public void start(int port) {
    if (!context.config().readOnly()) follower.start(port);
  }

  @Override
  public void close(long deadlineNanos) {
    follower.stop();
    saver.close(deadlineNanos);
    super.close(deadlineNanos);
    follower.awaitEnd();
  }
}
