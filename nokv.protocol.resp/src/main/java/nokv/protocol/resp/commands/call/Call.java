package nokv.protocol.resp.commands.call;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import nokv.api.Entry;
import nokv.protocol.resp.commands.storage.data.ChangeSet;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.Preparation;
import nokv.protocol.resp.commands.storage.data.StoreView;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.redis.CommandBinder;
import nokv.redis.RedisCall;
import org.jspecify.annotations.Nullable;

/**
 * One execution of a command: its arguments, its view of the keys, and its reply. An instance is reused for all calls
 * of a batch, by one thread at a time.
 *
 * <p>The server's own commands get this extension of {@link RedisCall}, which reaches the records and the connection.
 * Values such as those of {@link #find}, and {@link #afterCommit}, need a handler from {@link CommandBinder#bind}.
 */
public abstract class Call implements RedisCall {
  public final CommandContext context;
  public final Keyspace keys;
  public final StoreView view;
  public final ChangeSet changes;
  private @Nullable ReplyWriter reply;
  private @Nullable Request request;
  private @Nullable Client client;
  private boolean blockable;
  private @Nullable ByteString written;
  private @Nullable Wait awaited;
  private @Nullable Preparation prepared;

  /**
   * What a command waits for that has ended without a reply. The rest of its batch is committed, unlike
   * after a {@code RerunException}.
   *
   * @param demands what it needs from each key, by encoded key. Demands may be equal only if the requests have the same
   *     command, and whenever one finds nothing in the key, the other would find nothing either
   * @param timeoutMillis 0 = no timeout
   * @param retryArguments arguments for the next execution, after a key was written; null = the same
   * @param retryMillis time after which the command is executed again even if no key was written; 0 = never
   * @param timeoutReply writes the reply after the timeout
   * @param work starts with the wait, and ends it with a reply; null = none
   * @param preparation runs before the next execution, in place of a wait for keys; null = none
   */
  public record Wait(Map<ByteString, Object> demands, long timeoutMillis, byte @Nullable [][] retryArguments,
      long retryMillis, Consumer<ReplyWriter> timeoutReply,
      @Nullable Supplier<CompletionStage<Consumer<ReplyWriter>>> work, @Nullable Preparation preparation) {}

  protected Call(CommandContext context, Keyspace keys) {
    this.context = context;
    this.keys = keys;
    this.view = keys.view;
    this.changes = keys.changes;
  }

  /** Creates a call for the current request of another. It ends with {@link #returnTo}. */
  protected Call(Call origin) {
    this(origin.context, origin.keys);
    request = origin.request;
    reply = origin.reply;
    client = origin.client;
    blockable = origin.blockable;
    written = origin.written;
    prepared = origin.prepared;
  }

  protected void returnTo(Call origin) {
    origin.awaited = awaited;
    clear();
  }

  /** Runs a handler that is written against {@code nokv.redis}, checks its result, and saves its values. */
  protected abstract void run(CommandBinder.Handler handler);

  protected static IllegalStateException over() {
    return new IllegalStateException("the call is over; a handler must not keep it or its values");
  }

  /** Sets the client that sends the next requests. */
  public Call setClient(Client client) {
    this.client = client;
    return this;
  }

  /** Announces the next requests, so that the records of their keys are read together. */
  public void prefetch(List<Request> requests) {
    var encoded = new ArrayList<byte[]>(requests.size());
    for (Request request : requests) {
      addKey(encoded, request);
      for (Request each : request.queued()) addKey(encoded, each);
    }
    if (encoded.size() > 1) keys.prefetch(encoded);
  }

  private static void addKey(List<byte[]> encoded, Request request) {
    RedisCommand command = request.command();
    if (command != null && request.access() != Access.BLIND && command.startsWithKey()) {
      encoded.add(RedisKey.metadata(request.args()[1], request.db()));
    }
  }

  public Call begin(Request request, ReplyWriter reply) {
    this.request = request;
    this.reply = reply;
    this.blockable = false;
    this.written = null;
    reply.setResp3(request.resp3());
    keys.beginCommand(request.db());
    return this;
  }

