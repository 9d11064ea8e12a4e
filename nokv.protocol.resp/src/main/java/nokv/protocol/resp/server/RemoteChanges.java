package nokv.protocol.resp.server;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.protocol.resp.commands.acl.Acl;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.server.eviction.KeyEvictor;
import nokv.protocol.resp.server.gateways.DataReport;
import nokv.protocol.resp.server.gateways.GatewayListener;
import nokv.protocol.resp.server.gateways.Pause;
import nokv.protocol.resp.server.gateways.SharedSetting;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.settings.ServerSettings;
import org.jspecify.annotations.Nullable;

/** Passes the writes, messages and settings of other gateways on to the parts of this one. Thread-safe. */
record RemoteChanges(ServerComponents server, Acl acl, KeyEvictor evictor) implements GatewayListener {
  @Override
  public void onChanged(List<ChangeSet.Change> changes, long now) {
    for (ChangeSet.Change change : changes) server.blocked().onWritten(change.database(), change.key());
    server.expiries().replaced(changes, now);
    server.tracking().invalidate(changes.stream().map(ChangeSet.Change::key).toList());
    int events = server.context().settings().keyspaceEvents();
    if ((events & KeyspaceEventFlags.OF_EXPIRIES) != 0) server.expiries().add(changes, now);
  }

  @Override
  public void onFlushed(int database) {
    server.context().counter().forget(database);
    server.expiries().flushed(database);
    server.tracking().invalidateAll();
    server.blocked().retryAll();
  }

  @Override
  public void onPublished(boolean shard, byte[] channel, byte[] message) {
    server.pubSub().publishHere(shard, channel, message);
  }

  @Override
  public void onReplicated(boolean shard, byte[] channel, byte[] message) {
    server.replication().onPublished(shard, channel, message);
  }

  @Override
  public void onEventsWanted(int flags) {
    changeEvents(() -> server.context().settings().setEventsWantedElsewhere(flags));
  }

  /** Runs a change of settings that may switch on the events of expired keys. */
  private void changeEvents(Runnable change) {
    ServerSettings settings = server.context().settings();
    int before = settings.keyspaceEvents();
    change.run();
    boolean switchedOn = (settings.keyspaceEvents() & ~before & KeyspaceEventFlags.OF_EXPIRIES) != 0;
    if (switchedOn && server.links().isReady()) server.expiries().scanStore(); // or the scan of the start follows
  }

  @Override
  public void onDataGrown(long bytes, long shrinksMillis) {
    evictor.onDataGrown(bytes, shrinksMillis);
  }

  @Override
  public void onDataReported(DataReport report) {
    evictor.onDataReported(report);
  }

  @Override
  public void onSettingsShared(List<SharedSetting> changed) {
    changeEvents(() -> server.sharedSettings().onShared(changed));
    server.links().announceEvents(server.context().settings()::ownKeyspaceEvents);
  }

  @Override
  public CompletionStage<?> onPaused(Pause pause) {
    return server.pause().begin(pause);
  }

  @Override
  public void onUnpaused() {
    server.pause().end();
  }

  @Override
  public @Nullable Pause pause() {
    return server.pause().remaining();
  }

  @Override
  public byte[] accesses(byte[] hashes) {
    return evictor.accesses(hashes);
  }

  @Override
  public void onAskedForPrimary(String host) {
    if (!server.gateways().self().hasAddressOf(server.gateways().primary())) return;
    server.connections().sentinelClients.onAsked(host, server.context().environment().clock().nanos());
  }

  @Override
  public CompletionStage<?> onSwitching() {
    if (!server.gateways().self().hasAddressOf(server.gateways().primary())) return CompletableFuture.allOf();
    return server.connections().sentinelClients.hold(server.connections().all(),
        server.context().environment().timer());
  }

  @Override
  public void onSwitched() {
    server.connections().sentinelClients.release();
  }

  @Override
  public CompletionStage<?> onUsersChanged() {
    return acl.refresh(true);
  }

  @Override
  public void onInterrupted() {
    acl.refresh(false);
    evictor.onLinksChanged();
    server.tracking().invalidateAll();
    server.blocked().onInterrupted();
  }

  @Override
  public void onRelinked() {
    if (server.context().settings().keyspaceEvents() == 0) return;
    server.pubSub().disconnectKeyspaceSubscribers();
    server.expiries().scanStore();
  }
}
