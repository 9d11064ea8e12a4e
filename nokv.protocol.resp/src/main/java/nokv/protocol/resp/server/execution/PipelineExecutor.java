package nokv.protocol.resp.server.execution;

import io.netty.util.concurrent.FastThreadLocal;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.spi.txn.RequestDeadline;

/**
 * Chooses the thread that executes a pipeline. Units without access to the store run on the calling thread, and so do
 * short reads of a store in this process. Other reads run on a task of their own, writes in an {@link WriteExecutor}.
 * Thread-safe.
 */
public final class PipelineExecutor {
  private final CommandContext context;
  private final Keyspace sessionKeyspace;
  private final Supplier<Call> calls;
  private final ClientPause pause;
  private final ReadExecutor reads;
  private final WriteExecutor writes;
  /** True if the store is in this process: an event loop may read it, but must not wait for a network. */
  private final boolean local;
  private final Executor io;
  private final FastThreadLocal<EventLoopReader> eventLoopReaders = new FastThreadLocal<>() {
    @Override
    protected EventLoopReader initialValue() {
      return new EventLoopReader(reads, calls, io);
    }
  };
  private final FastThreadLocal<GetBatcher> getBatchers = new FastThreadLocal<>() {
    @Override
    protected GetBatcher initialValue() {
      return new GetBatcher(reads, calls.get(), PipelineExecutor.this::executeRemotely);
    }
  };

  /**
   * @param direct shared by all pipelines that have no access to the store
   * @param keyspaces give views of the newest state
   * @param local true if the store is in this process
   */
  public PipelineExecutor(CommandContext context, Keyspace direct, Supplier<Keyspace> keyspaces, ClientPause pause,
      ReadExecutor reads,
      WriteExecutor writes, boolean local) {
    this.context = context;
    this.sessionKeyspace = direct;
    this.calls = () -> new Call(context, keyspaces.get());
    this.pause = pause;
    this.reads = reads;
    this.writes = writes;
    this.local = local;
    this.io = context.environment().io();
  }

  /**
   * Executes a pipeline, or leaves it to the pause that holds it, and hands it back by {@code Connection#onExecuted}.
   */
  public void execute(Pipeline pipeline) {
    if (pause.hold(pipeline)) return;
    Access access = pipeline.access();
    if (access.compareTo(Access.SESSION) <= 0) {
      reads.execute(pipeline, new Call(context, sessionKeyspace));
    } else if (access.compareTo(Access.READ) > 0) {
      writes.submit(pipeline);
    } else if (local && pipeline.isPrompt() && pipeline.connection.eventLoop().inEventLoop()) {
      eventLoopReaders.get().execute(pipeline);
    } else if (local) {
      io.execute(() -> reads.execute(pipeline, calls.get()));
    } else if (GetBatcher.accepts(pipeline) && pipeline.connection.eventLoop().inEventLoop()) {
      getBatchers.get().add(pipeline);
    } else {
      executeRemotely(pipeline);
    }
  }

  private void executeRemotely(Pipeline pipeline) {
    io.execute(() -> RequestDeadline.run(context.clock(), () -> reads.executeRemotely(pipeline, calls.get())));
  }
}
