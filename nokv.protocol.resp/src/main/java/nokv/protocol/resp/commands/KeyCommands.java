package nokv.protocol.resp.commands;

import static nokv.protocol.resp.commands.call.RedisCommand.Handler.withoutChanges;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Snapshot;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.CursorTable.Cursor;
import nokv.protocol.resp.commands.call.KeyAccessLog;
import nokv.protocol.resp.commands.call.KeySpec;
import nokv.protocol.resp.commands.call.ScanCursors;
import nokv.protocol.resp.commands.database.DatabaseOperations;
import nokv.protocol.resp.commands.database.SwapCheck;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.count.KeyCounter;
import nokv.protocol.resp.commands.storage.data.KeyIterator;
import nokv.protocol.resp.commands.storage.data.StoreView;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.ExpireOption;
import nokv.protocol.resp.commands.type.ScanOptions;
import nokv.protocol.resp.commands.type.StoredValue;
import nokv.protocol.resp.commands.type.string.StringSplitter;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/** Commands on keys of any type. */
public final class KeyCommands {
  static final int DATABASES = ServerSettings.DATABASES;

  private KeyCommands() {}

  public static void bind(CommandTableBuilder commands) {
    commands.add("del unlink", KeyCommands::del);
    commands.add("exists", KeyCommands::exists);
    commands.add("touch", KeyCommands::touch);
    commands.add("expire", call -> expire(call, ExpireOption.EX));
    commands.add("pexpire", call -> expire(call, ExpireOption.PX));
    commands.add("expireat", call -> expire(call, ExpireOption.EXAT));
    commands.add("pexpireat", call -> expire(call, ExpireOption.PXAT));
    commands.add("ttl", call -> replyExpiry(call, true, 1000));
    commands.add("pttl", call -> replyExpiry(call, true, 1));
    commands.add("expiretime", call -> replyExpiry(call, false, 1000));
    commands.add("pexpiretime", call -> replyExpiry(call, false, 1));
    commands.add("persist", KeyCommands::persist);
    commands.add("type", KeyCommands::type);
    commands.add("rename", withoutChanges(1, KeyCommands::rename));
    commands.add("renamenx", withoutChanges(1, call -> call.reply().integer(rename(call, false) ? 1 : 0)));
    commands.add("copy", withoutChanges(1, KeyCommands::copy));
    commands.add("move", withoutChanges(1, KeyCommands::move));
    commands.add("dump", withoutChanges(1, KeyCommands::dump));
    commands.add("restore restore-asking", RestoreKeyCommand::restore);
    commands.add("restore-records", RestoreKeyCommand::restoreRecords);
    commands.add("sort", SortCommand::sort, SortCommand::access);
    commands.add("sort_ro", SortCommand::sort);
    commands.add("randomkey", KeyCommands::randomkey);
    commands.add("scan", KeyCommands::scan);
    commands.add("keys", KeyCommands::keys);
    commands.add("object|encoding", ObjectCommands::encoding);
    commands.add("object|freq", ObjectCommands::freq);
    commands.add("object|idletime", ObjectCommands::idletime);
    commands.add("object|refcount", ObjectCommands::refcount);
  }

  private static void del(Call call) {
    long deleted = 0;
    for (int i = 1; i < call.count(); i++) {
      if (call.keys.remove(call.arg(i))) deleted++;
    }
    call.reply().integer(deleted);
  }

  private static void touch(Call call) {
    long now = call.now();
    for (int i = 1; i < call.count(); i++) {
      call.context.accesses().record(call.keys.database(), call.arg(i), new KeyAccessLog.KeyAccess(now, now, 0));
    }
    exists(call);
  }

  private static void exists(Call call) {
    if (call.count() == 2) call.reply().integer(call.record(1) == null ? 0 : 1);
    else call.reply().integer(call.keys.countExisting(call.args(), 1));
  }

  private static void dump(Call call) {
    call.view.pinSnapshot();
    Entry entry = call.entry(1);
    if (entry == null) call.reply().nil();
    else call.reply().bulk(new StoredValue(call.keys, call.arg(1), entry).payload());
  }

  private static void type(Call call) {
    byte[] record = call.record(1);
    call.reply().simple(record == null ? "none" : Metadata.typeName(record));
  }

  private static void expire(Call call, ExpireOption unit) {
    boolean nx = false;
    boolean xx = false;
    boolean gt = false;
    boolean lt = false;
    for (int i = 3; i < call.count(); i++) {
      switch (call.upper(i)) {
        case "NX" -> nx = true;
        case "XX" -> xx = true;
        case "GT" -> gt = true;
        case "LT" -> lt = true;
        default -> throw new RedisError("ERR Unsupported option " + call.text(i));
      }
    }
    if (nx && (xx || gt || lt)) {
      throw new RedisError("ERR NX and XX, GT or LT options at the same time are not compatible");
    }
    if (gt && lt) throw new RedisError("ERR GT and LT options at the same time are not compatible");
    long moment = unit.toMillis(call, call.arg(2));
    Entry entry = call.entry(1);
    long current = entry == null ? 0 : Metadata.expiryMillis(entry);
    boolean apply = entry != null && !(nx && current != 0) && !(xx && current == 0)
        && !(gt && (current == 0 || moment <= current)) && !(lt && current != 0 && moment >= current);
    if (entry != null && apply) {
      if (call.keys.hasPassed(moment)) {
        call.keys.remove(call.arg(1));
      } else {
        StringSplitter.splitIfLarge(call.keys, call.arg(1), entry);
        call.keys.expire(call.arg(1), entry, moment);
      }
    }
    call.reply().integer(apply ? 1 : 0);
  }

