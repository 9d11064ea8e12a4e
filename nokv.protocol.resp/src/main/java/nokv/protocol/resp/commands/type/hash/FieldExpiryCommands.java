package nokv.protocol.resp.commands.type.hash;

import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Arguments;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementKind;
import nokv.protocol.resp.commands.type.ExpireOption;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/** Commands on the expiries of hash fields. */
public final class FieldExpiryCommands {
  private static final byte FIELD = ElementKind.HASH_FIELD;
  /** Replies for each field. */
  private static final int NO_FIELD = -2;
  private static final int NO_EXPIRY = -1;
  private static final int UNCHANGED = 0;
  private static final int CHANGED = 1;
  private static final int DELETED = 2;
  /** As in Redis, a field expires within 2,229 years from 1970. */
  private static final long MAX_EXPIRY_MILLIS = (1L << 46) - 1;

  private static final RedisError FIELDS_MISSING = new RedisError(
      "ERR Mandatory argument FIELDS is missing or not at the right position");
  private static final RedisError NO_FIELDS = new RedisError("ERR Parameter `numFields` should be greater than 0");
  private static final RedisError OTHER_NUMBER = new RedisError(
      "ERR The `numfields` parameter must match the number of arguments");

  private FieldExpiryCommands() {}

  /** The arguments {@code FIELDS number field …} of a call. */
  private record Fields(Call call, int first, int count, int step) {
    /** Reads the fields of a command without options, which follow its key. */
    static Fields parse(Call call) {
      if (!call.is(2, "FIELDS")) throw FIELDS_MISSING;
      if (count(call.arg(3)) != call.count() - 4) throw OTHER_NUMBER;
      return new Fields(call, 4, call.count() - 4, 1);
    }

    /** Reads what follows FIELDS among options. */
    static Fields parse(Call call, Arguments args, int step) {
      long count = count(args.next());
      if (count > args.remaining() / step) throw new RedisError("ERR wrong number of arguments");
      var fields = new Fields(call, args.position(), (int) count, step);
      for (int i = 0; i < count * step; i++) args.next();
      return fields;
    }

    private static long count(byte[] argument) {
      long count = RedisNumbers.parseInteger(argument, NO_FIELDS);
      if (count < 1) throw NO_FIELDS;
      return count;
    }

    void prefetch(RedisHash hash) {
      hash.prefetch(FIELD, Arrays.copyOfRange(call.args(), first, first + count * step), 0, step);
    }

    byte[] field(int i) {
      return call.arg(first + i * step);
    }

    byte[] value(int i) {
      return call.arg(first + i * step + 1);
    }

    /** Returns the hash in argument 1 with these fields prefetched, or null. */
    @Nullable
    RedisHash hash() {
      var hash = RedisHash.find(call.keys, call.arg(1));
      if (hash != null) prefetch(hash);
      return hash;
    }
  }

  // ---- HEXPIRE and the like

  static void expire(Call call, ExpireOption unit) {
    long expiry = expiry(call, unit, call.arg(2));
    Options options = Options.parse(call, Set.of("NX", "XX", "GT", "LT"), false, false);
    String condition = options.condition;
    Fields fields = options.fields;
    RedisHash hash = fields.hash();
    long changed = 0;
    long deleted = 0;
    call.reply().array(fields.count());
    for (int i = 0; i < fields.count(); i++) {
      byte[] field = fields.field(i);
      byte[] value = hash == null ? null : hash.get(FIELD, field);
      if (hash == null || value == null) {
        call.reply().integer(NO_FIELD);
      } else if (!isMet(condition, hash.fieldExpiryMillis(field), expiry)) {
        call.reply().integer(UNCHANGED);
      } else if (set(call.keys, hash, field, value, expiry)) {
        call.reply().integer(CHANGED);
        changed++;
      } else {
        call.reply().integer(DELETED);
        deleted++;
      }
    }
    if (hash != null && changed + deleted > 0) save(call, hash, deleted > 0 ? "hdel" : "hexpire");
  }

  /**
   * Returns an expiry in milliseconds of the store's time.
   *
   * @throws RedisError if the argument is negative or too late
   */
  private static long expiry(Call call, ExpireOption unit, byte[] argument) {
    long amount = RedisNumbers.parseInteger(argument);
    if (amount < 0) throw new RedisError("ERR invalid expire time, must be >= 0");
    long expiryMillis = unit.toMillis(call, amount);
    if (expiryMillis > MAX_EXPIRY_MILLIS) {
      throw new RedisError("ERR invalid expire time in '" + call.name() + "' command");
    }
    return Math.max(1, expiryMillis);
  }

