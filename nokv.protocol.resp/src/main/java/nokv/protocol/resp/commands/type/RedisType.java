package nokv.protocol.resp.commands.type;

import java.util.List;
import java.util.function.Consumer;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.rdb.RdbDialect;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.storage.collection.CollectionType;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.StoredType;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.settings.ServerSettings;

/** What commands on keys of any type, RDB files and replication need from a type. Its package has all the rest. */
public abstract class RedisType extends CollectionType {
  /**
   * An encoding in RDB files.
   *
   * @param code see {@code ValueCode}
   * @param version the lowest RDB version that has it
   */
  public record RdbForm(int code, int version) {}

  /** Adds the handlers of the commands in the {@code commands.txt} of the type's package. */
  public final Consumer<CommandTableBuilder> handlers;
  private final RdbForm form;

  protected RedisType(Type type, int namedKind, Consumer<CommandTableBuilder> handlers, RdbForm form) {
    super(type, namedKind);
    this.handlers = handlers;
    this.form = form;
  }

  public static RedisType of(Type type) {
    return (RedisType) StoredType.of(type);
  }

  /** Returns the plain encoding of a value, which the most versions of Redis read. */
  public RdbForm rdbForm(StoredValue value, RdbDialect dialect) {
    return form;
  }

  /** Returns the lowest RDB version for a value. Its elements may need a higher one than its form, so may read them. */
  public int rdbVersion(StoredValue value, RdbDialect dialect) {
    return rdbForm(value, dialect).version();
  }

  /** Writes a value in that encoding, without its code. Memory must not depend on the number of its elements. */
  public abstract void dump(StoredValue value, RdbWriter out);

  /**
   * Adds elements to the end of a collection, or creates it, in the current transaction.
   *
   * @param items as {@code ElementDecoder} has decoded them; only its types have this method
   */
  public void append(Keyspace keys, byte[] key, List<byte[]> items) {
    throw new UnsupportedOperationException(getClass().getSimpleName() + " has a decoder of its own");
  }

  /** Returns how many of those items an element has, of which the first is its unique name; 0 = it has no name. */
  public int itemsPerName() {
    return 0;
  }

  /** Throws {@code RdbFormatException} if {@link #append} would refuse one of the items. */
  public void check(List<byte[]> items) {}

  /** Adds Redis's number of the type and then the value to a digest, as Redis does. */
  public abstract void digest(StoredValue value, DatasetDigest digest);

  /** Returns what OBJECT ENCODING replies. */
  public abstract String encoding(StoredValue value, ServerSettings settings);

  /** Writes the commands that make a change at a replica. The key has this type after the change. */
  public abstract void replicate(ChangedKey change);
}
