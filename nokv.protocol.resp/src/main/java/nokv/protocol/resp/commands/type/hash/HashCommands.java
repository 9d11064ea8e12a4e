package nokv.protocol.resp.commands.type.hash;

import java.util.ArrayList;
import java.util.List;
import nokv.api.Entry;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.type.ElementScan;
import nokv.protocol.resp.commands.type.ExpireOption;
import nokv.protocol.resp.commands.type.RandomSample;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/** Commands on hashes. */
final class HashCommands {
  private static final byte FIELD = ElementKind.HASH_FIELD;

  private HashCommands() {}

  static void bind(CommandTableBuilder commands) {
    commands.add("hset", call -> hset(call, true));
    commands.add("hmset", call -> hset(call, false));
    commands.add("hsetnx", HashCommands::hsetnx);
    commands.add("hget", call -> call.reply().bulkOrNil(field(call)));
    commands.add("hmget", HashCommands::hmget);
    commands.add("hdel", HashCommands::hdel);
    commands.add("hlen", call -> call.reply().integer(hash(call) instanceof RedisHash hash ? hash.size : 0));
    commands.add("hstrlen", call -> call.reply().integer(field(call) instanceof byte[] value ? value.length : 0));
    commands.add("hexists", call -> call.reply().integer(field(call) == null ? 0 : 1));
    commands.add("hgetall", HashCommands::hgetall);
    commands.add("hkeys", call -> call.reply().bulks(pairs(call, true, false)));
    commands.add("hvals", call -> call.reply().bulks(pairs(call, false, true)));
    commands.add("hincrby", HashCommands::hincrby);
    commands.add("hincrbyfloat", HashCommands::hincrbyfloat);
    commands.add("hrandfield", HashCommands::hrandfield);
    commands.add("hscan", call -> new ElementScan(call, 2).replyPage(hash(call), FIELD, value -> value));
    commands.add("hexpire", call -> FieldExpiryCommands.expire(call, ExpireOption.EX));
    commands.add("hpexpire", call -> FieldExpiryCommands.expire(call, ExpireOption.PX));
    commands.add("hexpireat", call -> FieldExpiryCommands.expire(call, ExpireOption.EXAT));
    commands.add("hpexpireat", call -> FieldExpiryCommands.expire(call, ExpireOption.PXAT));
    commands.add("hpersist", FieldExpiryCommands::persist);
    commands.add("httl", call -> FieldExpiryCommands.remaining(call, true, 1000));
    commands.add("hpttl", call -> FieldExpiryCommands.remaining(call, true, 1));
    commands.add("hexpiretime", call -> FieldExpiryCommands.remaining(call, false, 1000));
    commands.add("hpexpiretime", call -> FieldExpiryCommands.remaining(call, false, 1));
    commands.add("hgetdel", FieldExpiryCommands::getdel);
    commands.add("hgetex", FieldExpiryCommands::getex, FieldExpiryCommands::getexAccess);
    commands.add("hsetex", FieldExpiryCommands::setex);
  }

  private static void hset(Call call, boolean counts) {
    if (call.count() % 2 != 0) throw RedisError.arity(call.name());
    var hash = RedisHash.findOrCreate(call.keys, call.arg(1));
    long before = hash.size;
    hash.prefetch(FIELD, call.args(), 2, 2);
    for (int i = 2; i < call.count(); i += 2) hash.addOrReplace(FIELD, call.arg(i), call.arg(i + 1));
    hash.save();
    if (counts) call.reply().integer(hash.size - before);
    else call.reply().ok();
  }

  private static void hsetnx(Call call) {
    var hash = RedisHash.findOrCreate(call.keys, call.arg(1));
    boolean absent = hash.get(FIELD, call.arg(2)) == null;
    if (absent) {
      hash.addOrReplace(FIELD, call.arg(2), call.arg(3));
      hash.save();
    }
    call.reply().integer(absent ? 1 : 0);
  }

  private static @Nullable RedisHash hash(Call call) {
    return RedisHash.find(call.keys, call.arg(1));
  }

