package nokv.protocol.resp.server.events;

import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.storage.data.ChangeListener;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.settings.KeyspaceEventFlags;
import nokv.protocol.resp.settings.ServerSettings;

/**
 * Reports what commands have changed: to listeners, and then as keyspace notifications. Changes are recorded only while
 * one of these needs them. Thread-safe.
 *
 * @param listeners called in this order
 */
public record KeyNotifier(ServerSettings settings, PubSub pubSub, ChangeListener... listeners) {
  /**
   * Prepares a call for {@link #afterCommand}. Returns the kinds of events to publish: see {@link KeyspaceEventFlags}.
   */
  public int beforeCommand(Call call, RedisCommand command) {
    int events = settings.keyspaceEvents();
    boolean recorded = events != 0 || call.changes.recordsAllCommands();
    for (ChangeListener each : listeners) recorded |= each.isActive();
    call.changes.recordCommand(recorded, events == 0 ? null : command.event(),
        (events & KeyspaceEventFlags.NEW) != 0);
    if ((events & KeyspaceEventFlags.MISSED) != 0) noteMissing(call, command);
    return events;
  }

  /** Adds an event {@code keymiss} for each key that the command only reads and that does not exist. */
  private static void noteMissing(Call call, RedisCommand command) {
    if (command.has(Flag.SCRIPTING) || command.has(Flag.NO_KEYMISS)) return;
    boolean reads = command.has(Flag.READONLY) || command.has(Flag.KEYMISS);
    for (RedisCommand.KeyUse use : command.keyUses(call.args())) {
      byte[] key = call.arg(use.position());
      if ((reads || use.flags().contains("RO")) && !call.keys.exists(key)) call.addEvent(key, "keymiss");
    }
  }

  /** Reports what a command has changed, once that is committed. */
  public void afterCommand(Call call, int events) {
    if (!call.changes.isRecording()) return;
    if (call.changes.hasChanged()) {
      boolean timed = false;
      for (ChangeListener each : listeners) timed |= each.needsTime();
      Object source = call.client() instanceof Session session && session.executing != null
          ? session.executing.place()
          : null;
      // A blind write has read nothing, and has no timestamp yet.
      long millis = !timed ? 0 : call.view.hasSnapshot() ? call.view.readMillis() : call.now();
      ChangeSet.Command command = call.changes.addCommand(source, millis);
      call.changes.afterCommit(() -> {
        for (ChangeListener each : listeners) each.onChanged(command);
      });
    }
    KeyspaceEvents.publish(pubSub, call, events);
    // So that a transaction does not report the changes of its commands again
    call.changes.recordCommand(false, null, false);
  }
}
