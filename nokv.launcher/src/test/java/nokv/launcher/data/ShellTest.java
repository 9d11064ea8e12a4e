package nokv.launcher.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminStore;
import nokv.api.KvStore;
import nokv.launcher.RunningNode;
import nokv.launcher.cli.StoreSource;
import nokv.spi.NodeConfig;
import nokv.testkit.AwkwardText;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A shell gives the same answers on an open store and on a running node. */
@Tag("extended")
final class ShellTest {
  private static final StoreSource SOURCE = new StoreSource(StoreSource.Kind.DIRECTORY, "/data");

  @TempDir
  Path directory;
  private RunningNode node;
  private List<KvStore> stores;

  @BeforeEach
  void open() {
    node = new RunningNode(directory.resolve("data"));
    var config = NodeConfig.embedded("none").with("metrics", "listen_addr", node.address());
    stores = List.of(node.store(), new AdminStore(new AdminClient(config)));
  }

  @AfterEach
  void close() {
    node.close();
  }

  private static String run(KvStore store, String lines) throws IOException {
    return run(store, lines.getBytes(StandardCharsets.UTF_8));
  }

  private static String run(KvStore store, byte[] file) throws IOException {
    var out = new StringWriter();
    try (var session = new DataSession(store, SOURCE)) {
      session.nameSource(new PrintWriter(Writer.nullWriter()));
      int code = new Shell(session, new PrintWriter(out), new PrintWriter(out))
          .run(new ByteArrayInputStream(file));
      return out.toString().replaceAll("\\d{10,}", "N") + code;
    }
  }

  @Test
  void aTransactionReadsItsOwnWritesAndOthersDoNotUntilItCommits() throws IOException {
    for (KvStore store : stores) {
      assertEquals("""
          version N
          a  1
          b  "two words"
          1
          version N
          a  1
          b  3
          0""", run(store, """
          # a comment
          put a 1

          begin
          put b '"two words"'
          scan
          rollback
          count
          begin
          put b 3
          commit
          scan
          begin
          delete a b
          exit
          get a
          """));
      assertEquals("version N\n0", run(store, "delete a b"));
    }
  }

  @Test
  void aConflictIsReportedAndNothingIsWritten() {
    for (KvStore store : stores) {
      node.store().put("a".getBytes(), "1".getBytes());
      node.store().delete("gone".getBytes());
      for (String key : List.of("a", "gone")) {
        var err = new StringWriter();
        try (var session = new DataSession(store, SOURCE)) {
          var shell = new Shell(session, new PrintWriter(new StringWriter()), new PrintWriter(err));
          assertEquals(0, shell.execute(List.of("begin")));
          assertEquals(0, shell.execute(List.of("put", "other", "x")));
          assertEquals(0, shell.execute(List.of("put", key, "mine")));
          node.store().put(key.getBytes(), "theirs".getBytes());
          assertEquals(1, shell.execute(List.of("commit")));
          assertTrue(err.toString().contains("changed") || err.toString().contains("conflict"), err.toString());
          assertEquals(2, shell.execute(List.of("commit")), "the transaction is over");
        }
        assertEquals("theirs", new String(node.store().get(key.getBytes())));
        assertEquals(null, node.store().get("other".getBytes()));
      }
    }
  }

  /** Other writes between the reads make the node drop old versions, unless something keeps them. */
  @Test
  void anOpenTransactionStaysReadableWhileOthersWrite() {
    for (KvStore store : stores) {
      node.store().put("a".getBytes(), "old".getBytes());
      try (var transaction = store.begin()) {
        node.store().put("a".getBytes(), "new".getBytes());
        // after some megabytes, versions without a reader are given up
        node.store().put("b".getBytes(), new byte[3 << 20]);
        assertEquals("old", new String(transaction.get("a".getBytes())));
      }
    }
  }