  /** @param current 0 = the field does not expire */
  private static boolean isMet(String condition, long current, long expiry) {
    return switch (condition) {
      case "NX" -> current == 0;
      case "XX" -> current != 0;
      case "GT" -> current != 0 && expiry > current;
      case "LT" -> current == 0 || expiry < current;
      default -> true;
    };
  }

  /**
   * Sets the expiries of a restored hash.
   *
   * @param expiries by the clock of this machine, by field
   */
  public static void restore(Keyspace keys, byte[] key, Map<byte[], Long> expiries) {
    var hash = RedisHash.find(keys, key);
    if (hash == null) return;
    expiries.forEach((field, millis) -> {
      byte[] value = hash.get(FIELD, field);
      if (value != null) set(keys, hash, field, value, keys.view.toStoreTime(millis));
    });
    hash.save();
  }

  /** Writes a field that exists. Returns false if it was deleted instead, because the expiry has passed. */
  private static boolean set(Keyspace keys, RedisHash hash, byte[] field, byte[] value, long expiry) {
    if (expiry != 0 && keys.hasPassed(expiry)) {
      hash.remove(FIELD, field);
      return false;
    }
    hash.put(FIELD, field, value, expiry);
    return true;
  }

  private static void save(Call call, RedisHash hash, String event) {
    if (event.equals("hdel")) call.changes.removals.onRemoved();
    call.nameEvents(event);
    hash.save();
  }

  static void persist(Call call) {
    Fields fields = Fields.parse(call);
    RedisHash hash = fields.hash();
    boolean changed = false;
    call.reply().array(fields.count());
    for (int i = 0; i < fields.count(); i++) {
      byte[] value = hash == null ? null : hash.get(FIELD, fields.field(i));
      boolean expires = hash != null && value != null && hash.fieldExpiryMillis(fields.field(i)) != 0;
      if (hash != null && value != null && expires) hash.put(FIELD, fields.field(i), value);
      changed |= expires;
      call.reply().integer(value == null ? NO_FIELD : expires ? CHANGED : NO_EXPIRY);
    }
    if (hash != null && changed) hash.save();
  }

  /** HTTL, HPTTL, HEXPIRETIME and HPEXPIRETIME. */
  static void remaining(Call call, boolean relative, long unitMillis) {
    Fields fields = Fields.parse(call);
    call.view.pinSnapshot();
    RedisHash hash = fields.hash();
    long base = relative ? call.now() : call.view.clockOffsetMillis();
    call.reply().array(fields.count());
    for (int i = 0; i < fields.count(); i++) {
      if (hash == null || hash.get(FIELD, fields.field(i)) == null) {
        call.reply().integer(NO_FIELD);
        continue;
      }
      long expiry = hash.fieldExpiryMillis(fields.field(i));
      long millis = Math.max(0, expiry - base);
      call.reply().integer(expiry == 0 ? NO_EXPIRY : Math.ceilDiv(millis, unitMillis));
    }
  }

  // ---- HGETDEL, HGETEX and HSETEX

  static void getdel(Call call) {
    Fields fields = Fields.parse(call);
    RedisHash hash = fields.hash();
    boolean deleted = false;
    call.reply().array(fields.count());
    for (int i = 0; i < fields.count(); i++) {
      byte[] value = hash == null ? null : hash.get(FIELD, fields.field(i));
      call.reply().bulkOrNil(value);
      if (hash == null || value == null) continue;
      hash.remove(FIELD, fields.field(i));
      deleted = true;
    }
    if (hash != null && deleted) hash.save();
  }

