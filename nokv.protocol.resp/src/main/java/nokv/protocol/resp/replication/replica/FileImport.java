package nokv.protocol.resp.replication.replica;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import nokv.api.CorruptException;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.rdb.RdbFileReader;
import nokv.protocol.resp.commands.rdb.RdbReader;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.server.ReplicationContext;
import nokv.protocol.resp.wire.InlineCommandParser;
import nokv.protocol.resp.wire.ProtocolException;

/**
 * Imports the files in which a Redis keeps its data: an RDB file, an append-only file with or without an RDB file at
 * its start, or the directory of a multi-part append-only file with its manifest.
 */
public final class FileImport {
  private static final int BUFFER_BYTES = 64 << 10;
  private static final int MAGIC_BYTES = 6;
  /** The fields that describe an RDB file are within its first bytes. */
  private static final int DESCRIPTION_BYTES = 1 << 10;
  /** The fields of an RDB file at the start of an append-only file, until and since Redis 7, with the number 1. */
  private static final List<String> COMMANDS_FOLLOW = List.of("aof-preamble\u00c0\u0001", "aof-base\u00c0\u0001");

  /** A file of a multi-part append-only file. */
  private record Part(Path file, long sequence, boolean base) {}

  /** Opens a file for reading. */
  interface Opener {
    InputStream open(Path file) throws IOException;
  }

  private final ReplicationContext context;
  private final KeySelection selection;
  private final LongConsumer progress;
  private final ImportReport report = new ImportReport();
  private final ChangeApplier applier;
  private final CommandReplayer replayer;
  private Consumer<Keyspace> lastChange = keys -> {};
  /** Bytes of the files read so far. */
  private long readBytes;

  /**
   * Prepares an import.
   *
   * @param verifies true to read the files without writing anything
   * @param progress receives the number of bytes read
   */
  public FileImport(ReplicationContext context, KeySelection selection, boolean verifies, LongConsumer progress) {
    this.context = context;
    this.selection = selection;
    this.progress = progress;
    this.applier = new ChangeApplier(context, verifies, keys -> lastChange.accept(keys));
    this.replayer = new CommandReplayer(context, applier, selection, report);
  }

  /** Counts the bytes that are read. */
  private final class CountingStream extends FilterInputStream {
    CountingStream(InputStream in) {
      super(in);
    }

    @Override
    public int read(byte[] into, int from, int count) throws IOException {
      int n = super.read(into, from, count);
      readBytes += Math.max(0, n);
      progress.accept(readBytes);
      return n;
    }
  }

  /** Returns what was imported so far. */
  public ImportReport report() {
    return report;
  }

