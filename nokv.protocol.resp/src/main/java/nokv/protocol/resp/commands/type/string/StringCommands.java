package nokv.protocol.resp.commands.type.string;

import java.math.BigDecimal;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import nokv.api.Entry;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.protocol.resp.commands.type.ExpireOption;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/**
 * Commands on strings. The value is stored in the metadata record at {@link Metadata#STRING_OFFSET}, in a
 * {@link StringBody}, or in pieces, see {@link StringValue}.
 */
final class StringCommands {
  private static final byte[] EMPTY = {};
  private static final RedisError BAD_NUMKEYS = new RedisError("ERR invalid numkeys value");

  private StringCommands() {}

  static void bind(CommandTableBuilder commands) {
    commands.add("get", call -> replyValue(call, call.record(1)));
    commands.add("set", StringCommands::set, StringCommands::setAccess);
    commands.add("setnx", StringCommands::setnx);
    commands.add("setex", call -> setex(call, ExpireOption.EX));
    commands.add("psetex", call -> setex(call, ExpireOption.PX));
    commands.add("getset", StringCommands::getset);
    commands.add("getdel", StringCommands::getdel);
    commands.add("getex", StringCommands::getex, args -> args.length == 2 ? Access.READ : Access.UPDATE);
    commands.add("append", StringCommands::append);
    commands.add("strlen", StringCommands::strlen);
    commands.add("getrange substr", StringCommands::getrange);
    commands.add("setrange", StringCommands::setrange);
    commands.add("mget", StringCommands::mget);
    commands.add("mset", StringCommands::mset);
    commands.add("msetnx", StringCommands::msetnx);
    commands.add("msetex", StringCommands::msetex);
    commands.add("delex", StringCommands::delex);
    commands.add("delifeq", call -> delete(call, new ValueCondition(ValueCondition.Kind.IFEQ, call.arg(2))));
    commands.add("digest", StringCommands::digest);
    commands.add("incr", call -> add(call, 1));
    commands.add("decr", call -> add(call, -1));
    commands.add("incrby", call -> add(call, call.integer(2)));
    commands.add("decrby", StringCommands::decrby);
    commands.add("incrbyfloat", StringCommands::incrbyfloat);
    commands.add("increx", BoundedIncrement::increx);
    commands.add("lcs", LongestCommonSubsequence::lcs);
    commands.add("setbit", BitCommands::setbit);
    commands.add("getbit", BitCommands::getbit);
    commands.add("bitcount", BitCommands::bitcount);
    commands.add("bitpos", BitCommands::bitpos);
    commands.add("bitop", BitCommands::bitop);
    commands.add("bitfield bitfield_ro", BitField::bitfield);
  }

  /** Replies the string in argument 1, or nil if the key does not exist. */
  private static void replyValue(Call call, byte @Nullable [] stored) {
    byte[] body = StringBody.isReference(stored) ? call.keys.body(call.arg(1)) : null;
    byte[] record = body == null ? stored : body;
    if (record != null) Metadata.check(record, Type.STRING);
    if (record != null && Metadata.hasElements(record)) {
      StringValue string = StringValue.find(call.keys, call.arg(1));
      (string == null ? call.context.misses() : call.context.hits()).inc();
      if (string == null) call.reply().nil();
      else call.reply().bulk(string.bytes());
      return;
    }
    (record == null ? call.context.misses() : call.context.hits()).inc();
    if (record == null) call.reply().nil();
    else call.reply().bulk(record, Metadata.STRING_OFFSET, Metadata.stringLength(record));
  }

