package nokv.protocol.resp.server.execution;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.Objects;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.commands.module.ServerCall;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.ForwardingTransaction;
import nokv.spi.txn.FamilyKey;
import nokv.spi.txn.Footprint;
import nokv.spi.txn.ReadSet;
import nokv.spi.txn.WriteSet;

/** Executes some requests of a batch in a transaction that is never committed, see {@link Lanes}. Not thread-safe. */
final class Lane {
  /** The memory limit of clients does not count these replies. */
  private static final int MAX_REPLY_BYTES = 256 << 10;

  final ChangeSet changes;
  private final CommandRunner runner;
  private final Keyspace keys;
  private final Call call;
  private final Transaction transaction;
  private final ByteBuf encoded = Unpooled.buffer(4096);
  private final ReplyWriter replies = new ReplyWriter(encoded, MAX_REPLY_BYTES);

  /** @param batch is only read */
  Lane(CommandRunner runner, Keyspace keys, Keyspace batch) {
    this.runner = runner;
    this.keys = keys;
    this.changes = keys.changes;
    this.call = new ServerCall(runner.context(), keys);
    boolean validatesReads = footprintOf(batch).reads() != null;
    transaction = keys.view.store.begin(new TransactionOptions(false, validatesReads, batch.view.startVersion()));
  }

  /** Returns true if a service wraps the store. Its transaction would not see the writes that the batch takes over. */
  boolean isWrapped() {
    return transaction instanceof ForwardingTransaction;
  }

  /** @param millis the time of the batch's transaction */
  void begin(Keyspace batch, long millis, Plan plan, long headroomBytes) {
    keys.useTransaction(transaction);
    keys.view.setNow(millis);
    changes.beginPartOf(batch.changes);
    keys.limit.beginLane(plan);
    keys.heap.begin(headroomBytes);
  }

  static Footprint footprintOf(Keyspace keys) {
    return Objects.requireNonNull(keys.view.transaction).unwrap(Footprint.class).orElseThrow();
  }

  void execute(LaneRequest each, long nowNanos) {
    long mark = replies.mark();
    long effects = changes.mark();
    if (!keys.limit.isOnLoop()) keys.limit.beginRequest(true, nowNanos);
    call.setClient(each.slice.pipeline.connection.session()).setOrigin(each);
    runner.execute(call.beginBlockable(each.request, replies, null));
    if (call.isBlocked()) keys.limit.exceed();
    if (each.request.isMuted()) replies.rewind(mark);
    each.onExecuted(this, (int) mark, (int) replies.mark(), effects);
  }

  byte[] reply(int from, int to) {
    return ByteBufUtil.getBytes(encoded, from, to - from);
  }

  WriteSet writes() {
    return footprintOf(keys).writes();
  }

  /** Returns what the lane adds to the size of its batch's transaction. */
  long bytes() {
    Footprint footprint = footprintOf(keys);
    return footprint.maxBytes() - footprint.freeBytes();
  }

  /** Hands over all that has no order among the requests. */
  void addTo(ChangeSet batch, Footprint commit) {
    Footprint footprint = footprintOf(keys);
    batch.addWritesOf(changes);
    footprint.writes().forEach(commit.writes()::set);
    if (footprint.reads() instanceof ReadSet reads) {
      for (FamilyKey key : reads.keys()) commit.read(key.family(), key.key());
    }
  }

  void close() {
    transaction.rollback();
  }
}
