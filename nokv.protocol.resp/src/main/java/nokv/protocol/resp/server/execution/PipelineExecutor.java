package nokv.protocol.resp.server.execution;

import io.netty.channel.EventLoop;
import io.netty.util.concurrent.FastThreadLocal;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.statistics.RequestTimes.Stage;
import nokv.runtime.commit.WriteThrottle;
import nokv.spi.internal.RerunException;

/**
 * Chooses the thread that executes a pipeline. Those without access to the store run on the calling thread, and so do
 * short reads. Other reads run on a task of their own, writes in a {@link WriteExecutor}. Thread-safe.
 */
public final class PipelineExecutor {
  private final CommandContext context;
  private final Keyspace sessionKeyspace;
  private final Supplier<Call> calls;
  private final ClientPause pause;
  private final ReadExecutor reads;
  private final WriteExecutor writes;
  private final StoreLocation location;
  private final Executor io;
  private final FastThreadLocal<EventLoopReader> eventLoopReaders = new FastThreadLocal<>() {
    @Override
    protected EventLoopReader initialValue() {
      return new EventLoopReader(reads, calls, io, location, PipelineExecutor.this::continueAfter);
    }
  };
  private final FastThreadLocal<GetBatcher> getBatchers = new FastThreadLocal<>() {
    @Override
    protected GetBatcher initialValue() {
      return new GetBatcher(reads, calls.get(), PipelineExecutor.this::executeOnTask);
    }
  };

  private final Map<EventLoop, SnapshotBatcher> snapshotBatchers = new ConcurrentHashMap<>();
  private final Function<EventLoop, SnapshotBatcher> newSnapshotBatcher;

  /**
   * @param direct shared by all pipelines that have no access to the store
   * @param keyspaces give views of the newest state
   */
  public PipelineExecutor(CommandContext context, StoreLocation location, Keyspace direct,
      Supplier<Keyspace> keyspaces, ClientPause pause, ReadExecutor reads, WriteExecutor writes) {
    this.location = location;
    this.context = context;
    this.sessionKeyspace = direct;
    this.calls = () -> new ServerCall(context, keyspaces.get());
    this.pause = pause;
    this.reads = reads;
    this.writes = writes;
    this.io = context.environment().io();
    this.newSnapshotBatcher = loop -> new SnapshotBatcher(reads, location.store(), calls.get(), loop,
        this::readAlone);
  }

  /**
   * Executes a pipeline, or leaves it to the pause that holds it, and hands it back by {@code Connection#onExecuted}.
   * Does not throw.
   */
  public void execute(Pipeline pipeline) {
    try {
      if (!pause.hold(pipeline)) start(pipeline);
    } catch (RuntimeException | Error e) {
      pipeline.connection.closeAfterDefect(e);
    }
  }

  private void start(Pipeline pipeline) {
    Access access = pipeline.access();
    EventLoop loop = pipeline.connection.eventLoop();
    if (access.compareTo(Access.SESSION) <= 0) {
      reads.execute(pipeline, new ServerCall(context, sessionKeyspace));
    } else if (access.compareTo(Access.READ) > 0) {
      write(pipeline);
    } else if (!loop.inEventLoop() || !readOnLoop(pipeline)) {
      executeOnTask(pipeline);
    }
  }

  /** While the disk lags, a heavy writer waits here, where it holds neither a batch nor a key. */
  private void write(Pipeline pipeline) {
    boolean heavy = pipeline.next == 0 && pipeline.bytes() >= WriteThrottle.HEAVY_BYTES;
    Duration delay = heavy ? location.throttle().reserve(pipeline.bytes()) : Duration.ZERO;
    if (delay.isZero()) writes.submit(pipeline);
    else context.environment().timer().schedule(delay, () -> writes.submit(pipeline));
  }

  /** Returns false if the reads need a task. */
  private boolean readOnLoop(Pipeline pipeline) {
    if (location.isCurrent()) {
      if (!location.isPrompt(pipeline)) return false;
      eventLoopReaders.get().execute(pipeline);
      return true;
    }
    reads.enter(pipeline, Stage.FETCH);
    if (location.isPrompt(pipeline) && location.isHere()) snapshotBatcher(pipeline).readHere(pipeline);
    else if (!location.allowsLoops() || !snapshotBatcher(pipeline).offer(pipeline)) readAlone(pipeline);
    return true;
  }

  private SnapshotBatcher snapshotBatcher(Pipeline pipeline) {
    return snapshotBatchers.computeIfAbsent(pipeline.connection.eventLoop(), newSnapshotBatcher);
  }

  /** A read of a key that is written all the time needs one snapshot for its wait and its next attempt. */
  private void continueAfter(Pipeline pipeline, RerunException obstacle) {
    if (obstacle.reason() == RerunException.Reason.PENDING_COMMIT) snapshotBatcher(pipeline).readHere(pipeline);
    else executeOnTask(pipeline);
  }

  /** Executes reads without a shared snapshot. Runs on their event loop. */
  private void readAlone(Pipeline pipeline) {
    if (GetBatcher.accepts(pipeline)) getBatchers.get().add(pipeline);
    else executeOnTask(pipeline);
  }

  private void executeOnTask(Pipeline pipeline) {
    io.execute(pipeline.connection.guard(() -> location.read(reads, pipeline, calls.get())));
  }
}
