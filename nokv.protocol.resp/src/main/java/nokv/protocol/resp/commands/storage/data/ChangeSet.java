package nokv.protocol.resp.commands.storage.data;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Timestamp;
import nokv.api.WriteBatch;
import nokv.protocol.resp.commands.storage.record.Garbage;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * What one commit changes. Every write of a record passes {@link #add}, and that of a metadata record {@link #addKey}
 * too; only what a reader needs at present is kept, so that a write without readers allocates nothing.
 *
 * <p>After the commit, the listener comes first, then the actions of {@link #afterCommit} in their order: clients get
 * messages in the order of the commands. A failed commit is forgotten when the next one begins. Not thread-safe.
 */
public final class ChangeSet {
  /**
   * A key whose metadata record was written or deleted.
   *
   * @param expiryMillis 0 = none, or deleted
   * @param fieldExpiryMillis when the next field of a hash expires; 0 = none does
   */
  public record Change(int database, byte[] key, long expiryMillis, long fieldExpiryMillis) {
    public boolean hasExpiredAt(long millis) {
      return expiryMillis != 0 && expiryMillis <= millis;
    }
  }

  /**
   * What one command has changed.
   *
   * @param number counts the commands of the commit that have changed keys, from 0
   * @param source identifies the command for answers to its client: a {@code ReplyPlace}; null = it has none
   * @param flushedDatabase -1 = all, {@link #NONE} = none
   * @param readMillis the store's time for which the command has read the keys; 0 = no listener needs it
   */
  public record Command(ChangeSet commit, int number, @Nullable Object source, List<Change> changes,
      int flushedDatabase, long readMillis) {
    public static final int NONE = -2;
  }

  /** The keyspace events of the current command. */
  public final KeyEvents events = new KeyEvents();
  public final Growth growth;
  public final Removals removals = new Removals();
  private final CommitListener listener;
  private boolean open;
  private final List<Runnable> actions = new ArrayList<>();
  private final List<Change> changes = new ArrayList<>();
  private final List<byte[]> writtenKeys = new ArrayList<>();
  private final List<byte[]> deletedKeys = new ArrayList<>();
  private final Set<ByteString> servedKeys = new HashSet<>();
  private final List<Command> commands = new ArrayList<>();
  private final List<List<KeyRange>> orphans = new ArrayList<>();
  private final List<Garbage> garbage = new ArrayList<>();
  private @Nullable WrittenRecords records;
  private boolean recordsKeys;
  private boolean flushed;
  private boolean recordsAllCommands;
  /** Raised first by every method that records something, see {@link Keyspace#effects}. */
  long effects;
  private int expiredFields;
  private int systemRecords;
  private long version;

  // The current command
  private boolean recording;
  private int firstChange;
  private int flushedDatabase = Command.NONE;

  /** @param dataSize tells whether the growth of the data is measured */
  public ChangeSet(DataSize dataSize, CommitListener listener) {
    this.growth = new Growth(dataSize);
    this.listener = listener;
  }

  // ---- the commit

  void begin() {
    open = true;
    flushed = false;
    recordsAllCommands = false;
    actions.clear();
    changes.clear();
    writtenKeys.clear();
    deletedKeys.clear();
    servedKeys.clear();
    commands.clear();
    orphans.clear();
    garbage.clear();
    events.beginCommit();
    growth.begin();
    removals.begin();
    expiredFields = 0;
    systemRecords = 0;
    version = 0;
    recordCommand(false, null, false);
    listener.onBegin(this);
  }

  void end() {
    open = false;
  }

  /** Returns true while writes are collected for a commit. */
  public boolean isOpen() {
    return open;
  }

  /** Runs an action after the commit, unless that fails, or immediately if no write is in progress. */
  public void afterCommit(Runnable action) {
    effects++;
    if (open) actions.add(action);
    else action.run();
  }

  /** Call it after the last write, before the commit. */
  public void complete(Keyspace keys) {
    listener.beforeCommit(this, keys);
    removals.mark(keys.view);
  }

  /** Like {@link #committed()}, with the version of the commit. */
  public void committed(long commitVersion) {
    version = commitVersion;
    committed();
  }

  /** Call it after the commit. */
  public void committed() {
    growth.onCommitted();
    listener.onCommitted(this);
    for (Runnable action : actions) action.run();
    actions.clear(); // they and the commands may hold large requests
    commands.clear();
    writtenKeys.clear();
    deletedKeys.clear();
  }

  /** Call it if it is unknown whether the commit, or a part of it, has taken effect. */
  public void outcomeUnknown() {
    listener.onUnknownOutcome();
  }

  // ---- what listeners read

  /** Returns the version of the commit; 0 = unknown. */
  public long commitVersion() {
    return version;
  }

  /** Returns the store's time of the commit; 0 = unknown. */
  public long commitMillis() {
    return Timestamp.physicalMillis(version);
  }

  /** Passes the following writes to this object too; null = to none. */
  public void recordWrites(@Nullable WrittenRecords target) {
    records = target;
  }

  /** Records all changed keys or, if this is off, only those of recorded commands. */
  public void recordKeys(boolean on) {
    recordsKeys = on;
  }

  /** Records the commands of this commit even without a listener: they take so long that one may come meanwhile. */
  public void recordAllCommands() {
    recordsAllCommands = true;
  }

  public boolean recordsAllCommands() {
    return recordsAllCommands;
  }

  public boolean recordsKeys() {
    return recordsKeys;
  }

  /** Notes that the requests which are blocked on a key, encoded, have seen what the commit writes to it. */
  public void addServedKey(ByteString key) {
    servedKeys.add(key);
  }

  /** Passes each encoded key that the commit has written or deleted, unless it has served the requests on that key. */
  public void forEachUnservedKey(Consumer<ByteString> action) {
    for (List<byte[]> keys : List.of(writtenKeys, deletedKeys)) {
      for (byte[] encoded : keys) {
        var key = new ByteString(encoded);
        if (!servedKeys.contains(key)) action.accept(key);
      }
    }
  }

  /** Returns true if the commit deletes a whole database. */
  public boolean hasFlushed() {
    return flushed;
  }

  /** Returns the recorded keys in the order of their writes. */
  public List<Change> changedKeys() {
    return changes;
  }

  /**
   * Returns the encoded keys whose metadata records were put. Unlike {@link #changedKeys}, they are always recorded,
   * because a WATCH can begin while the commit is on its way.
   */
  public List<byte[]> writtenKeys() {
    return writtenKeys;
  }

  /** Returns the number of writes of keys and of records outside the keyspace. A flush counts as one. */
  public int writeCount() {
    return writtenKeys.size() + deletedKeys.size() + systemRecords + (flushed ? 1 : 0);
  }

  /** Returns the recorded commands that have changed keys. */
  public List<Command> commands() {
    return commands;
  }

  /** Returns the number of hash fields that have expired and are removed. */
  public int expiredFields() {
    return expiredFields;
  }

  /** Returns the number of collections whose elements {@link #orphanDeletions} deletes. */
  public int orphanedCollections() {
    return orphans.size();
  }

  /** Returns the deletion of the elements to which no key refers after the commit. */
  public WriteBatch orphanDeletions() {
    var deletions = new WriteBatch();
    for (List<KeyRange> each : orphans) for (KeyRange range : each) deletions.deleteRange(ColumnFamily.REDIS, range);
    return deletions;
  }

  /** Returns what the commit leaves to the garbage collector, besides {@link #orphanDeletions}. */
  public List<Garbage> garbage() {
    return garbage;
  }

  // ---- writes

  /** @param value null = deleted */
  void add(StoreView view, byte[] encoded, byte @Nullable [] value, long expiryMillis, boolean isMetadata) {
    effects++;
    if (records != null) records.add(view.transaction, encoded, value, expiryMillis);
    if (isMetadata) (value == null ? deletedKeys : writtenKeys).add(encoded);
    growth.add(view, encoded, value, isMetadata);
  }

  /** @param record null = the key is deleted */
  void addKey(StoreView view, int database, byte[] key, byte @Nullable [] record, long expiryMillis) {
    effects++;
    if (!recording && !recordsKeys) return;
    changes.add(record != null && Metadata.hasExpiringFields(record)
        ? new Change(database, key, Metadata.expiryMillis(new Entry(key, record, 0, expiryMillis)),
            Metadata.nextFieldExpiryMillis(record))
        : new Change(database, key, expiryMillis, 0));
    if (record == null) events.onDeleted(database, key);
    else events.onWritten(view, database, key);
  }

  /** Records the command that makes the last change of a module's value at a replica; null = none is known */
  public void addReplicaCommand(Keyspace keys, byte[] key, @Nullable List<byte[]> command) {
    effects++;
    if (records != null) records.addCommand(keys.metadataKey(key), command);
  }

  /** Records the write of a record outside the keyspace; null = deleted. */
  void addSystemRecord(StoreView view, byte[] key, byte @Nullable [] record) {
    effects++;
    systemRecords++;
    if (records != null) records.addSystemRecord(key, view.reader.get(ColumnFamily.REDIS_SYSTEM, key) != null, record);
  }

  /** Records that all keys of a database are deleted; -1 = of all databases. */
  public void addFlush(int database) {
    effects++;
    flushed = true;
    flushedDatabase = database;
    if (records != null) records.addFlush(database);
  }

  /** Counts the bytes of records that a flush deletes; {@link Long#MAX_VALUE} = all. */
  public void addDeletedBytes(long bytes) {
    effects++;
    growth.subtract(bytes);
  }

  /** Returns true if {@link #addDeletedBytes} needs the bytes. */
  public boolean countsBytes() {
    return growth.isMeasured();
  }

  /**
   * Runs the writes of a large copy, see {@link WrittenRecords#addCopy}.
   *
   * @param movedBytes the growth to count if the copy moves the value
   */
  public void addCopy(WrittenRecords.Copy copy, boolean repeatable, long movedBytes, Runnable write) {
    long before = growth.bytes();
    if (records == null) write.run();
    else records.addCopy(copy, repeatable, write);
    if (copy.moves()) growth.set(before + movedBytes);
  }

  /** Records no further writes, because they are too many for the memory. Replicas need a new copy then. */
  public void stopRecordingWrites() {
    records = null;
    afterCommit(this::outcomeUnknown);
  }

  public void addExpiredFields(int count) {
    effects++;
    expiredFields += count;
  }

  /** Records the elements of one collection, to which no key refers after the commit */
  public void addOrphans(List<KeyRange> elements) {
    effects++;
    orphans.add(elements);
  }

  /** See {@link Garbage}. */
  public void addGarbage(KeyRange records, long dueMillis) {
    effects++;
    garbage.add(new Garbage(records, dueMillis));
  }

  /** Notes when a written value or its fields expire. */
  void addExpiring(byte[] metadataKey, byte[] record, long expiryMillis) {
    if (growth.isMeasured()) growth.expectDecrease(Metadata.firstExpiryMillis(record, expiryMillis));
    long due = Garbage.dueMillis(record, expiryMillis);
    if (due != 0) addGarbage(RedisKey.records(metadataKey), due);
  }

  // ---- the current command

  /**
   * Begins or ends the recording of a command.
   *
   * @param event name of the events for changed keys, see {@link KeyEvents#nameNext}; null = record no events
   * @param asksWhetherNew true if keys that did not exist get an event {@code new} too
   */
  public void recordCommand(boolean on, @Nullable String event, boolean asksWhetherNew) {
    recording = on;
    flushedDatabase = Command.NONE;
    firstChange = changes.size();
    events.beginCommand(event, asksWhetherNew);
  }

  public boolean isRecording() {
    return recording;
  }

  /** Returns true if the command has changed a key or flushed a database. */
  public boolean hasChanged() {
    return firstChange < changes.size() || flushedDatabase != Command.NONE;
  }

  /** Adds what the command has changed to {@link #commands}. */
  public Command addCommand(@Nullable Object source, long readMillis) {
    effects++;
    var command = new Command(this, commands.size(), source, List.copyOf(changes.subList(firstChange, changes.size())),
        flushedDatabase, readMillis);
    if (!command.changes.isEmpty()) commands.add(command);
    return command;
  }
}