  @Test
  void aFileIsReadWithAByteOrderMarkAndCrlfAndUtf16IsRefusedWithTheCause() throws IOException {
    for (String mark : List.of("", "\uFEFF")) {
      String lines = mark + "put a 'é 𐀀 \uFFFDÅ'\r\nget a\r\n";
      node.store().delete("a".getBytes());
      assertEquals("version N\né 𐀀 \uFFFDÅ\n0", run(node.store(), lines));
      for (Charset charset : List.of(StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
        String answer = run(node.store(), (mark + "get a\r\n").getBytes(charset));
        assertTrue(answer.startsWith("nokv: the text is not UTF-8; ") && answer.endsWith("line 1\n2"), answer);
      }
    }
  }

  @Test
  void bytesOfAnOldCodePageAreRefusedAndNotReplaced() throws IOException {
    byte[] file = "# cafe\nput a 1\nput b café\nput c 1\n".getBytes(StandardCharsets.ISO_8859_1);
    String answer = run(node.store(), file);
    assertTrue(answer.startsWith("version N\nnokv: the text is not UTF-8; "), answer);
    assertTrue(answer.endsWith("\nnokv: stopped at line 3\n2"), answer);
    assertEquals("1", new String(node.store().get("a".getBytes())));
    assertEquals(null, node.store().get("b".getBytes()));
    assertEquals(null, node.store().get("c".getBytes()));
  }

  @Test
  void aProgramStopsAtTheFirstLineThatFails() throws IOException {
    assertEquals("""
        nokv: "pu" is not a command; did you mean "put"?
        nokv: stopped at line 3; its transaction was rolled back
        2""", run(node.store(), "begin\nput a 1\npu b 2\ncommit\n"));
    assertEquals("nokv: the open transaction was rolled back; end it with commit\n1",
        run(node.store(), "begin\nput a 1"));
    assertEquals("nokv: line 1 has a quote that does not end; it and the lines after it were not run\n2",
        run(node.store(), "put a 'x\ny"));
    assertEquals("nokv: there is no transaction; start one with begin\nnokv: stopped at line 1\n2",
        run(node.store(), "commit"));
    assertEquals("0\n0", run(node.store(), "count"));
  }

  @Test
  void anEarlierVersionCanBeReadButNotChanged() throws IOException {
    for (KvStore store : stores) {
      node.store().put("a".getBytes(), "old".getBytes());
      try (var snapshot = store.snapshot()) {
        node.store().put("a".getBytes(), "new".getBytes());
        assertEquals("old\nnew\n0", run(store, "at " + snapshot.timestamp() + "\nget a\nat now\nget a"));
        assertTrue(run(store, "at " + snapshot.timestamp() + "\nput a 1").startsWith("nokv: the past cannot be"));
      }
    }
  }

  @Test
  void noCommentSwallowsALine() throws IOException {
    var texts = new AwkwardText(4);
    var lines = new StringBuilder("# the shop's keys\n  # from C:\\exports\\\n");
    for (int i = 0; i < 50; i++) lines.append("put k" + i + " 1\n#" + texts.next() + "\n");
    assertEquals("50\n0", run(node.store(), lines + "count\n").replaceFirst("(?s).*(50\n)", "$1"));
  }

  @Test
  void anyTextIsStoredOrRefusedWithAMessage() throws IOException {
    var texts = new AwkwardText(5);
    for (int i = 0; i < 60; i++) {
      String text = texts.next();
      String answer = run(node.store(), List.of("", "put k ", "get ", "scan --prefix ").get(i % 4) + text + "\n");
      assertEquals(false, answer.contains("defect"), answer);
      String value = "v" + text + "v";
      run(node.store(), "put k \"" + value.replace("\\", "\\\\").replace("\"", "\\\"") + "\"\n");
      assertEquals(value, new String(node.store().get(new byte[] {'k'}), StandardCharsets.UTF_8));
    }
  }

  @Test
  void anEmptyWordIsNoCommandToSkip() throws IOException {
    assertEquals(true, run(node.store(), "\"\" k v\n").endsWith("2"));
  }
}
