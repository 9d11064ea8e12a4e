package nokv.protocol.resp.commands.module;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandContext;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.storage.collection.MemberCollection;
import nokv.protocol.resp.commands.storage.collection.ModuleCollection;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.type.ElementScan;
import nokv.protocol.resp.commands.type.string.StringValue;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.redis.CommandBinder;
import nokv.redis.CommandException;
import nokv.redis.RecordCursor;
import nokv.redis.RedisValue;
import nokv.redis.Reply;
import nokv.redis.Scan;
import nokv.redis.SortedSetValue;
import nokv.redis.ValueType;
import nokv.spi.internal.MemoryOnly;
import nokv.spi.internal.RerunException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes a {@link Call} with the values of {@code nokv.redis}, which need the packages of the types. During a
 * {@link #run} it has one {@link OpenKey} for each collection that a writing command uses, so that a key named twice is
 * one value, and saves those that were changed.
 */
public final class ServerCall extends Call {
  private static final Logger LOG = LoggerFactory.getLogger(ServerCall.class);
  /** Bytes of {@link #reserve} that take about as long as reading one record. */
  private static final int BYTES_PER_ELEMENT = 1024;

  /** The command of the handler that has this call; null = it is the call of a batch. */
  private @Nullable RedisCommand handled;
  private boolean mayWrite;
  private boolean running;
  /** In the order of their first use; null = there is none. */
  private @Nullable Map<ByteString, OpenKey> openKeys;
  private @Nullable List<RecordCursor> cursors;
  private @Nullable List<Runnable> actions;
  /** Positions of the declared keys, and of those that may be written; null = not needed so far. */
  private @Nullable BitSet declared;
  private @Nullable BitSet writable;
  /** Position of the string that was used last; 0 = none. It is saved before any other use of a key. */
  private int stringPosition;
  /** Null = the key at that position does not exist. */
  private @Nullable StringValue openString;
  private boolean stringChanged;
  private long reservedBytes;
  private boolean changed;

  public ServerCall(CommandContext context, Keyspace keys) {
    super(context, keys);
  }

  private ServerCall(ServerCall batch) {
    super(batch);
    handled = batch.command();
    mayWrite = batch.mayWrite();
    running = true;
  }

  // ---- one run of a handler

  /** The handler gets a call of its own: if it kept this one, it would see the requests of other clients. */
  @Override
  protected void run(CommandBinder.Handler handler) {
    var own = new ServerCall(this);
    try {
      own.runOnce(handler);
    } finally {
      own.returnTo(this);
    }
  }

  private void runOnce(CommandBinder.Handler handler) {
    long start = reply().mark();
    reply().expect(1);
    try {
      try {
        if (command().module() == null) handler.run(this);
        else MemoryOnly.runPlugin(() -> runPlugin(handler));
      } catch (CommandException e) {
        // A handler cannot foresee this error, and an error reply would commit half of an SMOVE or a STORE.
        if (changed && command().module() == null && e.equals(RedisError.KEY_TOO_LONG)) {
          throw new InvalidArgumentException(e.text().substring("ERR ".length()));
        }
        complete(); // records must not be written without their metadata record
        throw e instanceof RedisError own ? own : new RedisError(e.text());
      }
      boolean acted = changed || reply().mark() > start;
      if (!isBlocked()) reply().checkComplete(start);
      else if (acted) throw new IllegalStateException("it blocks after a change or a reply");
      complete();
    } catch (RedisError | NoKVException | RerunException | ReplyWriter.OutputLimitException e) {
      takeWait();
      throw e;
    } catch (RuntimeException | LinkageError | AssertionError | StackOverflowError e) {
      takeWait();
      throw failure(command(), e);
    } finally {
      endRun();
    }
  }

  /** A command that has exceeded its limit runs again, even if its handler has caught the exception. */
  private void runPlugin(CommandBinder.Handler handler) {
    try {
      handler.run(this);
    } catch (RuntimeException e) {
      if (!keys.limit.isExceeded()) throw e;
    }
    if (keys.limit.isExceeded()) keys.limit.exceed();
  }

  /** Logs the failure of a module's code, and returns the exception that undoes the command. */
  static NoKVException failure(RedisCommand command, Throwable cause) {
    String what = "command " + command.name() + (command.module() == null ? "" : " of module " + command.module());
    LOG.error("{} failed", what, cause);
    return new NoKVException(what + " failed: " + cause, cause);
  }

  /** Makes the run take effect with the next commit. */
  private void complete() {
    saveChanges();
    if (actions != null) for (Runnable action : actions) changes.afterCommit(action);
  }

  private void saveChanges() {
    closeString();
    if (openKeys != null) for (OpenKey key : openKeys.values()) key.save();
  }

  private void endRun() {
    running = false;
    reply().expect(0);
    while (cursors != null && !cursors.isEmpty()) cursors.getLast().close();
  }

  void checkOpen() {
    if (!running) throw over();
  }

  @Override
  public RedisCommand command() {
    return handled != null ? handled : super.command();
  }

  /** Closes a cursor with this call, unless the handler does. */
  void onOpened(RecordCursor cursor) {
    if (cursors == null) cursors = new ArrayList<>();
    cursors.add(cursor);
  }

  void onClosed(RecordCursor cursor) {
    Objects.requireNonNull(cursors).remove(cursor);
  }

  @Override
  public void reserve(long bytes) {
    checkOpen();
    long counted = reservedBytes / BYTES_PER_ELEMENT;
    reservedBytes += bytes;
    keys.limit.count(reservedBytes / BYTES_PER_ELEMENT - counted);
    keys.heap.expect(bytes);
  }

  @Override
  public void expectWrites(int position, long records) {
    keys.expectWrites(key(position), records);
  }

  // ---- declared keys

  /** Returns the key at a position, which the command table must declare. */
  private byte[] key(int position) {
    checkOpen();
    byte[] key = arg(position);
    if (position == 1 && command().startsWithKey() || declaredKeys().get(position)) return key;
    throw new RedisError("ERR argument " + position + " is no key of this '" + name() + "' command");
  }

  private BitSet declaredKeys() {
    if (declared == null) {
      declared = new BitSet();
      writable = new BitSet();
      for (RedisCommand.KeyUse use : command().keyUses(args())) {
        declared.set(use.position());
        if (!use.flags().contains("RO")) writable.set(use.position());
      }
    }
    return declared;
  }

  private boolean isWritable(int position) {
    if (!mayWrite()) return false;
    boolean first = position == 1 && command().startsWithKey();
    if (first && !command().keySpecs().getFirst().flags().contains("RO")) return true;
    return declaredKeys().get(position) && Objects.requireNonNull(writable).get(position);
  }

  /** @param allowed true if the command may write the key */
  void beginChange(boolean allowed) {
    if (!allowed) throw new IllegalStateException("it changes a key that the command table declares as only read");
    changed = true;
  }

  @Override
  public boolean mayWrite() {
    if (handled != null) return mayWrite;
    return (command().has(Flag.WRITE) || command().has(Flag.MAY_REPLICATE) && !context.settings().isStandby())
        && view.isTransaction();
  }

  // ---- values

  @Override
  public @Nullable String type(int position) {
    byte[] key = key(position);
    closeString();
    OpenKey open = opened(key);
    if (open != null) return open.collection.isEmpty() ? null : open.typeName();
    view.pinSnapshot();
    return keys.record(key) instanceof byte[] record ? Metadata.typeName(record) : null;
  }

  @Override
  public @Nullable RedisValue find(int position, ValueType type) {
    checkOpen();
    view.pinSnapshot();
    return peek(position, type);
  }

  @Override
  public @Nullable RedisValue peek(int position, ValueType type) {
    OpenValue value = value(position, type, false);
    return value == null || value.collection.isEmpty() ? null : value;
  }

  @Override
  public RedisValue findOrCreate(int position, ValueType type) {
    if (!mayWrite()) throw new IllegalStateException("a command that only reads cannot create a value");
    return Objects.requireNonNull(value(position, type, true));
  }

  @SuppressWarnings("ReferenceEquality") // the one type that is not a module's
  private @Nullable OpenValue value(int position, ValueType type, boolean creates) {
    byte[] key = key(position);
    if (reopen(position, type.name()) instanceof OpenValue open) return open;
    RedisCollection found = type == ValueType.SET
        ? creates ? MemberCollection.findOrCreate(keys, key, Type.SET) : MemberCollection.find(keys, key, Type.SET)
        : creates ? ModuleCollection.findOrCreate(keys, key, type) : ModuleCollection.find(keys, key, type);
    if (found == null) return null;
    if (found instanceof ModuleCollection stored && stored.typeVersion > type.version()) {
      throw new RedisError("ERR the key has version " + stored.typeVersion + " of type " + type.name()
          + ", but its module reads up to version " + type.version() + "; install a newer plugin");
    }
    return open(position, new OpenValue(this, found, type, view.hasSnapshot()));
  }

  @Override
  public SortedSetValue sortedSet(int position) {
    byte[] key = key(position);
    if (reopen(position, "zset") instanceof OpenSortedSet open) return open;
    view.pinSnapshot();
    return open(position, new OpenSortedSet(this, MemberCollection.findOrCreate(keys, key, Type.ZSET)));
  }

  @Override
  public Scan scan(int cursor) {
    return new ValueScan(this, cursor);
  }

  private static final class ValueScan extends ElementScan implements Scan {
    ValueScan(Call call, int cursor) {
      super(call, cursor);
    }

    @Override
    public void replyPage(@Nullable RedisValue value, @Nullable UnaryOperator<byte[]> shown) {
      var open = (OpenValue) value;
      if (open != null) open.checkSnapshot();
      replyPage(open == null ? null : open.collection, open == null ? 0 : open.kind, shown);
    }
  }

  private @Nullable OpenKey opened(byte[] key) {
    return openKeys == null ? null : openKeys.get(new ByteString(key));
  }

  /** Returns the open value at a position if it has this type. An empty one of another type is dropped. */
  private @Nullable OpenKey reopen(int position, String type) {
    closeString();
    OpenKey open = opened(arg(position));
    if (open == null) return null;
    if (open.typeName().equals(type)) {
      open.writable |= isWritable(position);
      return open;
    }
    if (!open.collection.isEmpty()) throw RedisError.WRONG_TYPE;
    open.save();
    drop(arg(position));
    return null;
  }

  private <K extends OpenKey> K open(int position, K opened) {
    if (!mayWrite()) return opened;
    if (openKeys == null) openKeys = LinkedHashMap.newLinkedHashMap(2);
    openKeys.put(new ByteString(arg(position)), opened);
    opened.writable = isWritable(position);
    return opened;
  }

  private void drop(byte[] key) {
    if (openKeys != null && openKeys.remove(new ByteString(key)) instanceof OpenKey open) open.drop();
  }

  @Override
  public byte @Nullable [] string(int position) {
    return openString(position) instanceof StringValue string ? string.bytes() : null;
  }

  @Override
  public int stringLength(int position) {
    return openString(position) instanceof StringValue string ? (int) string.length() : 0;
  }

  @Override
  public byte[] stringRange(int position, int offset, int length) {
    Objects.checkFromIndexSize(offset, length, stringLength(position));
    return openString == null ? new byte[0] : openString.bytes(offset, (long) offset + length);
  }

  @Override
  public void setString(int position, byte[] string) {
    StringValue old = openString(position);
    beginChange(isWritable(position));
    if (old == null) keys.put(arg(position), Metadata.string(string), 0);
    else old.replace(string);
    stringChanged = old != null;
    closeString();
  }

  @Override
  public void setStringRange(int position, int offset, byte[] part) {
    Objects.checkFromIndexSize(offset, part.length, stringLength(position));
    if (part.length == 0) return;
    beginChange(isWritable(position));
    Objects.requireNonNull(openString).write(offset, part);
    stringChanged = true;
  }

  private @Nullable StringValue openString(int position) {
    byte[] key = key(position);
    if (position == stringPosition) return openString;
    reopen(position, "string");
    view.pinSnapshot();
    openString = StringValue.find(keys, key);
    stringPosition = position;
    return openString;
  }

  private void closeString() {
    if (stringChanged) Objects.requireNonNull(openString).save();
    stringChanged = false;
    stringPosition = 0;
  }

  @Override
  public boolean delete(int position) {
    byte[] key = key(position);
    beginChange(isWritable(position));
    OpenKey open = opened(key);
    boolean existed = open != null && !open.collection.isEmpty();
    drop(key);
    closeString();
    boolean stored = keys.remove(key);
    return open == null ? stored : existed;
  }

  // ---- events, and what happens later

  @Override
  public void nameEvents(String name) {
    if (handled != null) checkOpen();
    if (!mayWrite()) return;
    saveChanges();
    changes.events.nameNext(name);
  }

  @Override
  public void addEvent(int position, String name) {
    byte[] key = key(position);
    if (name.isEmpty()) throw new IllegalArgumentException("the name of an event is empty");
    saveChanges();
    addEvent(key, name);
  }

  @Override
  public void afterCommit(Runnable action) {
    checkOpen();
    if (actions == null) actions = new ArrayList<>();
    actions.add(() -> {
      try {
        action.run();
      } catch (RuntimeException e) {
        var _ = failure(command(), e); // only logged, because the command has taken effect
      }
    });
  }

  @Override
  public boolean awaitKeys(long timeoutMillis) {
    checkBlocking(timeoutMillis);
    return block(command().keys(args()), timeoutMillis, null, 0, ReplyWriter::nilArray);
  }

  @Override
  public boolean replyLater(Supplier<CompletionStage<Consumer<Reply>>> work, long timeoutMillis) {
    checkBlocking(timeoutMillis);
    return block(new LateReply(command(), work, reply().resp3()), timeoutMillis);
  }

  private void checkBlocking(long timeoutMillis) {
    if (!command().has(Flag.BLOCKING)) throw new IllegalStateException("it blocks without the flag blocking");
    if (timeoutMillis < 0) throw new RedisError("ERR timeout is negative");
  }
}
