package nokv.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.runtime.Node;
import nokv.spi.EventLog;
import nokv.spi.VfsException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Goal: a series in a storage stays one chain, without a lock and over a network that loses requests and answers. */
final class SeriesUploadsTest {
  private static final String SERIES = "flaky:///bucket/series";

  private final TestMachine machine = new TestMachine();
  private final Node node = machine.node(TestMachine.config("data"));
  private final List<String> notices = new ArrayList<>();

  @AfterEach
  void close() {
    machine.close();
  }

  /** @param host names the directory for staged backups */
  private BackupSeries start(Node store, String host) {
    Node files = machine.node(TestMachine.config(host));
    var writer = machine.closeLater(new BackupWriter(files, BackupSource.of(store), Steps.SILENT, null));
    return BackupSeries.start(store.store(), writer, SERIES, null, notices::add);
  }

  private List<Integer> restoredKeys() {
    return machine.restoredKeys(TestMachine.config("restored"), 0, SERIES);
  }

  @Test
  void noLostRequestOrAnswerBreaksTheChain() {
    var random = new Random(1);
    int keys = 0;
    BackupSeries series = start(node, "host");
    for (int round = 0; round < 60; round++) {
      if (random.nextBoolean()) node.store().put(new byte[] {(byte) keys++}, new byte[0]);
      machine.onChange = change -> {
        if (random.nextInt(8) == 0) throw TestMachine.lost();
      };
      try {
        series.addBackup();
      } catch (VfsException e) {
        machine.onChange = change -> {};
        if (random.nextBoolean()) continue;
        series.close();
        series = start(node, "host");
      }
    }
    machine.onChange = change -> {};
    for (int i = 0; i < 2; i++) series.addBackup();
    series.close();
    assertEquals(List.of(), notices);
    assertEquals(IntStream.range(0, keys).boxed().toList(), restoredKeys());
  }

  @Test
  void theWriterThatStartsLastTakesOverAndTheOtherCompletesNothing() {
    BackupSeries first = machine.closeLater(start(node, "first"));
    first.addBackup();
    assertThrows(NoKVException.class, () -> start(node, "first"), "on the same machine");
    Node other = machine.node(TestMachine.config("other"));
    assertThrows(InvalidArgumentException.class, () -> start(other, "other"));
    node.store().put(new byte[] {1}, new byte[0]);
    var second = new BackupSeries[1];
    machine.onChange = change -> {
      machine.onChange = later -> {};
      second[0] = machine.closeLater(start(node, "second"));
    };
    String message = assertThrows(InvalidArgumentException.class, first::addBackup).getMessage();
    assertTrue(message.contains("taken over") && first.isReplaced(), message);
    node.store().put(new byte[] {2}, new byte[0]);
    second[0].addBackup();
    assertEquals(2, machine.disk.list("/bucket/series/000002").size(), "the table of the first one is deleted");
    assertEquals(List.of(), notices);
    assertEquals(List.of(1, 2), restoredKeys());
  }

  @Test
  void aCommandPrintsEachWarningOfItsStorageOnce() {
    BackupWriter writer = machine.writer(node);
    machine.onChange = change -> node.environment().events().problem("bucket", EventLog.Level.WARNING,
        "backup-versioned", "it has versioning");
    var err = new StringWriter();
    for (int i = 0; i < 2; i++) {
      writer.addToSeries(node.store(), SERIES, "1d", false, new PrintWriter(new StringWriter()), new PrintWriter(err));
    }
    assertEquals(List.of("nokv: it has versioning"), err.toString().lines().toList());
  }

  @Test
  void aLostTableIsFoundAndAFullBackupFollows() {
    BackupSeries series = machine.closeLater(start(node, "host"));
    for (byte key = 0; key < 2; key++) {
      node.store().put(new byte[] {key}, new byte[0]);
      series.addBackup();
    }
    machine.disk.list("/bucket/series/000001").stream().filter(name -> name.endsWith(".sst"))
        .forEach(name -> machine.disk.delete("/bucket/series/000001/" + name));
    series.addBackup();
    assertTrue(notices.getFirst().contains("is missing"), notices::toString);
    assertEquals(List.of(0, 1), restoredKeys());
  }
}
