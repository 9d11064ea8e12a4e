package nokv.protocol.resp.server.admin;

import java.util.Arrays;
import java.util.Objects;
import nokv.api.Entry;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.MultiState.Watch;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.events.AbsentKeyWatches;
import nokv.protocol.resp.server.execution.CommandRunner;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;

/*
 * How watched transactions share a commit
 *
 * WATCH is a read that remembers the versions of its keys. EXEC reads the keys again in the serializable transaction of
 * its batch. There it sees the writes of earlier requests, which have no version yet, and the commit validates its
 * reads. An EXEC that finds a change replies nil and writes nothing, so the rest of the batch goes on.
 *
 * An absent key has no version, and may have been created and deleted since WATCH. A node records such a creation in
 * `AbsentKeyWatches`, a cluster finds it in its history, and the current batch in its written keys.
 */
/** MULTI, EXEC and WATCH. The {@code CommandPreprocessor} queues the commands in between. */
record TransactionCommands(AbsentKeyWatches watches, CommandRunner runner) {
  void bind(CommandTableBuilder commands) {
    commands.add("multi", TransactionCommands::multi);
    commands.add("exec", this::exec);
    commands.add("discard", this::discard);
    commands.add("watch", this::watch);
    commands.add("unwatch", this::unwatch);
  }

  private static void multi(Call call) {
    if (Session.of(call).inMulti) throw new RedisError("ERR MULTI calls can not be nested");
    Session.of(call).inMulti = true;
    call.reply().ok();
  }

  private void discard(Call call) {
    if (!Session.of(call).inMulti) throw new RedisError("ERR DISCARD without MULTI");
    removeWatches(call);
    Session.of(call).discardTransaction();
    call.reply().ok();
  }

  private void removeWatches(Call call) {
    if (Session.of(call).transaction instanceof MultiState queued) watches.remove(queued);
  }

  private void unwatch(Call call) {
    removeWatches(call);
    Session.of(call).transaction = null;
    call.reply().ok();
  }

  private void watch(Call call) {
    MultiState queued = Objects.requireNonNull(call.request().transaction());
    for (int i = 1; i < call.count(); i++) {
      var key = new ByteString(call.keys.metadataKey(call.arg(i)));
      long version = call.entry(i) instanceof Entry entry ? entry.version() : 0;
      long since = version == 0 ? call.keys.beginHistory() : 0;
      Watch first = queued.watch(key, new Watch(call.keys.database(), call.arg(i), version, since));
      if (first.version() != 0) continue;
      if (first.since() == 0) watches.add(key, queued);
      // Another client has written the key since the first read, or earlier in this batch.
      if (call.entry(i) != null) queued.absentKeyWritten = true;
    }
    call.reply().ok();
  }

  private void exec(Call call) {
    Request exec = call.request();
    MultiState queued = Objects.requireNonNull(exec.transaction());
    if (hasChanged(call, queued)) {
      call.reply().nilArray();
    } else {
      call.reply().array(queued.requests.size());
      for (Request request : queued.requests) runner.execute(call.begin(request, call.reply()));
      call.begin(exec, call.reply());
    }
  }

  private static boolean hasChanged(Call call, MultiState queued) {
    if (queued.absentKeyWritten) return true;
    for (var each : queued.watched.entrySet())
      if (hasChanged(call, each.getKey().bytes(), each.getValue())) return true;
    return false;
  }

  private static boolean hasChanged(Call call, byte[] key, Watch watch) {
    if (call.keys.version(key) != watch.version()) return true;
    if (watch.version() != 0) return false;
    for (byte[] written : call.changes.writtenKeys()) if (Arrays.equals(written, key)) return true;
    return watch.since() != 0 && call.keys.mayHaveChanged(key, watch.since());
  }
}
