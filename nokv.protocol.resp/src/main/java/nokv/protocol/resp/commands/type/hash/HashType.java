package nokv.protocol.resp.commands.type.hash;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import nokv.api.Entry;
import nokv.protocol.resp.commands.rdb.RdbDialect;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.rdb.ValueCode;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.ChangedKey.ElementChange;
import nokv.protocol.resp.commands.type.ChangedKey;
import nokv.protocol.resp.commands.type.DatasetDigest;
import nokv.protocol.resp.commands.type.RedisType;
import nokv.protocol.resp.commands.type.StoredValue;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/** The type of hashes. */
public final class HashType extends RedisType {
  private static final byte FIELD = ElementKind.HASH_FIELD;
  private static final RdbForm EXPIRING = new RdbForm(ValueCode.HASH_EXPIRING, RdbWriter.EXPIRING_FIELDS_VERSION);
  private static final RdbForm EXPIRING_VALKEY = new RdbForm(ValueCode.HASH_EXPIRING_VALKEY,
      RdbWriter.VALKEY_EXPIRING_FIELDS_VERSION);
  /** In a digest, Redis marks a field with an expiry by these bytes. */
  private static final byte[] FIELD_EXPIRES = "!!hexpire!!".getBytes(StandardCharsets.ISO_8859_1);

  public HashType() {
    super(Type.HASH, FIELD, HashCommands::bind, new RdbForm(ValueCode.HASH, RdbWriter.FIRST_VERSION));
  }

  @Override
  protected RedisCollection read(Keyspace keys, byte[] key, Entry entry) {
    return new RedisHash(keys, key, entry);
  }

  @Override
  public RdbForm rdbForm(StoredValue value, RdbDialect dialect) {
    if (!Metadata.hasExpiringFields(value.entry().value())) return super.rdbForm(value, dialect);
    return dialect.isValkey() ? EXPIRING_VALKEY : EXPIRING;
  }

  /**
   * Redis has an expiry before its field, relative to the first one, plus 1, because 0 means none. Valkey has it after
   * the value, and -1 for none.
   */
  @Override
  public void dump(StoredValue value, RdbWriter out) {
    var hash = RedisHash.of(value.keys(), value.key(), value.entry());
    RdbForm form = rdbForm(value, out.dialect());
    boolean before = form.equals(EXPIRING);
    boolean after = form.equals(EXPIRING_VALKEY);
    long aheadMillis = value.keys().view.clockOffsetMillis();
    long first = before ? hash.nextFieldExpiryMillis() : 0;
    if (before) out.writeLittleEndian(first == 0 ? 0 : first - aheadMillis, Long.BYTES);
    out.writeElements(hash.countFields(), hash.iterator(FIELD), each -> {
      if (before) out.writeLength(each.expiryMillis() == 0 ? 0 : each.expiryMillis() - first + 1);
      out.writeString(each.element());
      out.writeString(each.value());
      if (after) out.writeLittleEndian(each.expiryMillis() == 0 ? -1 : each.expiryMillis() - aheadMillis, Long.BYTES);
    });
  }

  @Override
  public void append(Keyspace keys, byte[] key, List<byte[]> items) {
    var hash = RedisHash.findOrCreate(keys, key);
    hash.prefetch(FIELD, items.toArray(byte[][]::new), 0, 2);
    for (int i = 0; i < items.size(); i += 2) hash.addOrReplace(FIELD, items.get(i), items.get(i + 1));
    hash.save();
  }

  @Override
  public int itemsPerName() {
    return 2;
  }

  @Override
  public void digest(StoredValue value, DatasetDigest digest) {
    digest.mix(4);
    value.collection().forEach(FIELD, each -> {
      var field = new DatasetDigest().mix(each.element()).mix(each.value());
      digest.xor(each.expiryMillis() == 0 ? field : field.xor(FIELD_EXPIRES));
    });
  }

  @Override
  public String encoding(StoredValue value, ServerSettings settings) {
    return value.fitsListpack(settings, "hash", FIELD) ? "listpack" : "hashtable";
  }

  @Override
  public void replicate(ChangedKey change) {
    var after = RedisHash.of(change.keys(), change.key(), change.after());
    Entry entry = change.record().before;
    var before = entry == null || Metadata.type(entry.value()) != Type.HASH
        ? null
        : RedisHash.of(change.keys(), change.key(), entry);
    boolean kept = before != null && before.isInline() && after.isInline() || change.keepsElements();
    if (!after.isInline()) {
      KeptFields.complete(change, after);
      change.sendWritten(FIELD, "HSET", "HDEL", (each, arguments) -> {
        arguments.add(each.element());
        arguments.add(Objects.requireNonNull(each.write().value));
      });
      if (kept) change.sendElements("HDEL", expiredFields(change, after));
      writtenExpiries(change);
    } else {
      difference(change, after, kept ? before : null);
      if (kept) {
        List<byte[]> stored = RedisHash.storedFields(Objects.requireNonNull(entry).value());
        change.sendElements("HDEL", after.missing(stored));
      }
    }
    change.sendExpiry(kept);
  }

  /** Sends the fields of a small hash that another one does not have, or has with another value or expiry. */
  private static void difference(ChangedKey change, RedisHash hash, @Nullable RedisHash other) {
    var fields = new ArrayList<byte[]>();
    var expiries = new FieldExpiryEncoder(change);
    try (ElementIterator iterator = hash.iterator(FIELD)) {
      while (iterator.next()) {
        byte[] field = iterator.element();
        byte[] value = iterator.value();
        long expiry = iterator.expiryMillis();
        long otherExpiry = other == null ? 0 : other.fieldExpiryMillis(field);
        // HSET also removes the expiry
        boolean set = other == null || !Arrays.equals(value, other.get(FIELD, field))
            || expiry == 0 && otherExpiry != 0;
        if (set) {
          fields.add(field);
          fields.add(value);
        }
        if (expiry != 0 && (set || expiry != otherExpiry)) expiries.add(field, expiry);
      }
    }
    change.sendElements("HSET", fields);
    expiries.send();
  }

  /** Sends the expiries of the written fields of a large hash. */
  private static void writtenExpiries(ChangedKey change) {
    var expiries = new FieldExpiryEncoder(change);
    for (ElementChange each : change.elements(FIELD)) {
      if (each.write().value != null && each.write().expiryMillis != 0) {
        expiries.add(each.element(), each.write().expiryMillis);
      }
    }
    expiries.send();
  }

  /** Returns the fields of a large hash that have expired and are no longer counted after this commit. */
  private static List<byte[]> expiredFields(ChangedKey change, RedisHash after) {
    var written = new HashSet<ByteString>();
    for (ElementChange each : change.elements(FIELD)) written.add(new ByteString(each.element()));
    return after.missing(change.elements(ElementKind.FIELD_EXPIRY).stream()
        .filter(each -> each.write().value == null).map(each -> RedisKey.expiringField(each.element()))
        .filter(field -> !written.contains(new ByteString(field))).toList());
  }
}