  /** Replies the time that a key has left, or its expiry by this machine's clock, rounded to a unit. */
  private static void replyExpiry(Call call, boolean remaining, long unitMillis) {
    Entry entry = call.entry(1);
    long expiry = entry == null ? 0 : Metadata.expiryMillis(entry);
    if (expiry == 0) {
      call.reply().integer(entry == null ? -2 : -1);
      return;
    }
    long millis = Math.max(0, expiry - (remaining ? call.now() : call.view.clockOffsetMillis()));
    // unsigned, because the rounding can exceed the greatest expiry
    call.reply().integer(Long.divideUnsigned(millis + unitMillis / 2, unitMillis));
  }

  private static void persist(Call call) {
    Entry entry = call.entry(1);
    boolean had = entry != null && Metadata.expiryMillis(entry) != 0;
    if (entry != null && had) {
      StringSplitter.splitIfLarge(call.keys, call.arg(1), entry);
      call.keys.expire(call.arg(1), entry, 0);
    }
    call.reply().integer(had ? 1 : 0);
  }

  private static void rename(Call call) {
    rename(call, true);
    call.reply().ok();
  }

  private static boolean rename(Call call, boolean replace) {
    Entry source = call.entry(1);
    if (source == null) throw RedisError.NO_SUCH_KEY;
    boolean same = java.util.Arrays.equals(call.arg(1), call.arg(2));
    if (same || !replace && call.keys.exists(call.arg(2))) return false;
    copyValue(call, source, call.keys.database(), call.arg(2));
    call.keys.remove(call.arg(1));
    call.addEvent(call.arg(1), "rename_from");
    call.addEvent(call.arg(2), "rename_to");
    return true;
  }

  private static void copy(Call call) {
    int from = call.keys.database();
    int to = from;
    boolean replace = false;
    for (var args = call.reader(3); args.hasNext();) {
      if (args.accepts("REPLACE")) replace = true;
      else if (args.accepts("DB", 1)) to = database(args.nextInteger());
      else throw RedisError.SYNTAX;
    }
    if (to == from && java.util.Arrays.equals(call.arg(1), call.arg(2))) {
      throw new RedisError("ERR source and destination objects are the same");
    }
    Entry source = call.entry(1);
    boolean copied = source != null && copyIfAbsent(call, source, to, call.arg(2), replace);
    if (copied) call.changes.events.add(to, call.arg(2), "copy_to");
    call.reply().integer(copied ? 1 : 0);
  }

  private static void move(Call call) {
    int from = call.keys.database();
    int to = database(call.integer(2));
    if (to == from) throw new RedisError("ERR source and destination objects are the same");
    Entry source = call.entry(1);
    boolean moved = source != null && copyIfAbsent(call, source, to, call.arg(1), false);
    if (moved) {
      call.keys.remove(call.arg(1));
      call.addEvent(call.arg(1), "move_from");
      call.changes.events.add(to, call.arg(1), "move_to");
    }
    call.reply().integer(moved ? 1 : 0);
  }

  private static boolean copyIfAbsent(Call call, Entry source, int to, byte[] target, boolean replace) {
    int from = call.keys.database();
    call.keys.database(to);
    boolean free = replace || !call.keys.exists(target);
    call.keys.database(from);
    if (free) copyValue(call, source, to, target);
    return free;
  }

  /** Copies the value of argument 1 to another key, with its expiry. */
  private static void copyValue(Call call, Entry source, int to, byte[] target) {
    boolean single = !Metadata.hasElements(source.value());
    int from = call.keys.database();
    call.keys.database(to);
    call.keys.remove(target);
    if (single) call.keys.put(target, source.value(), source.expiryMillis());
    call.keys.database(from);
    if (single) return;
    RedisCollection value = RedisCollection.of(call.keys, call.arg(1), source);
    if (call.mayBlock()) value.copyAhead(to, target, KeySpec.writes(call.command().keySpecs().getFirst().flags()));
    else value.copyTo(to, target);
  }

  public static void swapdb(Call call) {
    int first = database(call, 1, "first");
    int second = database(call, 2, "second");
    if (first != second) {
      int both = 1 << first | 1 << second;
      if (call.prepared() instanceof SwapCheck checked) checked.throwIfRefused();
      else if (call.prepare(new SwapCheck(call.keys, both))) return;
      else SwapCheck.check(call.keys, both);
      DatabaseOperations.swap(call.keys, first, second);
    }
    call.reply().ok();
  }

