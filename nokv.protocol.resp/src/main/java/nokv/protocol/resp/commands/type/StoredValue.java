package nokv.protocol.resp.commands.type;

import nokv.api.Entry;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.settings.ServerSettings;

/**
 * The value of a key of any type.
 *
 * @param keys reads from one snapshot
 * @param entry the key's metadata record
 */
public record StoredValue(Keyspace keys, byte[] key, Entry entry) {
  public RedisType type() {
    return RedisType.of(Metadata.type(entry.value()));
  }

  /** Returns the elements of any value but a string that is stored whole. */
  public RedisCollection collection() {
    return RedisCollection.of(keys, key, entry);
  }

  /** Returns the value as DUMP replies it. */
  public byte[] payload() {
    var out = new RdbWriter();
    out.writeType(type().rdbForm(this, out.dialect()).code());
    type().dump(this, out);
    return out.finish(type().rdbVersion(this, out.dialect()));
  }

  /** Returns true if Redis would pack the elements of a kind, by the settings with this prefix. */
  public boolean fitsListpack(ServerSettings settings, String prefix, byte kind) {
    RedisCollection collection = collection();
    long longest = settings.number(prefix + "-max-listpack-value");
    return collection.size <= settings.number(prefix + "-max-listpack-entries")
        && collection.allMatch(kind, each -> each.element().length <= longest && each.valueLength() <= longest);
  }
}
