package nokv.protocol.resp.replication.replica;

import static nokv.protocol.resp.wire.ByteString.ascii;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.protocol.resp.commands.rdb.RdbFileReader;
import nokv.protocol.resp.commands.storage.collection.ValuePart;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Modules;
import nokv.protocol.resp.commands.storage.record.LongElement;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.type.RedisType;
import nokv.protocol.resp.commands.type.stream.StreamLoader;
import nokv.protocol.resp.commands.type.string.StringValue;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.runtime.text.Keys;
import org.jspecify.annotations.Nullable;

/**
 * Writes the keys of an RDB file to the store. The parts of a large value may be in several commits; until the last one
 * the key is recorded as {@link PartialImportRecord}.
 */
final class KeyLoader extends StreamLoader implements RdbFileReader.Contents {
  /** Approximate bytes that a change holds besides its arguments. */
  private static final int CHANGE_BYTES = 100;
  /** The store's key for an element has its version too, and the score of a member or the expiry of a field. */
  private static final int ELEMENT_KEY_BYTES = 2 * Long.BYTES;

  /** The current key. */
  private static final class Target {
    final int database;
    final byte[] key;
    final @Nullable Type type;
    final long expiryMillis;
    /** Set by the first change: the key exists and stays as it is. */
    boolean skipped;
    /** True for a string that was written at once, with its expiry. */
    boolean whole;

    Target(int database, byte[] key, @Nullable Type type, long expiryMillis) {
      this.database = database;
      this.key = key;
      this.type = type;
      this.expiryMillis = expiryMillis;
    }
  }

  private final ChangeApplier applier;
  private final CommandReplayer commands;
  private final KeySelection selection;
  private final ImportReport report;
  /** Null = the current key is not imported. */
  private @Nullable Target target;
  /** True while a key is read that the selection excludes. */
  private boolean excluded;
  private boolean begun;
  /** True if the record of the unfinished key was written. */
  private boolean recorded;

  KeyLoader(ChangeApplier applier, CommandReplayer commands, KeySelection selection, ImportReport report) {
    this.applier = applier;
    this.commands = commands;
    this.selection = selection;
    this.report = report;
  }

  @Override
  public void beginKey(int database, byte[] key, @Nullable Type type, long expiryMillis) {
    begun = false;
    target = null;
    excluded = !selection.includes(database, key);
    if (excluded || type == null) return;
    if (database >= ServerSettings.DATABASES) {
      report.leaveOut("keys of databases above " + (ServerSettings.DATABASES - 1));
      return;
    }
    if (RedisKey.metadata(key, database).length > KvStore.MAX_KEY_BYTES) {
      report.leaveOut("keys longer than " + KvStore.MAX_KEY_BYTES + " bytes");
      return;
    }
    target = new Target(database, key, type, expiryMillis);
  }

  /** @param change the effect on the current key */
  private void add(long size, BiConsumer<Keyspace, byte[]> change) {
    Target current = target;
    if (current == null) return;
    boolean first = !begun;
    begun = true;
    applier.add(CHANGE_BYTES + size, RedisKey.metadata(current.key, current.database), keys -> {
      keys.database(current.database);
      if (first) {
        current.skipped = !prepare(keys, current.key);
        if (!current.skipped) keys.changes.afterCommit(report::countKey);
      }
      if (!current.skipped) change.accept(keys, current.key);
    });
    if (!applier.isFull()) return;
    recorded = true;
    applier.add(0, keys -> {
      if (!current.skipped) PartialImportRecord.put(keys, current.database, current.key);
    });
    applier.commit();
    applier.add(0, keys -> {
      if (!current.skipped) PartialImportRecord.requireKey(keys, current.database, current.key);
    });
  }

  /** Treats an existing key as the selection says. Returns false if it stays. */
  private boolean prepare(Keyspace keys, byte[] key) {
    switch (selection.existing()) {
      case REPLACE -> keys.remove(key);
      case SKIP -> {
        if (!keys.exists(key)) return true;
        keys.changes.afterCommit(() -> report.leaveOut(ImportReport.EXISTING_KEYS));
        return false;
      }
      case REFUSE -> {
        if (keys.exists(key)) {
          throw new InvalidArgumentException("key \"" + Keys.format(key) + "\" of database " + keys.database()
              + " exists; repeat with --skip to keep existing keys, or with --replace to overwrite them");
        }
      }
    }
    return true;
  }