  private static int database(Call call, int i, String which) {
    long index = RedisNumbers.parseInteger(call.arg(i), new RedisError("ERR invalid " + which + " DB index"));
    if (index < 0 || index >= DATABASES) throw RedisError.DB_INDEX;
    return (int) index;
  }

  private static void randomkey(Call call) {
    call.reply().bulkOrNil(call.context.counter().randomKey(call.keys, call.context.random()));
  }

  private static void keys(Call call) {
    var pattern = new Glob(call.arg(1));
    var found = new ArrayList<byte[]>();
    try (KeyIterator iterator = call.keys.keyIterator(KeyRange.prefix(RedisKey.prefix(pattern.literalPrefix())))) {
      while (iterator.next()) {
        byte[] key = iterator.key();
        if (pattern.matches(key)) found.add(key);
      }
    }
    call.reply().bulks(found);
  }

  /**
   * Checks a database index.
   *
   * @throws RedisError if there is no such database
   */
  public static int database(long index) {
    if (index < Integer.MIN_VALUE || index > Integer.MAX_VALUE) {
      throw new RedisError("ERR value is out of range, value must between -2147483648 and 2147483647");
    }
    if (index < 0 || index >= DATABASES) throw RedisError.DB_INDEX;
    return (int) index;
  }

  /** Executes FLUSHDB, or with database -1 FLUSHALL. */
  public static void flush(Call call, int db) {
    if (call.count() > 2 || call.count() == 2 && !call.is(1, "ASYNC") && !call.is(1, "SYNC")) throw RedisError.SYNTAX;
    long before = currentVersion(call.keys.view);
    DatabaseOperations.flush(call.keys, db);
    KeyCounter counter = call.context.counter();
    call.changes.afterCommit(() -> counter.forget(db));
    EventLog events = call.context.environment().events();
    call.changes.afterCommit(() -> events.report(EventLog.Level.INFO, "keys-flushed",
        (db < 0 ? "FLUSHALL has deleted all keys" : "FLUSHDB has deleted the keys of database " + db)
            + ". If a backup series runs, get them back with restore --at " + before));
    call.reply().ok();
  }

  private static long currentVersion(StoreView view) {
    if (view.isTransaction()) return view.startVersion();
    try (Snapshot snapshot = view.store.snapshot()) {
      return snapshot.timestamp();
    }
  }

  private static void scan(Call call) {
    long cursor = ScanOptions.cursor(call.arg(1));
    var options = ScanOptions.parse(call, 2, true);
    Glob pattern = options.pattern();
    var range = KeyRange.prefix(RedisKey.prefix(pattern == null ? new byte[0] : pattern.literalPrefix()));
    var keys = new ScannedKeys(call, range);
    Cursor page = call.context.scans().resolve(call, cursor, keys);
    if (page == null) {
      ScanOptions.reply(call, cursor, List.of());
      return;
    }
    var found = new ArrayList<byte[]>();
    byte[] rest = rest(range, page.position()) instanceof KeyRange left
        ? scan(call, left, page.progress().pageSize(options.count()), options, found)
        : null;
    ScanOptions.reply(call, rest == null ? 0 : call.context.scans().next(call, page, options.count(), rest, keys),
        found);
  }

  /** The keys of the selected database within an encoded range. */
  public record ScannedKeys(Call call, KeyRange range) implements ScanCursors.Elements {
    @Override
    public void visit(byte[] start, Predicate<byte[]> visitor) {
      if (!(rest(range, start) instanceof KeyRange left)) return;
      try (KeyIterator iterator = call.keys.keyIterator(left)) {
        while (iterator.next()) if (!visitor.test(iterator.encodedKey())) return;
      }
    }

    @Override
    public long size(long sinceMillis) {
      return call.context.scans().keyCounter.size(call.keys.database(), sinceMillis);
    }
  }

  /** Returns the part of a range from a position on; null = it is empty. */
  private static @Nullable KeyRange rest(KeyRange range, byte[] position) {
    byte[] start = java.util.Arrays.compareUnsigned(position, range.start()) < 0 ? range.start() : position;
    byte[] end = range.end();
    return end != null && java.util.Arrays.compareUnsigned(start, end) >= 0 ? null : new KeyRange(start, end);
  }

  /**
   * Examines up to {@code size} keys and collects the matching ones.
   *
   * @return position to continue at, or null at the end
   */
  private static byte @Nullable [] scan(Call call, KeyRange range, long size, ScanOptions options,
      List<byte[]> found) {
    try (KeyIterator iterator = call.keys.keyIterator(range)) {
      for (long seen = 0; iterator.next(); seen++) {
        if (seen == size) return iterator.encodedKey();
        byte[] key = iterator.key();
        if (options.matches(key)
            && (options.type() == null || Metadata.typeName(iterator.record()).equalsIgnoreCase(options.type()))) {
          found.add(key);
        }
      }
      return null;
    }
  }
}