  private static void set(Call call) {
    if (call.count() == 3) {
      call.keys.overwrite(call.arg(1), Metadata.string(call.arg(2)), 0);
      call.reply().ok();
      return;
    }
    SetOptions options = SetOptions.parse(call, 3, true);
    long expiry = options.expiry(call);
    Entry old = options.readsOldValue() ? call.entry(1) : null;
    if (options.get()) replyValue(call, old == null ? null : old.value());
    boolean refused = options.onlyIfAbsent() && old != null || options.onlyIfPresent() && old == null
        || options.condition() != null && !options.condition().isMet(value(call, old));
    if (!refused) {
      call.keys.overwrite(call.arg(1), Metadata.string(call.arg(2)),
          options.keepTtl() && old != null ? Metadata.expiryMillis(old) : expiry);
    }
    if (!refused && expiry != 0) call.addEvent(call.arg(1), "expire");
    if (options.get()) return;
    if (refused) call.reply().nil();
    else call.reply().ok();
  }

  /**
   * Returns the value of argument 1 as bytes, or null.
   *
   * @throws RedisError if the key has another type
   */
  private static byte @Nullable [] value(Call call, @Nullable Entry entry) {
    return entry == null ? null : StringValue.bytesOf(call.keys, call.arg(1), entry);
  }

  private static void digest(Call call) {
    call.view.pinSnapshot();
    byte[] value = value(call, call.entry(1));
    if (value == null) call.reply().nil();
    else call.reply().bulk(HexFormat.of().toHexDigits(ValueCondition.digestOf(value)));
  }

