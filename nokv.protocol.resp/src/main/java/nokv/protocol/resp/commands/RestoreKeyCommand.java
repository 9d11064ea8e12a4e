package nokv.protocol.resp.commands;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import nokv.api.Entry;
import nokv.api.TransactionTooLargeException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.KeyAccessLog;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.commands.rdb.ElementDecoder;
import nokv.protocol.resp.commands.rdb.ModuleDump;
import nokv.protocol.resp.commands.rdb.RdbReader.RdbFormatException;
import nokv.protocol.resp.commands.rdb.RdbReader;
import nokv.protocol.resp.commands.rdb.StreamDecoder;
import nokv.protocol.resp.commands.rdb.ValueCode;
import nokv.protocol.resp.commands.storage.collection.ValuePart;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.type.DecodedValue;
import nokv.protocol.resp.commands.type.RedisType;
import nokv.protocol.resp.commands.type.hash.FieldExpiryCommands;
import nokv.protocol.resp.commands.type.stream.StreamDump;
import nokv.protocol.resp.wire.RedisError;
import nokv.redis.CommandException;
import nokv.redis.ValueType;
import org.jspecify.annotations.Nullable;

/** RESTORE: reads a value in every encoding that Redis and Valkey write. */
final class RestoreKeyCommand {
  /** Bytes of a dump that count as one element before it is decoded. */
  private static final int ELEMENT_BYTES = 64;

  private RestoreKeyCommand() {}

  static void restore(Call call) {
    boolean replace = false;
    boolean absolute = false;
    long idleSeconds = -1;
    long frequency = -1;
    for (var args = call.reader(4); args.hasNext();) {
      if (args.accepts("REPLACE")) {
        replace = true;
      } else if (args.accepts("ABSTTL")) {
        absolute = true;
      } else if (frequency < 0 && args.accepts("IDLETIME", 1)) {
        idleSeconds = args.nextInteger(0, "ERR Invalid IDLETIME value, must be >= 0");
      } else if (idleSeconds < 0 && args.accepts("FREQ", 1)) {
        frequency = args.nextInteger();
        if (frequency < 0 || frequency > 255) throw new RedisError("ERR Invalid FREQ value, must be >= 0 and <= 255");
      } else {
        throw RedisError.SYNTAX;
      }
    }
    byte[] key = call.arg(1);
    if (!replace && call.keys.exists(key)) throw new RedisError("BUSYKEY Target key name already exists.");
    long ttl = call.integer(2);
    if (ttl < 0) throw new RedisError("ERR Invalid TTL value, must be >= 0");
    call.keys.limit.expect(call.arg(3).length / ELEMENT_BYTES);
    var in = RdbReader.of(call.arg(3));
    long base = absolute ? call.view.clockOffsetMillis() : call.now();
    long expiry = ttl == 0 ? 0 : base > 0 && ttl > Long.MAX_VALUE - base ? Long.MAX_VALUE : Math.max(1, ttl + base);
    if (expiry != 0 && call.keys.hasPassed(expiry)) {
      if (call.keys.remove(key)) call.addEvent(key, "del");
      call.reply().ok();
      return;
    }
    write(call, key, in);
    Entry entry = call.entry(1);
    if (expiry != 0 && entry != null) call.keys.expire(key, entry, expiry);
    call.addEvent(key, "restore");
    if (idleSeconds >= 0 || frequency >= 0) noteAccess(call, key, Math.max(0, idleSeconds), Math.max(0, frequency));
    call.reply().ok();
  }

  private static void write(Call call, byte[] key, RdbReader in) {
    DecodedValue value;
    try {
      value = read(call, key, in);
      if (!in.atEnd()) throw new RdbFormatException();
    } catch (RdbFormatException e) {
      boolean byModule = e.getCause() instanceof CommandException && !(e.getCause() instanceof RedisError);
      throw new RedisError("ERR Bad data format" + (byModule ? ": " + e.getMessage() : ""));
    }
    if (call.mayBlock() && value.byteSize(key) > HeapGuard.share(8, call.keys.maxCommitBytes())) {
      call.keys.writeAhead(() -> {
        call.changes.stopRecordingWrites();
        value.write().accept(call.keys);
      });
      return;
    }
    try {
      value.write().accept(call.keys);
    } catch (TransactionTooLargeException e) {
      throw new TransactionTooLargeException(
          e.getMessage() + ". nokv-launcher import --match copies a key of any size");
    }
  }

