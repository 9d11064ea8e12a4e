package nokv.protocol.resp.commands.rdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.ConnectException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.protocol.resp.commands.storage.collection.ValuePart;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.testkit.Await;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RdbFileReaderTest {
  /** Writes down what a file contains. */
  private static final class Recorder implements RdbFileReader.Contents {
    final StringBuilder text = new StringBuilder();
    int items;
    int largestPart;

    private static String text(byte[] bytes) {
      return new String(bytes, StandardCharsets.UTF_8);
    }

    @Override
    public void beginKey(int database, byte[] key, @Nullable Type type, long expiryMillis) {
      text.append(database).append(' ').append(text(key)).append(expiryMillis == 0 ? "" : "@" + expiryMillis)
          .append(' ').append(type == null ? "unknown" : type.name().toLowerCase(Locale.ROOT));
    }

    @Override
    public void stringPart(long offset, byte[] bytes) {
      string(bytes);
    }

    @Override
    public void string(byte[] value) {
      text.append(' ').append(text(value));
    }

    @Override
    public void add(List<byte[]> part) {
      items += part.size();
      largestPart = Math.max(largestPart, part.size());
      for (byte[] item : part) text.append(' ').append(text(item));
    }

    @Override
    public void expireField(byte[] field, long millis) {
      text.append(' ').append(text(field)).append('@').append(millis);
    }

    @Override
    public void entry(StreamId id, List<byte[]> fields) {
      text.append(' ').append(id);
      add(fields);
    }

    @Override
    public void end(StreamId last, StreamId maxDeleted, long added) {
      text.append(" last ").append(last).append(" deleted ").append(maxDeleted).append(" added ").append(added);
    }

    @Override
    public void group(byte[] name, StreamId last, long read) {
      text.append(" group ").append(text(name)).append(' ').append(last).append(' ').append(read);
    }

    @Override
    public void consumer(byte[] name, long seenMillis) {
      text.append(" consumer ").append(text(name)).append(' ').append(seenMillis);
    }

    @Override
    public void pending(StreamId id, long deliveredMillis, long deliveries) {
      text.append(" pending ").append(id).append(' ').append(deliveredMillis).append(' ').append(deliveries);
    }

    @Override
    public void part(ValuePart part) {
      throw new AssertionError("no module is loaded");
    }

    @Override
    public Modules modules() {
      return Modules.NONE;
    }

    @Override
    public void endKey() {
      text.append('\n');
    }

    @Override
    public void library(byte[] code) {
      text.append("library ").append(text(code)).append('\n');
    }

    @Override
    public void leaveOut(String what) {
      text.append(" left out: ").append(what);
    }
  }

  /** Returns a file: its start, records given as hex digits and texts in quotes, the end and a checksum. */
  private static byte[] file(String magic, String records) {
    var out = new ByteArrayOutputStream();
    out.writeBytes(magic.getBytes(StandardCharsets.ISO_8859_1));
    for (String part : records.trim().split(" +")) {
      out.writeBytes(part.startsWith("'")
          ? part.substring(1, part.length() - 1).getBytes(StandardCharsets.UTF_8)
          : HexFormat.of().parseHex(part));
    }
    out.write(0xff);
    long checksum = Crc64.of(out.toByteArray(), out.size());
    out.writeBytes(ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(checksum).array());
    return out.toByteArray();
  }

  private static String read(byte[] file) {
    var recorder = new Recorder();
    RdbFileReader.read(RdbReader.of(new ByteArrayInputStream(file)), "test.rdb", recorder);
    return recorder.text.toString();
  }

  /** Every encoding that a Redis or Valkey has written since version 1. The key is always {@code k}. */
  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      REDIS0001 | 00 01 'k' 02 'ab'                                              | string ab
      REDIS0002 | 00 01 'k' c0 fe                                                | string -2
      REDIS0006 | 00 01 'k' c3 04 06 00 'a' 60 00                                | string aaaaaa
      REDIS0001 | 01 01 'k' 02 01 'a' 01 'b'                                     | list a b
      REDIS0001 | 02 01 'k' 02 01 'a' 01 'b'                                     | set a b
      REDIS0001 | 03 01 'k' 02 01 'a' 03 '1.5' 01 'b' fe                         | zset a 1.5 b inf
      REDIS0001 | 04 01 'k' 01 01 'f' 01 'v'                                     | hash f v
      REDIS0008 | 05 01 'k' 01 01 'a' 000000000000f83f                           | zset a 1.5
      REDIS0002 | 09 01 'k' 07 01 01 'f' 01 00 'v' ff                            | hash f v
      REDIS0003 | 0a 01 'k' 0f 0f000000 0a000000 0100 00 02 'ab' ff              | list ab
      REDIS0003 | 0b 01 'k' 0c 02000000 02000000 feff 0100                       | set -2 1
      REDIS0004 | 0d 01 'k' 10 10000000 0d000000 0200 00 01 'f' 03 f3 ff         | hash f 2
      REDIS0007 | 0e 01 'k' 01 0f 0f000000 0a000000 0100 00 02 'ab' ff           | list ab
      REDIS0010 | 10 01 'k' 0d 0d000000 0200 81 'f' 02 81 'v' 02 ff              | hash f v
      REDIS0010 | 11 01 'k' 0c 0c000000 0200 81 'a' 02 03 01 ff                  | zset a 3
      REDIS0010 | 12 01 'k' 02 01 01 'x' 02 0a 0a000000 0100 81 'a' 02 ff        | list x a
      REDIS0011 | 14 01 'k' 0a 0a000000 0100 81 'a' 02 ff                        | set a
      REDIS0012 | 16 01 'k' 02 05 01 'f' 01 'v' 00 01 'g' 01 'w'                 | hash f v f@5 g w
      REDIS0012 | 17 01 'k' 0f 0f000000 0300 81 'f' 02 81 'v' 02 05 01 ff        | hash f v f@5
      REDIS0012 | 18 01 'k' 0a00000000000000 01 03 01 'f' 01 'v'                 | hash f v f@12
      REDIS0012 | 19 01 'k' 0500000000000000 0f 0f000000 0300 81 'f' 02 81 'v' 02 05 01 ff | hash f v f@5
      VALKEY080 | 16 01 'k' 02 01 'f' 01 'v' 0500000000000000 01 'g' 01 'w' ffffffffffffffff | hash f v f@5 g w
      REDIS0015 | 1d 01 'k' 00 0a 0a000000 0100 81 'f' 02 ff 0c 0c000000 0200 07 01 81 'v' 02 ff | hash f v
      REDIS0015 | f2 07 01 01 'f' 1e 01 'k' 0c 0c000000 0200 07 01 81 'v' 02 ff  | hash f v
      REDIS0015 | 1f 01 'k' 01 02 01 'f' 01 'g' 01 'v' 01 'w'                    | hash f v g w
      REDIS0015 | f2 07 02 01 'f' 01 'g' 20 01 'k' 07 01 'v' 01 'w'              | hash f v g w
      REDIS0017 | 22 01 'k' 0500000000000000 11 11000000 0400 81 'a' 02 05 01 81 'b' 02 00 01 ff | set a a@5 b
      REDIS0017 | 23 01 'k' 0a00000000000000 02 03 01 'a' 00 01 'b'              | set a a@12 b
      REDIS0017 | f1 00 01 'k' 01 'x'                                            | string x
      REDIS0014 | 1c 01 'k' 02 01 04 00 02 0100000000000000 01 03 01 'x'         | unknown left out: arrays
      REDIS0017 | 24 01 'k' 05                                                   | unknown left out: rate limits
      VALKEY081 | 17 01 'k' 01 01 'p' 02 01 'f' 01 'v' 01 'g' 01 'w'             | unknown left out: path hashes
      REDIS0008 | 07 01 'k' 81 35e26fbf65a02401 05 02 'xy' 02 07 00              | unknown left out: values of module
      """)
  void everyEncodingIsRead(String magic, String record, String expected) {
    String contents = read(file(magic, record));
    assertTrue(contents.startsWith("0 k " + expected), contents);
  }

  /** One entry, a group that has read it, and a consumer for which it is pending: as types 15, 19, 21 and 26. */
  @Test
  void streamsOfAllVersionsAreRead() {
    String entry = "01 10 00000000000000050000000000000001 1d 1d000000 0a00 01 01 00 01 01 01 81 "
        + "'f' 02 00 01 02 01 00 01"
        + " 00 01 81 'v' 02 04 01 ff";
    String pending = "01 00000000000000050000000000000001 0900000000000000 01";
    String owner = "01 01 'c' 0800000000000000 %s 01 00000000000000050000000000000001";
    String contents = "0 k stream 5-1 f v last 5-1 deleted 0-0 added 1 group g 5-1 %d consumer c 8 pending 5-1 9 1\n";
    String first = entry + " 01 05 01 01 01 'g' 05 01 " + pending + " " + owner.formatted("");
    assertEquals(contents.formatted(StreamDecoder.MISSING_COUNT), read(file("REDIS0009", "0f 01 'k' " + first)));
    String counted = entry + " 01 05 01 05 01 00 00 01 01 01 'g' 05 01 01 " + pending + " ";
    assertEquals(contents.formatted(1), read(file("REDIS0010", "13 01 'k' " + counted + owner.formatted(""))));
    String active = owner.formatted("0700000000000000");
    assertEquals(contents.formatted(1), read(file("REDIS0011", "15 01 'k' " + counted + active)));
    String producers = " 40 64 40 64 01 01 'p' 01 01 'i' 05 01 01 00";
    assertEquals(contents.formatted(1), read(file("REDIS0013", "1a 01 'k' " + counted + active + producers)));
    assertEquals(contents.formatted(1), read(file("REDIS0014", "1b 01 'k' " + counted + active + " 00" + producers)));
    String released = counted + "00 01 00000000000000050000000000000001";
    assertEquals(contents.formatted(1).replace("consumer c 8", "consumer  0"),
        read(file("REDIS0014", "1b 01 'k' " + released + producers)));
  }

  /** The numbers: live and deleted entries, terminator of the names, flags, items of the entry, and last ID. */
  @ParameterizedTest
  @CsvSource({"02,00,00,02,04,05", "01,01,00,02,04,05", "01,00,01,02,04,05", "01,00,00,06,04,05", "01,00,00,02,05,05",
      "01,00,00,02,04,04"})
  void aStreamWithAWrongNumberIsDamaged(String live, String deleted, String end, String flags, String items,
      String last) {
    String stream = """
        0f 01 'k' 01 10 00000000000000050000000000000001 1d 1d000000 0a00 %s 01 %s 01 01 01 81 'f' 02 %s 01 \
        %s 01 00 01 00 01 81 'v' 02 %s 01 ff 01 %s 01 00""";
    assertTrue(read(file("REDIS0009", stream.formatted("01", "00", "00", "02", "04", "05"))).contains("5-1 f v"));
    assertThrows(CorruptException.class,
        () -> read(file("REDIS0009", stream.formatted(live, deleted, end, flags, items, last))));
  }

  /** Three letters, each in a container of another kind: a list, runs, and the bitmap of more than 4096 positions. */
  @Test
  void sparseBitmapsBecomeStrings() {
    String list = "3a300000 01000000 0000 0200 10000000 0100 0200 0700";
    assertEquals("0 k string a\n", read(file("REDIS0017", "21 01 'k' 01 22 0100000000000000 00000000 " + list)));
    // 1 to 2 and 6 to 6
    String runs = "3b300000 01 0000 0200 0200 0100 0100 0600 0000";
    assertEquals("0 k string b\n", read(file("REDIS0017", "21 01 'k' 01 1f 0100000000000000 00000000 " + runs)));
    String bitmap = "3a300000 01000000 0000 ff7f 10000000 " + "c6".repeat(8192);
    assertEquals("0 k string " + "c".repeat(8192) + "\n",
        read(file("REDIS0017", "21 01 'k' 6000 601c 0100000000000000 00000000 " + bitmap)));
    for (String damaged : List.of("00 22 0100000000000000 00000000 " + list, "01 08 0200000000000000",
        "01 22 0100000000000000 00000000 " + list.replace("10000000", "11000000"),
        "01 1f 0100000000000000 00000000 " + runs.replace("0000 0200 0200", "0000 0300 0200"),
        "01 0c 0100000000000000 00000000", "01 10 0100000000000000 00000000 00000000")) {
      assertThrows(CorruptException.class, () -> read(file("REDIS0017", "21 01 'k' " + damaged)), damaged);
    }
  }

  /** Fails when a new Redis or Valkey writes a newer format. Method: an installed server saves a key of each type. */
  @ParameterizedTest
  @CsvSource({"redis-server, NOKV_REDIS_SERVER", "valkey-server, NOKV_VALKEY_SERVER"})
  void filesOfTheInstalledServersAreRead(String name, String variable, @TempDir Path directory) throws Exception {
    String program = System.getenv().getOrDefault(variable, name);
    assumeTrue(System.getenv(variable) != null
        || Stream.of(System.getenv("PATH").split(":")).anyMatch(each -> Files.isExecutable(Path.of(each, name))),
        "needs " + name + " on the PATH or in " + variable);
    Path socket = directory.resolve("s");
    Process server = new ProcessBuilder(program, "--port", "0", "--unixsocket", socket.toString(), "--dir",
        directory.toString()).redirectErrorStream(true).redirectOutput(Redirect.DISCARD).start();
    try {
      Await.until("the server has the commands", () -> send(socket, """
          SET string ab PXAT 4102444800000
          RPUSH list a 7
          SADD set 1 2
          ZADD zset 1.5 a
          HSET hash f v
          XADD stream 5-1 f v
          SHUTDOWN SAVE
          """));
      assertTrue(server.waitFor(30, TimeUnit.SECONDS));
    } finally {
      server.destroyForcibly();
    }
    assertEquals(List.of("0 hash hash f v", "0 list list a 7", "0 set set 1 2",
        "0 stream stream 5-1 f v last 5-1 deleted 0-0 added 1", "0 string@4102444800000 string ab",
        "0 zset zset a 1.5"), read(Files.readAllBytes(directory.resolve("dump.rdb"))).lines().sorted().toList());
  }

  /** Sends commands and waits for the end of the connection. Returns false if the server does not listen yet. */
  private static boolean send(Path socket, String commands) throws IOException {
    if (!Files.exists(socket)) return false;
    try (var channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      channel.write(StandardCharsets.UTF_8.encode(commands));
      Channels.newInputStream(channel).readAllBytes();
      return true;
    } catch (ConnectException e) {
      return false;
    }
  }

  @Test
  void everythingBesidesValuesIsUnderstoodOrSkipped() {
    String records = "fa 09 'redis-ver' 03 '8.0' fe 02 fb 02 01 f4 01 02 03 f5 03 'lib' f7 81 "
        + "35e26fbf65a02401 02 01 02 05 00"
        + " fd 01000000 00 01 'a' 01 '1' fc 0700000000000000 f8 05 f9 07 00 01 'b' 01 '2' f3 01 "
        + "'abcd' 02 05 00 00 01 'c' 01 '3'";
    assertEquals("""
        library lib
         left out: data of module NeJtlsBYCq2 a@1000 string 1
        2 b@7 string 2
         left out: metadata of modules2 c string 3
        """.replaceFirst("module \\w+?2 a", "module MODULE2 a"),
        read(file("REDIS0013", records)).replaceFirst("module \\S{9}2 a", "module MODULE2 a"));
  }

  @Test
  void expiringElementsAndScriptsOfKeyDbAreUnderstoodOrSkipped() {
    String expiry = " fa 13 'keydb-subexpire-key' 01 'f' fa 14 'keydb-subexpire-when' c0 05";
    String version = " fa 0b 'mvcc-tstamp' 03 '123'";
    String job = " 40 01 'j' 03 'lua' 0100000000000000 0200000000000000 01 01 'k' 02 01 'a' 01 'b'";
    assertEquals("""
        0 h hash f v f@5
        0 j unknown left out: scripts that KeyDB runs by itself
        0 s@7 string x
        """, read(file("REDIS0009", version + " 04 01 'h' 01 01 'f' 01 'v'" + expiry + job + " fc 0700000000000000"
        + version + " 00 01 's' 01 'x'")));
  }

  /** Goal: a file that was cut anywhere is refused, and what is complete before the cut is there. */
  @Test
  void aTruncatedFileIsDamagedAtItsEnd() {
    byte[] whole = file("REDIS0010", "00 01 'a' 02 'xx' 01 01 'l' 02 01 'a' 01 'b'");
    for (int length = 0; length < whole.length; length++) {
      byte[] cut = Arrays.copyOf(whole, length);
      var recorder = new Recorder();
      var failure = assertThrows(CorruptException.class,
          () -> RdbFileReader.read(RdbReader.of(new ByteArrayInputStream(cut)), "cut.rdb", recorder),
          "length " + length);
      assertTrue(String.valueOf(failure.getMessage()).startsWith("cut.rdb is damaged at offset "),
          failure.getMessage());
      if (length >= 15) assertTrue(recorder.text.toString().startsWith("0 a string xx\n"), "length " + length);
    }
  }

  @Test
  void aDamagedFileIsReportedWithItsKey() {
    var failure = assertThrows(CorruptException.class, () -> read(file("REDIS0010", "fe 03 01 02 'my' 02 01 'a' c9")));
    assertEquals("test.rdb is damaged at offset 19, in key \"my\" of database 3: a string begins with the byte 201",
        failure.getMessage());
  }

  @Test
  void theChecksumIsVerifiedUnlessItIsZero() {
    byte[] file = file("REDIS0010", "00 01 'a' 01 'x'");
    file[13] = 'y';
    assertThrows(CorruptException.class, () -> read(file));
    Arrays.fill(file, file.length - Long.BYTES, file.length, (byte) 0);
    assertEquals("0 a string y\n", read(file));
  }

  @Test
  void aNewerVersionIsRefusedByItsNumber() {
    for (String magic : List.of("REDIS0018", "REDIS0079", "VALKEY082")) {
      var failure = assertThrows(TooNewException.class, () -> read(file(magic, "00 01 'a' 01 'x'")));
      assertTrue(String.valueOf(failure.getMessage()).contains("RDB version"), failure.getMessage());
    }
  }

  /** Goal: elements arrive in parts, however many there are. */
  @Test
  void aLargeCollectionArrivesInParts() {
    var out = new RdbWriter();
    out.writeLength(100_000);
    for (int i = 0; i < 100_000; i++) out.writeString(String.valueOf(i).getBytes(StandardCharsets.ISO_8859_1));
    byte[] elements = out.finish(10);
    String record = "02 01 'k' " + HexFormat.of().formatHex(elements, 0, elements.length - RdbWriter.FOOTER_BYTES);
    var recorder = new Recorder();
    RdbFileReader.read(RdbReader.of(new ByteArrayInputStream(file("REDIS0010", record))), "test.rdb", recorder);
    assertEquals(100_000, recorder.items);
    assertTrue(recorder.largestPart <= 1000, "parts of " + recorder.largestPart);
  }
}
