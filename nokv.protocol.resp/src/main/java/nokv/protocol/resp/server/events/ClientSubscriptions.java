package nokv.protocol.resp.server.events;

import nokv.api.Entry;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.MultiState;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.call.Request;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.ConnectionListener;
import nokv.protocol.resp.server.connection.Pipeline;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.gateways.GatewayLinks;

/**
 * The subscriptions of clients: channels, and the keys that tracking clients read. Ends that, monitoring and watches
 * when a connection closes. Thread-safe.
 */
public record ClientSubscriptions(PubSub pubSub, TrackingTable tracking, Monitors monitors, AbsentKeyWatches watches,
    ExpiryNotifier expiries, GatewayLinks gateways) implements ConnectionListener {
  /** Lets a command that changes subscriptions take effect; its reply is already prepared. */
  public void apply(Call call) {
    Session session = Session.of(call);
    pubSub.apply(session.connection, call.command(), call.args());
    if (call.command().has(Flag.CLOSES)) tracking.stop(session.connection);
    if (call.command().has(Flag.LISTENS) && session.executing instanceof Pipeline pipeline) {
      pipeline.await(gateways.confirmed());
    }
  }

  /** Remembers the keys of all commands of an EXEC. */
  public void rememberQueuedKeys(Call call) {
    Request whole = call.request();
    for (Request each : whole.queued()) if (each.isTracked()) rememberKeys(call.begin(each, call.reply()), each);
    call.begin(whole, call.reply());
  }

  /** Remembers the keys that a tracking client is about to read. */
  public void rememberKeys(Call call, Request request) {
    RedisCommand command = request.command();
    if (command == null) return;
    int[] keys = command.keys(request.args());
    if (keys.length == 0) return;
    for (int position : keys) {
      Entry entry = call.keys.entry(request.args()[position]);
      if (entry == null) continue;
      long expiry = Metadata.expiryMillis(entry);
      long fieldExpiry = Metadata.nextFieldExpiryMillis(entry.value());
      if (expiry != 0) expiries.read(call.keys.database(), request.args()[position], expiry, false);
      if (fieldExpiry != 0) expiries.read(call.keys.database(), request.args()[position], fieldExpiry, true);
    }
    tracking.rememberAfterCommit(call, request, keys);
  }

  @Override
  public void onExecuted() {
    expiries.onExecuted();
  }

  @Override
  public void onUnsubscribed(Connection connection) {
    pubSub.unsubscribeAll(connection);
    tracking.stop(connection);
  }

  @Override
  public void onDiscarded(MultiState transaction) {
    watches.remove(transaction);
  }

  @Override
  public void onClosed(Connection connection) {
    monitors.remove(connection);
  }
}