  /** Returns the files that belong to a path, in the order of their content. */
  public static List<Path> files(Path path) {
    try {
      Path manifest = path;
      if (Files.isDirectory(path)) {
        try (Stream<Path> found = Files.list(path)) {
          List<Path> manifests = found.filter(file -> file.toString().endsWith(".manifest")).toList();
          if (manifests.size() != 1) {
            throw new InvalidArgumentException(path + " has " + manifests.size()
                + " files *.manifest, expected one as in an append-only directory of Redis; name a file instead");
          }
          manifest = manifests.getFirst();
        }
      }
      if (!manifest.toString().endsWith(".manifest")) {
        if (!Files.isReadable(path)) {
          throw new InvalidArgumentException(path.toAbsolutePath() + (Files.notExists(path)
              ? " does not exist"
              : " cannot be read by the user " + System.getProperty("user.name") + "; check its permissions"));
        }
        return List.of(path);
      }
      return parts(manifest);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Reads a manifest. Each line is a list of names and values: {@code file a.aof.1.base.rdb seq 1 type b}. Names of
   * files with spaces or characters beyond ASCII are quoted as in commands.
   */
  private static List<Path> parts(Path manifest) throws IOException {
    var parts = new ArrayList<Part>();
    for (String line : Files.readAllLines(manifest, StandardCharsets.UTF_8)) {
      if (line.isBlank() || line.startsWith("#")) continue;
      byte[] bytes = line.getBytes(StandardCharsets.UTF_8);
      List<byte[]> split = InlineCommandParser.split(bytes, bytes.length);
      List<String> words = split == null
          ? List.of()
          : split.stream().map(word -> new String(word, StandardCharsets.UTF_8)).toList();
      int file = words.indexOf("file");
      int sequence = words.indexOf("seq");
      int type = words.indexOf("type");
      int last = words.size() - 1;
      if (file < 0 || sequence < 0 || type < 0 || file == last || sequence == last || type == last
          || !words.get(sequence + 1).matches("\\d{1,18}")) {
        throw new CorruptException(manifest + " has the invalid line \"" + line + "\"");
      }
      if (words.get(type + 1).equals("h")) continue; // history, which Redis is about to delete
      parts.add(new Part(manifest.resolveSibling(words.get(file + 1)), Long.parseLong(words.get(sequence + 1)),
          words.get(type + 1).equals("b")));
    }
    parts.sort(Comparator.comparing((Part part) -> !part.base).thenComparingLong(Part::sequence));
    for (Part part : parts) {
      if (!Files.isReadable(part.file))
        throw new CorruptException(manifest + " names " + part.file + ", which is missing");
    }
    return parts.stream().map(Part::file).toList();
  }

  /** Returns true if the files contain commands, not only the keys of an RDB file. */
  static boolean hasCommands(List<Path> files, Opener opener) {
    if (files.size() != 1) return true;
    try (InputStream in = opener.open(files.getFirst())) {
      byte[] start = in.readNBytes(DESCRIPTION_BYTES);
      if (!RdbFileReader.isRdb(start)) return true;
      String text = new String(start, StandardCharsets.ISO_8859_1);
      return COMMANDS_FOLLOW.stream().anyMatch(text::contains);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Makes expired keys visible to the commands, see {@link PrimaryFollower#runWithExpiredKeys}.
   *
   * @param last the last change of every commit
   */
  void showExpired(Consumer<Keyspace> last) {
    lastChange = last;
    applier.showExpired();
  }

  /**
   * Imports files.
   *
   * @throws CorruptException if one is damaged; what was read before stays imported
   */
  public void run(List<Path> files) {
    run(files, Files::newInputStream);
  }

  void run(List<Path> files, Opener opener) {
    PartialImportRecord.deleteKey(context);
    for (int i = 0; i < files.size(); i++) {
      try (InputStream in = opener.open(files.get(i))) {
        read(in, files.get(i).toString(), i == files.size() - 1);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    if (replayer.hasUsedSourceSettings()) report.leaveOut("set of module parameters, whose defaults were assumed");
  }

  private void read(InputStream file, String name, boolean last) throws IOException {
    var in = new PushbackInputStream(new CountingStream(file), MAGIC_BYTES);
    byte[] start = in.readNBytes(MAGIC_BYTES);
    in.unread(start);
    InputStream commands = in;
    long offset = 0;
    if (RdbFileReader.isRdb(start)) {
      RdbReader reader = RdbReader.of(in);
      readSnapshot(reader, name);
      offset = reader.position();
      commands = reader.rest();
    } else if (start.length > 0 && start[0] != '*' && start[0] != '#') {
      throw new CorruptException(name + " is neither an RDB file nor an append-only file");
    }
    readCommands(new BufferedInputStream(commands, BUFFER_BYTES), name, offset, last);
  }

  private void readSnapshot(RdbReader reader, String name) {
    var loader = new KeyLoader(applier, replayer, selection, report);
    try {
      RdbFileReader.read(reader, name, loader);
    } catch (CorruptException e) {
      loader.deletePartialKey();
      applier.commit();
      throw e;
    }
    applier.commit();
  }

  /** @param last true if the file may end within a command, as after a crash of the Redis */
  private void readCommands(InputStream in, String name, long offset, boolean last) throws IOException {
    var parser = new CommandParser();
    var buffer = new byte[BUFFER_BYTES];
    long read = offset;
    boolean any = false;
    boolean partial = false;
    for (int n; (n = in.read(buffer)) > 0; read += n) {
      if (!any) requireEmpty(name, offset);
      any = true;
      ByteBuf bytes = Unpooled.wrappedBuffer(buffer, 0, n);
      try {
        for (byte[][] args; (args = parser.next(bytes)) != null;) {
          if (args[0].length > 0 && args[0][0] == '#') continue; // an annotation
          replayer.setExpiredKeys(KeyDbCommands.expiredBefore(args));
          for (byte[][] command : KeyDbCommands.unwrap(args)) replayer.replay(command);
          if (applier.isFull()) applier.commit();
        }
      } catch (ProtocolException e) {
        applier.commit();
        throw new CorruptException(name + " is damaged near offset " + (read + bytes.readerIndex()) + ": "
            + e.getMessage(), e);
      }
      partial = parser.isWithinCommand();
    }
    applier.commit();
    if (!partial && !replayer.isInTransaction()) return;
    replayer.discardTransaction();
    if (!last) throw new CorruptException(name + " ends within a command at offset " + read);
    report.leaveOut("incomplete commands at the end of " + name);
  }

  /** Commands could change existing keys in unexpected ways, so they need an empty store or consent. */
  private void requireEmpty(String name, long offset) {
    if (selection.existing() == KeySelection.Existing.REPLACE || offset > 0 || report.keys() > 0
        || report.commands() > 0) {
      return;
    }
    Keyspace keys = context.keyspaces().get();
    try (var iterator = keys.keyIterator(KeyRange.ALL)) {
      if (!iterator.next()) return;
    }
    throw new InvalidArgumentException(name + " has commands that could change existing keys, but the store is not "
        + "empty; repeat with --replace to execute them anyway");
  }
}
