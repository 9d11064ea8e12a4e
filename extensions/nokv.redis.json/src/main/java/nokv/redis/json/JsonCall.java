package nokv.redis.json;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;
import nokv.redis.RedisValue;
import nokv.redis.Reply;
import nokv.redis.json.Json.Kind;
import org.jspecify.annotations.Nullable;

/** One run of a JSON command: its arguments, its keys, and what the commands have in common. Not thread-safe. */
final class JsonCall {
  /** A changed value, and the command's result for it. */
  record Edit(Json value, Json result) {}

  /** The first versions of Redis that delete an emptied document, that have more operators in paths, and that can
   * create the missing objects of a path. */
  private static final int DELETES_EMPTIED = 80000;
  private static final int MORE_OPERATORS = 80900;
  private static final int CREATES_PATHS = 81100;
  /** The first version of Redis with {@link NarrowFloat}. */
  private static final int ROUNDS_IN_ARRAYS = 80400;

  final RedisCall redis;
  final Reply reply;
  final Budget budget;
  /** What replicas execute; null = the command as it is. */
  @Nullable
  List<byte[]> replicated;
  /** True if replicas get the whole document, because releases of Redis would execute the command differently. */
  boolean sendsWhole;
  private @Nullable JsonKey key;

  JsonCall(RedisCall redis) {
    this.redis = redis;
    this.reply = redis.reply();
    this.budget = new Budget(redis::reserve);
  }

  // ---- errors, in Redis's words

  static CommandException noSuchKey() {
    return new CommandException("ERR could not perform this operation on a key that doesn't exist");
  }

  static CommandException noSuchPath() {
    return new CommandException("ERR Path does not exist");
  }

  static CommandException noSuchPathOr(Kind expected) {
    return new CommandException("ERR Path does not exist or " + switch (expected) {
      case NUMBER -> "does not contains a number";
      case BOOLEAN -> "not a bool";
      case ARRAY, OBJECT -> "not an " + expected.text();
      default -> "not a " + expected.text();
    });
  }

  static CommandException wrongKind(Kind expected) {
    return new CommandException("WRONGTYPE wrong type of path value - expected " + expected.text());
  }

  CommandException wrongArity() {
    return new CommandException("ERR wrong number of arguments for '" + redis.name() + "' command");
  }

  private static CommandException translate(CommandException e) {
    return e.code().equals("WRONGTYPE") ? new CommandException("Existing key has wrong Redis type") : e;
  }

  // ---- arguments

  /** Returns the path at a position; the legacy root if the command is shorter. */
  JsonPath path(int position) {
    return new JsonPath(position < redis.count() ? redis.arg(position) : JsonPath.LEGACY_ROOT, budget,
        this::onAmbiguousPath);
  }

  private void onAmbiguousPath() {
    sendsWhole = true;
    if (redis.sourceVersion() < MORE_OPERATORS) return;
    throw new CommandException("ERR the path has an operator of Redis 8.10, which is not supported");
  }

  /** Returns true if this command comes from a Redis whose JSON.DEL deletes a document that it empties. */
  boolean deletesEmptied() {
    return redis.sourceVersion() >= DELETES_EMPTIED;
  }

  /**
   * Reports the loss of a write that has found nothing to change, if it comes from a Redis: that sends only the writes
   * that have found something.
   */
  void requireEffect(boolean found) {
    if (!found && redis.sourceVersion() > 0) throw new CommandException("ERR the path matches nothing to change here");
  }

  /** Returns true if this command comes from a Redis that may have created the missing objects of a path. */
  boolean mayCreatePaths() {
    return redis.sourceVersion() >= CREATES_PATHS;
  }

  /** Makes replicas set the value at a path of the first key, in place of this command. */
  void replicateAsSet(byte[] path, Json value) {
    replicated = List.of(Json.of("JSON.SET").bytes, redis.arg(1), path, value.toBytes());
  }

  /** Parses a value that is to be stored. */
  Json value(int position) {
    return value(position, "");
  }

  /** Parses a value that is compared, added or appended; Redis words its errors differently. */
  Json operand(int position) {
    return value(position, "ERR ");
  }

  private Json value(int position, String errorPrefix) {
    if (redis.arg(position).length > Document.MAX_BYTES) throw Document.tooLarge();
    return JsonReader.read(redis.arg(position), JsonReader.MAX_ARGUMENT_DEPTH, errorPrefix, budget);
  }

  long integer(int position) {
    return redis.reader(position).nextIntegerOr(Long.MIN_VALUE, "Couldn't parse as integer");
  }

