package nokv.protocol.resp.commands.type.stream;

import java.util.Objects;
import nokv.api.Entry;
import nokv.protocol.resp.commands.rdb.PackedListCodec;
import nokv.protocol.resp.commands.rdb.RdbDialect;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.rdb.ValueCode;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.type.ChangedKey;
import nokv.protocol.resp.commands.type.DatasetDigest;
import nokv.protocol.resp.commands.type.RedisType;
import nokv.protocol.resp.commands.type.StoredValue;
import nokv.protocol.resp.settings.ServerSettings;

/** The type of streams. */
public final class StreamType extends RedisType {
  public StreamType() {
    super(Type.STREAM, 0, StreamCommands::bind, new RdbForm(ValueCode.STREAM_2, RdbWriter.VERSION));
  }

  @Override
  protected RedisCollection read(Keyspace keys, byte[] key, Entry entry) {
    return new RedisStream(keys, key, entry);
  }

  @Override
  public int rdbVersion(StoredValue value, RdbDialect dialect) {
    var found = new boolean[1];
    if (dialect == RdbDialect.REDIS) {
      new RedisStream(value.keys(), value.key(), value.entry()).forEach(each -> {
        found[0] |= each.fields().stream().anyMatch(PackedListCodec::hasTwoForms);
        return !found[0];
      });
    }
    return found[0] ? RdbWriter.SHORT_BACK_LENGTHS_VERSION : super.rdbVersion(value, dialect);
  }

  @Override
  public void dump(StoredValue value, RdbWriter out) {
    StreamDump.write(out, Objects.requireNonNull(RedisStream.find(value.keys(), value.key())));
  }

  @Override
  public void digest(StoredValue value, DatasetDigest digest) {
    digest.mix(6);
    new RedisStream(value.keys(), value.key(), value.entry()).forEach(each -> {
      digest.mix(each.id().toString().replace('-', '.'));
      each.fields().forEach(digest::mix);
      return true;
    });
  }

  @Override
  public String encoding(StoredValue value, ServerSettings settings) {
    return "stream";
  }

  @Override
  public void replicate(ChangedKey change) {
    new StreamEncoder(change).encode();
  }

  @Override
  public void releaseUnused(Keyspace keys) {
    GroupHistory.releaseUnused(keys.view.store, keys);
  }
}
