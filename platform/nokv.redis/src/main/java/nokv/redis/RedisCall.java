package nokv.redis;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One run of a handler: its arguments, its keys and its reply. Not thread-safe.
 *
 * <p>A key is addressed by the position of its argument; the command's name is argument 0. The command table must
 * declare that position as a key, and as one that is written if the handler changes it: ACL rules and clusters rely on
 * this. Methods that return a value throw the {@link CommandException} WRONGTYPE if the key has another type.
 *
 * <p>Preview.
 */
public interface RedisCall {
  /** Returns the command's name in lower case. */
  String name();

  /** Returns the number of arguments, including the name. */
  int count();

  /** Returns an argument. */
  byte[] arg(int position);

  /** Returns the arguments from a position on. */
  List<byte[]> args(int from);

  /** Returns a parser of the arguments from a position on. */
  ArgumentReader reader(int from);

  /** Returns the reply. */
  Reply reply();

  /** Parses the cursor at a position, for a reply in pages. Throws a {@link CommandException} if it is no number. */
  Scan scan(int cursor);

  /** Returns the store's time in milliseconds since 1970, by which keys expire. */
  long now();

  /**
   * Returns the version of the Redis that has executed this command before, if it comes from a primary or an
   * append-only file. A handler needs it where releases of Redis differ. If it cannot give the result of that release,
   * or finds nothing to change where that Redis must have changed something, it throws a {@link CommandException}, and
   * the server reports the copy as incomplete.
   *
   * @return such as 80201 for 8.2.1; 0 = the command is from a client, or from another or an unknown server
   */
  int sourceVersion();

  /**
   * Returns one of the {@link RedisModule#sourceSettings} of the primary that has executed this command before. Call it
   * only if the result matters: a replica then asks its primary again, and reports the copy as incomplete if the
   * parameters have changed or are not shown.
   *
   * @param otherwise the result for any other command, and if the primary has not told a number for it
   */
  default double sourceSetting(String name, double otherwise) {
    return otherwise;
  }

  /** Returns a numeric parameter of CONFIG GET, such as {@code set-max-intset-entries}. */
  long setting(String name);

  /**
   * Announces that the handler is about to allocate or compute on so many bytes. Call it if that amount depends on more
   * than the number of arguments. The server then moves a long command with the flag {@code short} off the event loop,
   * and ends one that would fill the heap.
   */
  void reserve(long bytes);

  /**
   * Announces that the handler will write or remove at least so many different records of the key at a position. If
   * they cannot fit into the heap, the server ends the command here, without an effect. Preview.
   */
  default void expectWrites(int position, long records) {}

  /** Returns the type of a key as TYPE replies it, or null if the key does not exist. */
  @Nullable
  String type(int key);

  /** Returns the value at a key, or null. All values that a call finds are from one state of the store. */
  @Nullable
  RedisValue find(int key, ValueType type);

  /** Returns the value at a key, or an empty one, which is stored if the handler changes it. */
  RedisValue findOrCreate(int key, ValueType type);

  /**
   * Like {@link #find}, but saves a command that only reads the snapshot, which is a round trip in a cluster. Each read
   * may then see a later state than the one before. Use it to read only the header, the size or one record; the value
   * cannot be scanned or sampled.
   */
  @Nullable
  RedisValue peek(int key, ValueType type);

  /** Returns the string at a key, or null. */
  byte @Nullable [] string(int key);

  /** Sets the string at a key, which keeps its expiry. */
  void setString(int key, byte[] string);

  /**
   * Returns the length of the string at a key in bytes, or 0 if the key does not exist. Preview.
   */
  default int stringLength(int key) {
    return string(key) instanceof byte[] string ? string.length : 0;
  }

  /**
   * Returns a part of the string at a key, at the cost of GETRANGE. Preview.
   *
   * @throws IndexOutOfBoundsException if the part is not within the string
   */
  default byte[] stringRange(int key, int offset, int length) {
    Objects.checkFromIndexSize(offset, length, stringLength(key));
    return string(key) instanceof byte[] string ? Arrays.copyOfRange(string, offset, offset + length) : new byte[0];
  }

  /**
   * Overwrites a part of the string at a key, at the cost of SETRANGE. Many parts are cheapest in the order of their
   * offsets. Preview.
   *
   * @throws IndexOutOfBoundsException if the part is not within the string
   */
  default void setStringRange(int key, int offset, byte[] part) {
    Objects.checkFromIndexSize(offset, part.length, stringLength(key));
    if (part.length == 0) return;
    byte[] changed = Objects.requireNonNull(string(key)).clone();
    System.arraycopy(part, 0, changed, offset, part.length);
    setString(key, changed);
  }

  /** Returns the sorted set at a key. If the key does not exist, it is empty, and is stored if it gets a member. */
  SortedSetValue sortedSet(int key);

  /**
   * Deletes a key of any type. Values that the call has returned for it must not be used afterwards.
   *
   * @return true if it existed
   */
  boolean delete(int key);

  /** Returns false if this call cannot change keys: its command only reads, or the server is a standby. */
  boolean mayWrite();

  /**
   * Names the keyspace event of the changes from now on. Each changed key has one, by default with the command's name,
   * and a deleted key the event {@code del}. A module's events are of class {@code d}.
   *
   * @param name empty = these changes have no events
   */
  void nameEvents(String name);

  /** Adds a keyspace event for a key. */
  void addEvent(int key, String name);

  /**
   * Runs an action once, when this run has taken effect: at once if the command only reads. Use it for metrics and
   * messages. The action must not block or throw, nor use this call.
   */
  void afterCommit(Runnable action);

  /**
   * Blocks the client until one of the command's keys is written; the handler then runs again. After the timeout the
   * reply is a null array. The command needs the flag {@code blocking}, and must neither reply nor change a key.
   *
   * @param timeoutMillis 0 = none
   * @return false in a transaction or script; the handler must then reply
   */
  boolean awaitKeys(long timeoutMillis);

  /**
   * Blocks the client until some work is complete. The command needs the flag {@code blocking}, and must neither reply
   * nor change a key. After the timeout the reply is a null array.
   *
   * @param work called once, when this run has taken effect; must not block, nor use this call. Its stage completes
   *     with the action that writes the reply, or fails with a {@link CommandException}
   * @param timeoutMillis 0 = none
   * @return false in a transaction or script, and after {@link #awaitKeys}; the handler must then reply
   */
  boolean replyLater(Supplier<CompletionStage<Consumer<Reply>>> work, long timeoutMillis);
}