  private static void delex(Call call) {
    if (call.count() != 2 && call.count() != 4) throw RedisError.arity(call.name());
    ValueCondition condition = call.count() == 2 ? null : ValueCondition.parse(call.reader(2));
    Entry compared = call.count() == 2 ? null : call.entry(1);
    if (compared != null && Metadata.type(compared.value()) != Metadata.Type.STRING) {
      throw new RedisError("ERR Key should be of string type if conditions are specified");
    }
    if (compared != null && condition == null) {
      throw new RedisError("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    delete(call, condition);
  }

  /** Deletes the key in argument 1 if it exists and meets the condition. */
  private static void delete(Call call, @Nullable ValueCondition condition) {
    Entry entry = call.entry(1);
    boolean deletes = entry != null && (condition == null || condition.isMet(value(call, entry)));
    if (deletes) call.keys.remove(call.arg(1));
    call.reply().integer(deletes ? 1 : 0);
  }

  /** Returns the access of a SET: it reads only with an option that depends on the old value. */
  private static Access setAccess(byte[][] args) {
    for (int i = 3; i < args.length; i++) {
      for (String word : SetOptions.READ_OPTIONS) if (ByteString.isWord(args[i], word)) return Access.UPDATE;
    }
    return Access.BLIND;
  }

  private static void setnx(Call call) {
    boolean absent = !call.keys.exists(call.arg(1));
    if (absent) call.keys.put(call.arg(1), Metadata.string(call.arg(2)), 0);
    call.reply().integer(absent ? 1 : 0);
  }

  private static void setex(Call call, ExpireOption unit) {
    long expiry = unit.toPositiveMillis(call, call.arg(2));
    call.keys.overwrite(call.arg(1), Metadata.string(call.arg(3)), expiry);
    call.addEvent(call.arg(1), "expire");
    call.reply().ok();
  }

  private static void getset(Call call) {
    replyValue(call, call.record(1));
    call.keys.overwrite(call.arg(1), Metadata.string(call.arg(2)), 0);
  }

  private static void getdel(Call call) {
    byte[] record = call.record(1);
    replyValue(call, record);
    if (record != null) call.keys.remove(call.arg(1));
  }

  private static void getex(Call call) {
    var args = call.reader(2);
    boolean persist = args.accepts("PERSIST");
    if (persist) call.nameEvents("persist");
    ExpireOption option = persist ? null : args.acceptsAny(ExpireOption.values(), 1);
    while (args.hasNext()) { // the same option may be repeated, and its last value counts
      if (option != null) args.next();
      if (args.hasNext() && !(option == null ? args.accepts("PERSIST") : args.accepts(option.name(), 1))) {
        throw RedisError.SYNTAX;
      }
    }
    Entry old = call.entry(1);
    long expiry = old == null || option == null ? 0 : option.toPositiveMillis(call, call.arg(call.count() - 1));
    if (old != null && (expiry != 0 || persist)) StringSplitter.splitIfLarge(call.keys, call.arg(1), old);
    replyValue(call, old == null ? null : old.value());
    if (old != null && expiry != 0 && call.keys.hasPassed(expiry)) {
      call.keys.remove(call.arg(1));
    } else if (old != null && (expiry != 0 || persist && old.expiryMillis() != 0)) {
      call.keys.put(call.arg(1), old.value(), expiry);
    }
  }

  private static void append(Call call) {
    StringValue string = StringValue.findOrCreate(call.keys, call.arg(1));
    byte[] suffix = call.arg(2);
    checkLength(call, string.length() + suffix.length);
    string.write(string.length(), suffix);
    string.save();
    call.reply().integer(string.length());
  }

  private static void strlen(Call call) {
    byte[] record = call.record(1);
    if (record != null) Metadata.check(record, Type.STRING);
    call.reply().integer(record == null ? 0 : Metadata.length(record));
  }

  private static void getrange(Call call) {
    long start = call.integer(2);
    long end = call.integer(3);
    StringValue string = StringValue.find(call.keys, call.arg(1));
    long length = string == null ? 0 : string.length();
    if (start < 0 && end < 0 && start > end) length = 0;
    if (start < 0) start = Math.max(0, start + length);
    if (end < 0) end = Math.max(0, end + length);
    end = Math.min(end, length - 1);
    if (string == null || start > end || length == 0) call.reply().bulk(EMPTY);
    else call.reply().bulk(string.bytes(start, end + 1));
  }

  private static void setrange(Call call) {
    long offset = call.integer(2);
    byte[] piece = call.arg(3);
    if (offset < 0) throw RedisError.OFFSET;
    StringValue string = StringValue.findOrCreate(call.keys, call.arg(1));
    if (piece.length > 0) {
      checkLength(call, offset > Metadata.MAX_STRING_BYTES ? offset : offset + piece.length);
      string.write(offset, piece);
      string.save();
    }
    call.reply().integer(string.length());
  }

  private static void mget(Call call) {
    call.reply().array(call.count() - 1);
    if (call.count() - 1 <= HeapGuard.MAX_READ_TOGETHER) {
      replyValues(call, call.args(), 1);
      return;
    }
    call.view.pinSnapshot();
    for (int from = 1; from < call.count(); from += HeapGuard.MAX_READ_TOGETHER) {
      int to = Math.min(call.count(), from + HeapGuard.MAX_READ_TOGETHER);
      replyValues(call, java.util.Arrays.copyOfRange(call.args(), from, to), 0);
    }
  }

  private static void replyValues(Call call, byte[][] keys, int from) {
    var records = call.keys.records(keys, from, keys.length, 1);
    for (byte[] record : records) {
      if (record == null || Metadata.type(record) != Type.STRING || !Metadata.hasElements(record)) continue;
      call.view.pinSnapshot();
      records = call.keys.records(keys, from, keys.length, 1);
      break;
    }
    for (int i = 0; i < records.size(); i++) {
      byte[] record = records.get(i);
      if (StringBody.isReference(record) && call.keys.body(keys[from + i]) instanceof byte[] body) record = body;
      if (record == null || Metadata.type(record) != Type.STRING) {
        call.reply().nil();
      } else if (Metadata.hasElements(record)) {
        call.reply().bulk(java.util.Objects.requireNonNull(StringValue.find(call.keys, keys[from + i])).bytes());
      } else {
        call.reply().bulk(record, Metadata.STRING_OFFSET, Metadata.stringLength(record));
      }
    }
  }

  private static void mset(Call call) {
    checkPairs(call);
    for (int i = 1; i < call.count(); i += 2) call.keys.overwrite(call.arg(i), Metadata.string(call.arg(i + 1)), 0);
    call.reply().ok();
  }

  private static void msetnx(Call call) {
    checkPairs(call);
    if (call.keys.countExisting(call.args(), 2) > 0) {
      call.reply().integer(0);
      return;
    }
    for (int i = 1; i < call.count(); i += 2) call.keys.put(call.arg(i), Metadata.string(call.arg(i + 1)), 0);
    call.reply().integer(1);
  }

  private static void msetex(Call call) {
    long pairs = RedisNumbers.parseInteger(call.arg(1), BAD_NUMKEYS);
    if (pairs < 1 || pairs > Integer.MAX_VALUE) throw BAD_NUMKEYS;
    if (2 * pairs > call.count() - 2) throw RedisError.arity(call.name());
    int end = (int) (2 + 2 * pairs);
    SetOptions options = SetOptions.parse(call, end, false);
    long expiry = options.expiry(call);
    byte[][] keys = Arrays.copyOfRange(call.args(), 2, end);
    var expiries = new long[keys.length / 2];
    int found = 0;
    for (int i = 0; i < keys.length; i += 2) {
      call.keys.metadataKey(keys[i]);
      Entry old = options.readsOldValue() ? call.keys.entry(keys[i]) : null;
      if (old != null) found++;
      expiries[i / 2] = options.keepTtl() && old != null ? Metadata.expiryMillis(old) : expiry;
    }
    if (options.onlyIfAbsent() && found > 0 || options.onlyIfPresent() && found < pairs) {
      call.reply().integer(0);
      return;
    }
    for (int i = 0; i < keys.length; i += 2) {
      call.keys.overwrite(keys[i], Metadata.string(keys[i + 1]), expiries[i / 2]);
      if (expiry != 0) call.addEvent(keys[i], "expire");
    }
    call.reply().integer(1);
  }

  private static void checkPairs(Call call) {
    if (call.count() % 2 == 0) throw RedisError.arity(call.name());
    for (int i = 1; i < call.count(); i += 2) call.keys.metadataKey(call.arg(i));
  }

  private static void decrby(Call call) {
    long by = call.integer(2);
    if (by == Long.MIN_VALUE) throw new RedisError("ERR decrement would overflow");
    add(call, -by);
  }

  private static void add(Call call, long by) {
    Entry old = string(call);
    if (old != null && Metadata.hasElements(old.value())) throw RedisError.NOT_INTEGER;
    long value = old == null
        ? 0
        : RedisNumbers.parseInteger(old.value(), Metadata.STRING_OFFSET, old.value().length, RedisError.NOT_INTEGER);
    long sum = value + by;
    if (((value ^ sum) & (by ^ sum)) < 0) throw RedisError.OVERFLOW;
    call.keys.put(call.arg(1), Metadata.string(RedisNumbers.format(sum)), old == null ? 0 : old.expiryMillis());
    call.reply().integer(sum);
  }

  private static void incrbyfloat(Call call) {
    Entry old = string(call);
    if (old != null && Metadata.hasElements(old.value())) throw RedisError.NOT_FLOAT;
    BigDecimal value = old == null
        ? BigDecimal.ZERO
        : RedisNumbers.parseDecimal(old.value(), Metadata.STRING_OFFSET, old.value().length, RedisError.NOT_FLOAT);
    byte[] sum = RedisNumbers
        .format(value.add(RedisNumbers.parseDecimal(call.arg(2), 0, call.arg(2).length, RedisError.NOT_FLOAT)));
    call.keys.put(call.arg(1), Metadata.string(sum), old == null ? 0 : old.expiryMillis());
    call.reply().bulk(sum);
  }

  /**
   * Returns the string in argument 1, or null.
   *
   * @throws RedisError if the key has another type
   */
  static @Nullable Entry string(Call call) {
    return RedisCollection.entry(call.keys, call.arg(1), Type.STRING);
  }

  private static void checkLength(Call call, long length) {
    if (length > maxLength(call)) throw RedisError.TOO_LONG;
  }

  /** Returns the maximum length of a string in bytes. A primary has applied its own limit. */
  static long maxLength(Call call) {
    return call.client().isPrimary() ? Metadata.MAX_STRING_BYTES : call.context.settings().maxBulkBytes();
  }
}
