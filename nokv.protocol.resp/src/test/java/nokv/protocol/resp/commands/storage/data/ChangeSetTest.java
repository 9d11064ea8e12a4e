package nokv.protocol.resp.commands.storage.data;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.spi.Clock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Goal: all readers learn of a commit in the same order; a failed commit and absent readers leave nothing. */
final class ChangeSetTest {
  private final KvStore store = NoKV.options().vfs("mem").set("engine.sync", "none").open();
  private final List<String> log = new ArrayList<>();
  private final ChangeSet changes = new ChangeSet(new DataSize(),
      commit -> log.add("commit of " + commit.commands().size() + " commands"));
  private final Keyspace keys = new Keyspace(store, Clock.SYSTEM, () -> 0, Modules.NONE,
      new PrimaryExpiry(), changes);

  @AfterEach
  void close() {
    store.close();
  }

  private void set(boolean recorded, String key) {
    changes.recordCommand(recorded, recorded ? "set" : null, true);
    keys.replace(key.getBytes(), Metadata.string(key.getBytes()), 0);
    if (!changes.hasChanged()) return;
    String events = String.join(", ", changes.events.list().stream().map(KeyEvents.Event::name).toList());
    ChangeSet.Command command = changes.addCommand(null, 0);
    changes.afterCommit(() -> log.add(command.number() + ": " + events + " " + key));
  }

  @Test
  void theCommitIsReportedFirstThenItsCommandsInOrder() {
    for (int i = 0; i < 2; i++) {
      try (var transaction = store.begin()) {
        keys.useTransaction(transaction);
        set(true, "a");
        set(true, "b");
        assertEquals(List.of(), log);
        transaction.commit();
        keys.useStore();
        changes.committed();
      }
      String events = i == 0 ? "new, set" : "set";
      assertEquals(List.of("commit of 2 commands", "0: " + events + " a", "1: " + events + " b"), log);
      log.clear();
    }
  }

  @Test
  void aFailedCommitIsForgotten() {
    for (boolean fails : new boolean[] {true, false}) {
      try (var transaction = store.begin()) {
        keys.useTransaction(transaction);
        if (fails) set(true, "a");
        if (fails) continue;
        transaction.commit();
        changes.committed();
      }
    }
    assertEquals(List.of("commit of 0 commands"), log);
  }

  @Test
  void withoutReadersNothingIsKept() {
    try (var transaction = store.begin()) {
      keys.useTransaction(transaction);
      set(false, "a");
      assertEquals(List.of(), changes.changedKeys());
      changes.recordKeys(true);
      set(false, "b");
      assertEquals(1, changes.changedKeys().size());
    }
  }
}
