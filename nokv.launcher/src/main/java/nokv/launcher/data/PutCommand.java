package nokv.launcher.data;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.ToIntFunction;
import nokv.admin.text.KeySpace;
import nokv.admin.text.KeyValueText;
import nokv.api.ColumnFamily;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.WriteBatch;
import nokv.spi.txn.Limits;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "put", description = "Writes a key. Creates the store if its directory does not exist.")
final class PutCommand extends AbstractDataCommand {
  @Parameters(index = "0", paramLabel = "KEY", description = "The key: text, hex:… or base64:….")
  private String key = "";
  @Parameters(index = "1", paramLabel = "VALUE",
      description = "The value: text, hex:…, base64:…, @FILE for the content of a file, or - for the standard input.")
  private String value = "";
  @Option(names = "--ttl", paramLabel = "DURATION", defaultValue = "",
      description = "Time until the entry expires, such as 10s or 24h. Default: never.")
  private String ttl = "";

  private record Put(KeySpace space, byte[] key, byte[] value) {}

  PutCommand(SessionSource source) {
    super(source, SessionSource.Use.CREATE);
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    var chosen = parse(space -> {
      space.requireWritable();
      var put = new Put(space, space.parseKey(key), content(space, value));
      space.checkEntry(put.key, put.value);
      return put;
    });
    Duration lifetime = ttl.isEmpty() ? null : KeyValueText.parseTtl(ttl);
    return session -> {
      Put put = chosen.apply(session.store);
      long expiry = lifetime == null ? 0 : Limits.expiry(session.store.now(), lifetime);
      ColumnFamily family = put.space.family();
      printVersion(session, put.space.hasRecords()
          ? session.update(now -> now.put(family, put.key, put.space.completeValue(now, put.key, put.value), expiry))
          : session.write(new WriteBatch().put(family, put.key, put.value, expiry)));
      return 0;
    };
  }

  private static byte[] content(KeySpace space, String value) {
    boolean standardInput = value.equals("-");
    if (!standardInput && !value.startsWith("@")) return space.parseValue(value);
    try (InputStream in = standardInput ? System.in : Files.newInputStream(Path.of(value.substring(1)))) {
      byte[] content = in.readNBytes(KvStore.MAX_VALUE_BYTES + 1);
      Limits.checkPut(new byte[0], content, 0);
      return content;
    } catch (IOException e) {
      throw new InvalidArgumentException("cannot read the value from " + (standardInput
          ? "the standard input"
          : value.substring(1) + "; write a value that begins with @ as hex:… or base64:…") + ": " + e.getMessage(), e);
    }
  }
}
