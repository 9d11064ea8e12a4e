package nokv.raftstore.txn.server;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import nokv.raftstore.net.Admission;
import nokv.raftstore.net.ByteLimit;
import nokv.raftstore.net.Network;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.store.region.RegionErrors;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * How small commands overtake large ones
 *
 * Logs are written, sent and applied in order, so a small write waits for every large entry before it. Large commands
 * therefore wait here, before they take latches or enter a log, and a small one finds at most `raft.commands_size` and
 * one more command ahead of it.
 *
 * If small writes had to wait, a command above that size keeps its place for as long again as it has taken. Small
 * writes then have half of the time, in which flushes and the slowest follower also catch up.
 *
 * The writes of a bulk load are smaller, but many. They have a narrower queue of their own, so that an engine that
 * throttles its writers slows the load here, and not every write behind it in the log.
 */
/** Limits the commands that a store executes at a time. Thread-safe; never blocks the caller. */
final class CommandAdmission {
  private static final long MAX_WAITING_BYTES = 128 << 20;
  /** The size above which a write counts as part of a bulk load, and the limit for those in progress. */
  private static final long BULK_WRITE_BYTES = 96 << 10;
  private static final long MAX_BULK_BYTES = 512 << 10;
  private static final long MAX_REGISTER_BYTES = 256 << 10;
  private static final long MAX_REST_NANOS = 500_000_000;

  private final Environment environment;
  private final long limitBytes;
  private final ByteLimit small = new ByteLimit();
  private final ByteLimit registers = new ByteLimit();
  private final Admission bulk;
  private final Admission large;
  private final LongAdder smallWrites = new LongAdder();

  CommandAdmission(Environment environment, long limitBytes) {
    this.environment = environment;
    this.limitBytes = limitBytes;
    bulk = new Admission(environment.io(), Math.min(limitBytes, MAX_BULK_BYTES));
    large = new Admission(environment.io(), limitBytes);
  }

  /** @param command reports every error in its stage */
  CompletionStage<Response> run(Request request, Supplier<CompletionStage<Response>> command) {
    long bytes = request.getSerializedSize();
    if (request.hasRegister()) return request.getRegister().getSet() ? runRegister(bytes, command) : command.get();
    if (bytes > Network.LARGE_BYTES) return runLarge(bytes, command);
    if (bytes > BULK_WRITE_BYTES && PrewriteCommand.isOne(request)) return runBulk(bytes, command);
    if (!small.tryAdd(bytes, limitBytes)) return busy(small.bytes());
    if (PrewriteCommand.isOne(request)) smallWrites.increment();
    return command.get().whenComplete((response, error) -> small.remove(bytes));
  }

  /** Register commands have a limit of their own, because the timestamp lease must be renewed under any load. */
  private CompletionStage<Response> runRegister(long bytes, Supplier<CompletionStage<Response>> command) {
    if (!registers.tryAdd(bytes, MAX_REGISTER_BYTES)) {
      return CompletableFuture.failedFuture(RegionErrors.busy("too many writes of registers wait for their commit"));
    }
    return command.get().whenComplete((response, error) -> registers.remove(bytes));
  }

  private CompletionStage<Response> runBulk(long bytes, Supplier<CompletionStage<Response>> command) {
    if (bulk.waitingBytes() >= limitBytes) return busy(bulk.waitingBytes());
    smallWrites.increment();
    return bulk.enter(bytes).thenCompose(_ -> command.get()).whenComplete((response, error) -> bulk.leave(bytes));
  }

  private CompletionStage<Response> runLarge(long bytes, Supplier<CompletionStage<Response>> command) {
    if (large.waitingBytes() >= MAX_WAITING_BYTES) return busy(large.waitingBytes());
    var answer = new CompletableFuture<Response>();
    large.enter(bytes).thenCompose(_ -> {
      long began = environment.clock().nanos();
      long writesBefore = smallWrites.sum();
      return command.get().thenCompose(response -> {
        answer.complete(response);
        long rest = Math.min(MAX_REST_NANOS, environment.clock().nanos() - began);
        return bytes > limitBytes && smallWrites.sum() > writesBefore
            ? environment.timer().completeAfter(Duration.ofNanos(rest))
            : CompletableFuture.<@Nullable Void>completedFuture(null);
      });
    }).whenComplete((rested, failure) -> {
      large.leave(bytes);
      if (failure != null) answer.completeExceptionally(Stages.cause(failure));
    });
    return answer;
  }

  private CompletionStage<Response> busy(long bytes) {
    return CompletableFuture.failedFuture(
        RegionErrors.busy("commands of " + bytes + " bytes are in progress; raft.commands_size is " + limitBytes));
  }
}