  /**
   * Like {@link #begin}, for a request that may block. Requests inside EXEC or a script may not.
   *
   * @param written the key, encoded, whose change causes another execution of a blocked request; null = first execution
   */
  public Call beginBlockable(Request request, ReplyWriter reply, @Nullable ByteString written) {
    begin(request, reply);
    if (written == null) keys.beginRequest(request.args().length);
    this.blockable = true;
    this.written = written;
    return this;
  }

  /** Drops the last request, which may be large. Callbacks after the commit may still use the client. */
  public void clear() {
    request = null;
    reply = null;
  }

  public Client client() {
    return Objects.requireNonNull(client);
  }

  /** Returns true if the current request may block: it is not inside EXEC or a script. */
  public boolean mayBlock() {
    return blockable;
  }

  /** Returns true if the current request has blocked, or waits for a preparation. */
  public boolean isBlocked() {
    return awaited != null;
  }

  /** Returns true if the request was blocked before and is executed again after a write to one of its keys. */
  public boolean isRetried() {
    return written != null;
  }

  /**
   * Returns true if a blocking command may take data from the key in argument {@code i}. A request that was blocked is
   * served from the key that was written, so that of several keys the one written first counts, not the first argument.
   */
  public boolean mayServe(int i) {
    return written == null || written.equals(new ByteString(keys.metadataKey(arg(i))));
  }

  /**
   * Blocks the current command, which has found nothing, until one of its keys is written; it is then executed again.
   * The command must not have written a reply.
   *
   * @param arguments positions of the keys
   * @param timeoutMillis 0 = no timeout
   * @param changed arguments for the next execution: XREAD from $ has to remember its start; null = the same
   * @param retryMillis time after which the command is executed again even if no key was written; 0 = never
   * @param timeoutReply writes the reply after the timeout
   * @return false if the command may not block here (in EXEC, in a script); it then replies as after a timeout
   */
  public boolean block(int[] arguments, long timeoutMillis, byte @Nullable [][] changed, long retryMillis,
      Consumer<ReplyWriter> timeoutReply) {
    // A built-in pop takes any element. A module's command may wait for any condition.
    Object demand = command().module() == null ? name() : new Object();
    return block(arguments, position -> demand, timeoutMillis, changed, retryMillis, timeoutReply);
  }

  /**
   * Like the other method, for a command whose arguments decide what it needs from a key.
   *
   * @param demand returns that for the position of a key, see {@link Wait}
   */
  public boolean block(int[] arguments, IntFunction<Object> demand, long timeoutMillis, byte @Nullable [][] changed,
      long retryMillis, Consumer<ReplyWriter> timeoutReply) {
    if (!blockable) return false;
    var demands = new LinkedHashMap<ByteString, Object>();
    for (int i : arguments) {
      demands.merge(new ByteString(keys.metadataKey(arg(i))), demand.apply(i),
          (one, other) -> one.equals(other) ? one : new Object());
    }
    return await(new Wait(demands, timeoutMillis, changed, retryMillis, timeoutReply, null, null));
  }

  /**
   * Blocks the current command until something else happens than the write of a key.
   *
   * @param event takes the place of an encoded key
   * @param changed arguments for the next execution
   * @param timeoutReply writes the reply after the timeout
   * @return false if the command may not block here
   */
  public boolean block(ByteString event, long timeoutMillis, byte[][] changed, Consumer<ReplyWriter> timeoutReply) {
    return await(new Wait(Map.of(event, new Object()), timeoutMillis, changed, 0, timeoutReply, null, null));
  }

  /**
   * Blocks the current command until some work completes with its reply. After the timeout the reply is a null array.
   *
   * @param work started after the commit; its stage must not fail
   * @return false if the command may not block here, or has blocked before
   */
  public boolean block(Supplier<CompletionStage<Consumer<ReplyWriter>>> work, long timeoutMillis) {
    return !isRetried() && await(new Wait(Map.of(), timeoutMillis, null, 0, ReplyWriter::nilArray, work, null));
  }