  private static byte @Nullable [] field(Call call) {
    Entry entry = RedisCollection.entry(call.keys, call.arg(1), Type.HASH);
    if (entry == null) return null;
    if (Metadata.hasExpiringFields(entry.value()) && !call.view.hasSnapshot()) {
      call.view.pinSnapshot(); // a later timestamp would end a field that was renewed after this record
      return field(call);
    }
    return new RedisHash(call.keys, call.arg(1), entry).getWithoutSnapshot(FIELD, call.arg(2));
  }

  private static void hmget(Call call) {
    call.view.pinSnapshot();
    var hash = hash(call);
    if (hash != null) hash.prefetch(FIELD, call.args(), 2, 1);
    call.reply().array(call.count() - 2);
    for (int i = 2; i < call.count(); i++) {
      call.reply().bulkOrNil(hash == null ? null : hash.get(FIELD, call.arg(i)));
    }
  }

  private static void hdel(Call call) {
    var hash = hash(call);
    if (hash != null) hash.prefetch(FIELD, call.args(), 2, 1);
    long deleted = 0;
    for (int i = 2; hash != null && i < call.count(); i++) {
      if (hash.get(FIELD, call.arg(i)) == null) continue;
      hash.remove(FIELD, call.arg(i));
      deleted++;
    }
    if (hash != null && deleted > 0) hash.save();
    call.reply().integer(deleted);
  }

  private static void hgetall(Call call) {
    List<byte[]> all = pairs(call, true, true);
    call.reply().map(all.size() / 2);
    for (byte[] bytes : all) call.reply().bulk(bytes);
  }

  private static List<byte[]> pairs(Call call, boolean fields, boolean values) {
    call.view.pinSnapshot();
    var hash = hash(call);
    var all = new ArrayList<byte[]>();
    if (hash == null) return all;
    try (var iterator = hash.iterator(FIELD)) {
      while (iterator.next()) {
        if (fields) all.add(iterator.element());
        if (values) all.add(iterator.value());
      }
    }
    return all;
  }

  private static void hincrby(Call call) {
    long by = call.integer(3);
    var hash = RedisHash.findOrCreate(call.keys, call.arg(1));
    byte[] old = hash.get(FIELD, call.arg(2));
    long value = old == null ? 0 : RedisNumbers.parseInteger(old, new RedisError("ERR hash value is not an integer"));
    long sum = value + by;
    if (((value ^ sum) & (by ^ sum)) < 0) throw RedisError.OVERFLOW;
    replace(hash, call.arg(2), old, RedisNumbers.format(sum));
    hash.save();
    call.reply().integer(sum);
  }

  private static void hincrbyfloat(Call call) {
    byte[] given = call.arg(3);
    if (RedisNumbers.isInfinite(given)) throw new RedisError("ERR value is NaN or Infinity");
    var by = RedisNumbers.parseDecimal(given, 0, given.length, RedisError.NOT_FLOAT);
    var hash = RedisHash.findOrCreate(call.keys, call.arg(1));
    byte[] old = hash.get(FIELD, call.arg(2));
    var value = old == null
        ? java.math.BigDecimal.ZERO
        : RedisNumbers.parseDecimal(old, 0, old.length, new RedisError("ERR hash value is not a float"));
    byte[] sum = RedisNumbers.format(value.add(by));
    replace(hash, call.arg(2), old, sum);
    hash.save();
    call.reply().bulk(sum);
  }

  /**
   * Changes the value of a field, which keeps its expiry.
   *
   * @param old null = the field does not exist
   */
  private static void replace(RedisHash hash, byte[] field, byte @Nullable [] old, byte[] value) {
    if (old == null) hash.add(FIELD, field, value);
    else hash.put(FIELD, field, value, hash.fieldExpiryMillis(field));
  }

  private static void hrandfield(Call call) {
    RandomSample.reply(call, "WITHVALUES", () -> hash(call),
        each -> call.count() == 4 ? new byte[][] {each.element(), each.value()} : new byte[][] {each.element()},
        pair -> pair[0], pair -> call.reply().bulk(pair[1]));
  }
}