  /** Refuses a place at which an argument could exceed the depth of a document. */
  static void checkDepth(Match place) {
    if (place.depth() + 1 + JsonReader.MAX_ARGUMENT_DEPTH > Document.MAX_DEPTH) {
      throw new CommandException("ERR recursion limit exceeded");
    }
  }

  // ---- keys

  /** Returns the document at a key, or null. A small one costs one read, without a snapshot. */
  @Nullable
  Document read(int position) {
    try {
      RedisValue value = redis.peek(position, JsonModule.TYPE);
      if (value != null && Document.isInParts(value)) value = redis.find(position, JsonModule.TYPE);
      return value == null ? null : Document.of(value, budget);
    } catch (CommandException e) {
      throw translate(e);
    }
  }

  JsonKey open(int position) {
    try {
      return new JsonKey(redis, position, budget);
    } catch (CommandException e) {
      throw translate(e);
    }
  }

  /** Returns the first key, which {@link #finish} saves. */
  JsonKey key() {
    if (key == null) key = open(1);
    return key;
  }

  void finish() {
    if (key == null) return;
    key.checkSize();
    save(key, replicated != null ? replicated : redis.args(0));
  }

  void save(JsonKey changed, List<byte[]> command) {
    changed.save(sendsWhole ? null : command);
  }

  // ---- matches

  /**
   * Changes each match of a kind.
   *
   * @param single true = only the result of the last change is wanted, and there must be one
   * @param moves true if the change moves elements of arrays
   * @param change returns null to leave a value as it is
   * @return the result for each match; null for those that have not changed
   */
  List<@Nullable Json> edit(List<Match> matches, Kind kind, boolean single, boolean moves,
      Function<Json, @Nullable Edit> change) {
    if (kind == Kind.NUMBER && redis.sourceVersion() >= ROUNDS_IN_ARRAYS) requireExact(matches, change);
    List<@Nullable Json> results = new ArrayList<>(Collections.<@Nullable Json>nCopies(matches.size(), null));
    key().document().update(matches, moves, (index, value) -> {
      Edit edit = value.kind() == kind ? change.apply(value) : null;
      if (edit == null) return null;
      results.set(index, edit.result);
      return edit.value;
    });
    int last = -1;
    for (int i = 0; single && i < matches.size(); i++) {
      if (matches.get(i).value().kind() != kind) continue;
      if (last < 0 || !moves || Match.compareTurns(matches.get(last), matches.get(i), budget) <= 0) last = i;
    }
    if (single && last < 0) throw noSuchPathOr(kind);
    requireEffect(matches.stream().anyMatch(match -> match.value().kind() == kind));
    return single ? results.subList(last, last + 1) : results;
  }

  /** Reports the loss of replicated arithmetic whose result the primary may have rounded. */
  private void requireExact(List<Match> matches, Function<Json, @Nullable Edit> change) {
    for (Match match : matches) {
      if (match.value().kind() == Kind.NUMBER && change.apply(match.value()) instanceof Edit edit
          && NarrowFloat.mayRound(match, edit.value, key().document().containers)) {
        throw new CommandException("ERR Redis may have rounded the result to the 16 or 32 bits of its array");
      }
    }
  }

  /** Replies the results of {@link #edit}: the only one for a legacy path, otherwise an array. */
  void replyResults(JsonPath path, List<@Nullable Json> results, Consumer<Json> writer) {
    if (!path.legacy) reply.array(results.size());
    for (Json result : results) {
      if (result == null) reply.nil();
      else writer.accept(result);
    }
  }

  void replyIntegers(JsonPath path, List<@Nullable Json> results) {
    replyResults(path, results, result -> reply.integer(Numbers.toLong(result)));
  }

  /**
   * Replies the first match of a legacy path. For any other, replies an array with null for matches of other kinds.
   *
   * @param otherKind the error if the match of a legacy path has another kind
   */
  void replyMatches(JsonPath path, Document document, Kind kind, CommandException otherKind, Consumer<Json> writer) {
    List<Match> matches = path.select(document);
    if (path.legacy) {
      if (first(matches).kind() != kind) throw otherKind;
      writer.accept(first(matches));
      return;
    }
    reply.array(matches.size());
    for (Match match : matches) {
      if (match.value().kind() == kind) writer.accept(match.value());
      else reply.nil();
    }
  }

  /** Returns the first match of a legacy path, which must have one. */
  static Json first(List<Match> matches) {
    if (matches.isEmpty()) throw noSuchPath();
    return matches.getFirst().value();
  }
}