  /** Deletes the parts of the current key, because the rest of its value is damaged. */
  void deletePartialKey() {
    Target current = target;
    if (current == null || !begun) return;
    applier.add(0, keys -> {
      keys.database(current.database);
      if (!current.skipped) keys.remove(current.key);
      PartialImportRecord.delete(keys);
    });
  }

  @Override
  public void endKey() {
    endStreamPart();
    excluded = false;
    Target current = target;
    if (current == null) return;
    long expiry = current.expiryMillis;
    if (expiry != 0 && !current.whole) {
      add(0, (keys, key) -> {
        Entry entry = keys.entry(key);
        if (entry != null) keys.expire(key, entry, keys.view.toStoreTime(expiry));
      });
    }
    if (recorded) applier.add(0, PartialImportRecord::delete);
    recorded = false;
    target = null;
    if (applier.isFull()) applier.commit();
  }

  @Override
  public void string(byte[] value) {
    if (target != null) target.whole = true;
    long expiry = target == null ? 0 : target.expiryMillis;
    add(value.length, (keys, key) -> keys.put(key, Metadata.string(value), keys.view.toStoreTime(expiry)));
  }

  @Override
  public void stringPart(long offset, byte[] bytes) {
    // Each piece has a copy of the key.
    long keyBytes = target == null ? 0 : (target.key.length + CHANGE_BYTES) * (bytes.length / 1024L);
    add(bytes.length + keyBytes, (keys, key) -> {
      var string = StringValue.findOrCreate(keys, key);
      string.write(offset, bytes);
      string.save();
    });
  }

  @Override
  public void add(List<byte[]> items) {
    Target current = target;
    if (current == null) return;
    RedisType type = RedisType.of(Objects.requireNonNull(current.type));
    List<byte[]> fitting = type.itemsPerName() == 0 ? items : withoutLongElements(current, items, type.itemsPerName());
    if (fitting.isEmpty()) return;
    add(size(fitting), (keys, key) -> type.append(keys, key, fitting));
  }

  /** @param step the number of items of each element, the first of which is a part of its key in the store */
  private List<byte[]> withoutLongElements(Target current, List<byte[]> items, int step) {
    int room = KvStore.MAX_KEY_BYTES - RedisKey.metadata(current.key, current.database).length - ELEMENT_KEY_BYTES;
    if (room >= LongElement.STORED_BYTES) return items;
    String reason = "fields and members longer than " + KvStore.MAX_KEY_BYTES + " bytes with their key";
    var fitting = new ArrayList<byte[]>(items.size());
    for (int i = 0; i < items.size(); i += step) {
      if (items.get(i).length <= room) fitting.addAll(items.subList(i, i + step));
      else report.leaveOut(reason);
    }
    return fitting;
  }

  @Override
  public void part(ValuePart part) {
    long size = part.header().length + size(part.names());
    for (byte[] content : part.contents()) size += content == null ? 0 : content.length;
    add(size, part::writeTo);
  }

  @Override
  public Modules modules() {
    return commands.modules();
  }

  @Override
  public void expireField(byte[] field, long millis) {
    Target current = target;
    if (current == null) return;
    if (current.type != Type.HASH) {
      report.leaveOut("expiry of members of sets and sorted sets");
      return;
    }
    Consumer<Keyspace> command = commands.change(current.database, ascii("HPEXPIREAT"), current.key,
        RedisNumbers.format(millis), ascii("FIELDS"), ascii("1"), field);
    if (command != null) add(field.length, (keys, key) -> command.accept(keys));
  }

  @Override
  protected void addStreamPart(List<byte[]> stored, BiConsumer<Keyspace, byte[]> write) {
    add(size(stored), write);
  }

  private static long size(List<byte[]> items) {
    return items.stream().mapToLong(item -> item.length + CHANGE_BYTES).sum();
  }

  @Override
  public void writtenBy(String redisVersion) {
    commands.setSourceVersion(redisVersion);
  }

  @Override
  public void library(byte[] code) {
    Consumer<Keyspace> command = commands.change(0, ascii("FUNCTION"), ascii("LOAD"), ascii("REPLACE"), code);
    if (command != null) applier.add(code.length, command);
  }

  @Override
  public void leaveOut(String what) {
    if (!excluded) report.leaveOut(what);
  }
}