  private static void noteAccess(Call call, byte[] key, long idleSeconds, long frequency) {
    int db = call.keys.database();
    call.changes.afterCommit(() -> {
      long now = call.now();
      call.context.accesses()
          .record(db, key,
              new KeyAccessLog.KeyAccess(now, now - Math.min(idleSeconds, now / 1000) * 1000, (int) frequency));
    });
  }

  /** Decodes a whole value for a key. */
  private static DecodedValue read(Call call, byte[] key, RdbReader in) {
    int code = in.readByte();
    if (code == ValueCode.STRING) {
      byte[] string = in.readString();
      return new DecodedValue(List.of(List.of(string)), keys -> keys.replace(key, Metadata.string(string), 0));
    }
    if (StreamDecoder.isStream(code)) return StreamDump.read(in, code, key);
    if (code == ValueCode.MODULE) return readModuleValue(call, key, in);
    Type type = ElementDecoder.type(code);
    var parts = new ArrayList<List<byte[]>>();
    var fieldExpiries = new TreeMap<byte[], Long>(Arrays::compareUnsigned);
    ElementDecoder.decode(in, code, new ElementDecoder.Elements() {
      @Override
      public void add(List<byte[]> items) {
        parts.add(items);
      }

      @Override
      public void expireField(byte[] field, long millis) {
        if (type != Type.HASH) throw new RdbFormatException(); // members of sets cannot expire here
        fieldExpiries.put(field, millis);
      }
    });
    if (parts.isEmpty()) throw new RdbFormatException();
    checkElements(RedisType.of(type), parts);
    return new DecodedValue(parts, keys -> {
      keys.remove(key);
      for (List<byte[]> part : parts) RedisType.of(type).append(keys, key, part);
      if (!fieldExpiries.isEmpty()) FieldExpiryCommands.restore(keys, key, fieldExpiries);
    });
  }

  private static DecodedValue readModuleValue(Call call, byte[] key, RdbReader in) {
    long id = in.readLength();
    if (ModuleDump.unreadable(id, call.keys.modules) instanceof String values) {
      throw new RedisError("ERR Bad data format: no loaded module reads " + values);
    }
    var parts = new ArrayList<ValuePart>();
    ModuleDump.decode(in, id, call.keys.modules, part -> {
      for (byte[] content : part.contents()) call.keys.heap.count(content == null ? 0 : content.length);
      part.checkNames(call.keys, key);
      parts.add(part);
    });
    var records = new ArrayList<List<byte @Nullable []>>();
    for (ValuePart part : parts) records.addAll(List.of(part.names(), part.contents()));
    return new DecodedValue(records, keys -> {
      keys.remove(key);
      for (ValuePart part : parts) part.writeTo(keys, key);
    });
  }

  /** RESTORE-RECORDS: the change of a module's value, as a primary sends it. */
  static void restoreRecords(Call call) {
    ValueType type;
    try {
      type = new ValueType(call.text(2), Math.clamp(call.integer(3), 0, Integer.MAX_VALUE));
    } catch (IllegalArgumentException e) {
      throw new RedisError("ERR " + e.getMessage());
    }
    var part = new ValuePart(type, call.arg(4), new ArrayList<>(), new ArrayList<>());
    for (var args = call.reader(5); args.hasNext();) {
      boolean puts = args.accepts("PUT", 2);
      if (!puts && !args.accepts("DEL", 1)) throw RedisError.SYNTAX;
      part.names().add(args.next());
      part.contents().add(puts ? args.next() : null);
    }
    call.nameEvents("restore");
    part.writeTo(call.keys, call.arg(1));
    call.reply().ok();
  }

  /** Checks that no element occurs twice, and that the type accepts all. */
  private static void checkElements(RedisType type, List<List<byte[]>> parts) {
    parts.forEach(type::check);
    if (type.itemsPerName() == 0) return;
    var seen = new TreeSet<byte[]>(Arrays::compareUnsigned);
    for (List<byte[]> part : parts) {
      for (int i = 0; i < part.size(); i += type.itemsPerName()) {
        if (!seen.add(part.get(i))) throw new RdbFormatException();
      }
    }
  }
}