  /**
   * The options and fields of a command, in any order.
   *
   * @param expiry 0 = none given
   * @param keeps true for PERSIST of HGETEX and KEEPTTL of HSETEX
   * @param fieldCondition FNX, FXX or empty: whether the fields must exist
   * @param condition NX, XX, GT, LT or empty: on the expiry, or for HSETEX whether the key must exist
   */
  private record Options(long expiry, boolean keeps, String fieldCondition, String condition, Fields fields) {
    /** @param conditions those that the command has, except FNX and FXX */
    static Options parse(Call call, Set<String> conditions, boolean hasUnits, boolean sets) {
      String keep = sets ? "KEEPTTL" : "PERSIST";
      long expiry = 0;
      boolean keeps = false;
      String fieldCondition = "";
      String condition = "";
      Fields fields = null;
      for (var args = call.reader(hasUnits ? 2 : 3); args.hasNext();) {
        ExpireOption unit = hasUnits ? args.acceptsAny(ExpireOption.values(), 0) : null;
        if (unit != null || hasUnits && args.accepts(keep)) {
          if (expiry != 0 || keeps) {
            throw new RedisError("ERR Only one of EX, PX, EXAT, PXAT or " + keep + " arguments can be specified");
          }
          keeps = unit == null;
          if (unit != null && !args.hasNext()) throw new RedisError("ERR missing expire time");
          if (unit != null) expiry = FieldExpiryCommands.expiry(call, unit, args.next());
        } else if (args.accepts("FIELDS")) {
          if (fields != null) throw new RedisError("ERR FIELDS keyword specified multiple times");
          fields = Fields.parse(call, args, sets ? 2 : 1);
        } else if (sets && (args.isNext("FNX") || args.isNext("FXX"))) {
          if (!fieldCondition.isEmpty()) throw new RedisError("ERR Only one of FXX or FNX arguments can be specified");
          fieldCondition = args.nextUpper();
        } else if (conditions.contains(call.upper(args.position()))) {
          if (!condition.isEmpty() && !args.isNext(condition)) {
            throw sets ? RedisError.SYNTAX : new RedisError("ERR Multiple condition flags specified");
          }
          condition = args.nextUpper();
        } else {
          throw new RedisError("ERR unknown argument: " + args.nextText());
        }
      }
      if (fields == null) throw new RedisError("ERR missing FIELDS argument");
      return new Options(expiry, keeps, fieldCondition, condition, fields);
    }
  }

  static void getex(Call call) {
    Options options = Options.parse(call, Set.of(), true, false);
    Fields fields = options.fields;
    RedisHash hash = fields.hash();
    boolean changed = false;
    boolean deleted = false;
    call.reply().array(fields.count());
    for (int i = 0; i < fields.count(); i++) {
      byte[] field = fields.field(i);
      byte[] value = hash == null ? null : hash.get(FIELD, field);
      call.reply().bulkOrNil(value);
      if (hash == null || value == null || options.expiry == 0 && !options.keeps) continue;
      if (options.keeps && hash.fieldExpiryMillis(field) == 0) continue;
      changed = true;
      deleted |= !set(call.keys, hash, field, value, options.expiry);
    }
    if (hash != null && changed) save(call, hash, deleted ? "hdel" : options.keeps ? "hpersist" : "hexpire");
  }

  static Access getexAccess(byte[][] args) {
    boolean onlyFields = args.length > 4 && ByteString.isWord(args[2], "FIELDS")
        && Arrays.equals(args[3], RedisNumbers.format(args.length - 4L));
    return onlyFields ? Access.READ : Access.UPDATE;
  }

  static void setex(Call call) {
    Options options = Options.parse(call, Set.of("NX", "XX"), true, true);
    Fields fields = options.fields;
    boolean fitting = options.condition.isEmpty()
        || options.condition.equals("XX") == (RedisHash.find(call.keys, call.arg(1)) != null);
    if (!fitting) {
      call.reply().integer(0);
      return;
    }
    var hash = RedisHash.findOrCreate(call.keys, call.arg(1));
    fields.prefetch(hash);
    for (int i = 0; i < fields.count() && !options.fieldCondition.isEmpty(); i++) {
      if (hash.get(FIELD, fields.field(i)) != null == options.fieldCondition.equals("FXX")) continue;
      call.reply().integer(0);
      return;
    }
    boolean deleted = options.expiry != 0 && call.keys.hasPassed(options.expiry);
    for (int i = 0; i < fields.count(); i++) {
      byte[] field = fields.field(i);
      boolean exists = hash.get(FIELD, field) != null;
      if (deleted && exists) hash.remove(FIELD, field);
      if (deleted) continue;
      long expiry = options.keeps && exists ? hash.fieldExpiryMillis(field) : options.expiry;
      if (exists) hash.put(FIELD, field, fields.value(i), expiry);
      else hash.add(FIELD, field, fields.value(i), expiry);
    }
    save(call, hash, deleted ? "hdel" : "hset");
    if (options.expiry != 0 && !deleted) call.addEvent(call.arg(1), "hexpire");
    call.reply().integer(1);
  }
}
