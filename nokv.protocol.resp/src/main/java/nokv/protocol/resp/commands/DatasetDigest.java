package nokv.protocol.resp.commands;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.data.ElementIterator;
import nokv.protocol.resp.commands.data.Keyspace;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.Metadata.Type;
import nokv.protocol.resp.commands.data.ModuleCollection;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.commands.data.RedisStream;
import nokv.protocol.resp.commands.data.SortedSet;
import nokv.protocol.resp.commands.data.StreamId;
import nokv.protocol.resp.commands.data.StringValue;
import nokv.protocol.resp.commands.rdb.ValueWriter;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.redis.ValueType;

/**
 * DEBUG DIGEST: a hash over all keys and values, the same as Redis computes for the same data. SHA-1 hashes of
 * unordered parts are combined with XOR, those of ordered parts are hashed together.
 */
public final class DatasetDigest {
  private static final int BYTES = 20;
  private static final byte[] EXPIRES = "!!expire!!".getBytes(StandardCharsets.ISO_8859_1);
  /** Redis marks a field with an expiry by these bytes. */
  private static final byte[] FIELD_EXPIRES = bytes("!!hexpire!!");

  private byte[] digest = new byte[BYTES];

  private DatasetDigest() {}

  private static byte[] sha1(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-1").digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  private DatasetDigest xor(byte[] bytes) {
    byte[] hash = sha1(bytes);
    for (int i = 0; i < BYTES; i++) digest[i] ^= hash[i];
    return this;
  }

  private DatasetDigest mix(byte[] bytes) {
    xor(bytes);
    digest = sha1(digest);
    return this;
  }

  private DatasetDigest mix(int number) {
    return mix(ByteBuffer.allocate(Integer.BYTES).putInt(number).array());
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  /** Adds the value of a key. */
  private void addValue(Keyspace keys, byte[] key, Entry entry) {
    Type type = Metadata.type(entry.value());
    mix(List.of(Type.STRING, Type.LIST, Type.SET, Type.ZSET, Type.HASH, Type.MODULE, Type.STREAM).indexOf(type));
    switch (type) {
      case STRING -> mix(java.util.Objects.requireNonNull(StringValue.find(keys, key)).bytes());
      case LIST -> elements(keys, key, entry, RedisCollection.LIST_ITEM, iterator -> mix(iterator.value()));
      case SET -> elements(keys, key, entry, RedisCollection.SET_MEMBER, iterator -> xor(iterator.element()));
      case HASH -> elements(keys, key, entry, RedisCollection.HASH_FIELD,
          iterator -> {
            var field = new DatasetDigest().mix(iterator.element()).mix(iterator.value());
            if (iterator.expiryMillis() != 0) field.xor(FIELD_EXPIRES);
            xor(field.digest);
          });
      case ZSET -> elements(keys, key, entry, RedisCollection.ZSET_MEMBER,
          iterator -> xor(new DatasetDigest().mix(iterator.element())
              .mix(bytes(RedisNumbers.formatDouble(SortedSet.score(iterator.value())))).digest));
      case MODULE -> {
        var value = new ModuleCollection(keys, key, entry);
        if (value.loadedType() instanceof ValueType loaded && loaded.format() != null) {
          mix(ValueWriter.payload(keys, key, entry)); // a replica may divide the same value into other records
        } else {
          mix(bytes(value.typeName)).mix(value.typeVersion).mix(value.header);
          elements(keys, key, entry, RedisCollection.MODULE_RECORD,
              iterator -> mix(iterator.element()).mix(iterator.value()));
        }
      }
      case STREAM -> {
        for (RedisStream.StreamEntry each : java.util.Objects.requireNonNull(RedisStream.find(keys, key))
            .range(StreamId.MIN, StreamId.MAX, false, -1)) {
          mix(bytes(each.id().toString().replace('-', '.')));
          each.fields().forEach(this::mix);
        }
      }
    }
    if (Metadata.expiryMillis(entry) != 0) xor(EXPIRES);
  }

  private static void elements(Keyspace keys, byte[] key, Entry entry, byte kind,
      java.util.function.Consumer<ElementIterator> each) {
    try (var iterator = RedisCollection.of(keys, key, entry).iterator(kind)) {
      while (iterator.next()) each.accept(iterator);
    }
  }

  private String hex() {
    return HexFormat.of().formatHex(digest).toLowerCase(Locale.ROOT);
  }

  public static void ofAll(Call call) {
    call.view.pinSnapshot();
    var all = new DatasetDigest();
    int selected = call.keys.database();
    for (int db = 0; db < KeyCommands.DATABASES; db++) {
      call.keys.database(db);
      boolean empty = true;
      try (var iterator = call.keys.keyIterator(KeyRange.ALL)) {
        while (iterator.next()) {
          if (empty) all.mix(db);
          empty = false;
          var one = new DatasetDigest().mix(iterator.key());
          if (call.keys.entry(iterator.key()) instanceof Entry entry) one.addValue(call.keys, iterator.key(), entry);
          all.xor(one.digest);
        }
      }
    }
    call.keys.database(selected);
    call.reply().simple(all.hex());
  }

  public static void ofValues(Call call) {
    call.view.pinSnapshot();
    call.reply().array(call.count() - 2);
    for (int i = 2; i < call.count(); i++) {
      var one = new DatasetDigest();
      if (call.entry(i) instanceof Entry entry) one.addValue(call.keys, call.arg(i), entry);
      call.reply().simple(one.hex());
    }
  }
}