  /**
   * Like {@link #block(Supplier, long)}, for work that keeps its own time.
   *
   * @param unblockedReply writes the reply after CLIENT UNBLOCK
   */
  public boolean block(Supplier<CompletionStage<Consumer<ReplyWriter>>> work, Consumer<ReplyWriter> unblockedReply) {
    return !isRetried() && await(new Wait(Map.of(), 0, null, 0, unblockedReply, work, null));
  }

  /**
   * Replies OK when an action has completed, or else the {@link RedisError} with which it has failed. The action starts
   * after the commit. Unlike {@link #block}, this works in any command, and does not hold the client's next ones.
   */
  public void okAfter(Supplier<CompletionStage<?>> action) {
    long start = reply().mark();
    reply().ok();
    var outcome = client().replyOutcome(start, reply().mark());
    changes.afterCommit(() -> outcome.accept(action.get()));
  }

  /** Returns what the last command waits for, and clears it; null = the command has replied. */
  public @Nullable Wait takeWait() {
    Wait taken = awaited;
    awaited = null;
    return taken;
  }

  /**
   * Ends the current command, which must not have written or replied. It is executed again after a preparation.
   *
   * @return false if the command may not block here
   */
  public boolean prepare(Preparation preparation) {
    return await(new Wait(Map.of(), 0, null, 0, ReplyWriter::nilArray, null, preparation));
  }

  private boolean await(Wait wish) {
    if (blockable) awaited = wish;
    return blockable;
  }

  /** Sets the preparation that has run for the next request; null = none. */
  public void setPrepared(@Nullable Preparation preparation) {
    prepared = preparation;
  }

  public @Nullable Preparation prepared() {
    return prepared;
  }

  public Request request() {
    if (request == null) throw over();
    return request;
  }

  public RedisCommand command() {
    return Objects.requireNonNull(request().command());
  }

  @Override
  public ReplyWriter reply() {
    if (reply == null) throw over();
    return reply;
  }

  public byte[][] args() {
    return request().args();
  }

  @Override
  public int count() {
    return request().args().length;
  }

  @Override
  public byte[] arg(int i) {
    return request().args()[i];
  }

  @Override
  public List<byte[]> args(int from) {
    return Collections.unmodifiableList(Arrays.asList(args()).subList(from, count()));
  }

  @Override
  public Arguments reader(int from) {
    return new Arguments(this, from);
  }

  @Override
  public long now() {
    return keys.now();
  }

  @Override
  public int sourceVersion() {
    return client().sourceVersion();
  }

  @Override
  public double sourceSetting(String name, double otherwise) {
    return client().sourceSettings().get(name) instanceof Double told ? told : otherwise;
  }

  @Override
  public long setting(String name) {
    return context.settings().number(name);
  }

  public String text(int i) {
    return new String(arg(i), StandardCharsets.UTF_8);
  }

  public String upper(int i) {
    return text(i).toUpperCase(Locale.ROOT);
  }

  /** Returns true if argument {@code i} is this word, in any case. */
  public boolean is(int i, String upperCase) {
    return ByteString.isWord(arg(i), upperCase);
  }

  public long integer(int i) {
    return RedisNumbers.parseInteger(arg(i));
  }

  /** Returns an argument as an integer within bounds, both inclusive. The error is {@code otherwise} for any other. */
  public long integer(int i, long min, long max, String otherwise) {
    long value = reader(i).nextIntegerOr(min, otherwise);
    if (value > max) throw new RedisError(otherwise);
    return value;
  }

  /** Returns true if argument {@code i} is the first word, and false if it is the second. Refuses any other. */
  public boolean either(int i, String first, String second) {
    if (!is(i, first) && !is(i, second)) throw RedisError.SYNTAX;
    return is(i, first);
  }

  /** The command's name in lower case, as used in error replies. */
  @Override
  public String name() {
    return command().name();
  }

  /** Returns the metadata record of the key in argument {@code i}, or null. */
  public byte @Nullable [] record(int i) {
    return keys.record(arg(i));
  }

  public @Nullable Entry entry(int i) {
    return keys.entry(arg(i));
  }

  /** Adds a keyspace event for a key of the selected database. */
  public void addEvent(byte[] key, String name) {
    changes.events.add(keys.database(), key, name);
  }
}
