package nokv.redis.json;

import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import nokv.redis.CommandException;
import nokv.redis.json.Json.Kind;
import nokv.redis.json.JsonCall.Edit;
import nokv.redis.json.ReplyFormat.Form;
import org.jspecify.annotations.Nullable;

/** The commands on numbers, booleans and strings. */
final class ScalarCommands {
  /** The first version of Redis that refuses an integer result beyond 64 bits. */
  private static final int REFUSES_OVERFLOW = 80800;

  private ScalarCommands() {}

  /** Replies an array in RESP3, for a legacy path too, and JSON text in RESP2. */
  static void compute(JsonCall call, Numbers.Operation operation) {
    JsonPath path = call.path(2);
    List<Match> matches = path.select(call.key().document());
    Json operand = operand(call, 3, matches, Kind.NUMBER, new CommandException("bad input number"));
    boolean single = path.legacy && !call.reply.resp3();
    // The copy of an older Redis must get the result that its primary has stored.
    boolean wraps = call.redis.sourceVersion() > 0 && call.redis.sourceVersion() < REFUSES_OVERFLOW;
    List<@Nullable Json> results = call.edit(matches, Kind.NUMBER, single, false, number -> {
      Json result = operation.apply(number, operand, wraps);
      return new Edit(result, result);
    });
    replicateExactly(call, path, matches, results, number -> operation.mayWrap(number, operand));
    var all = new TextBuffer(call.budget, 32).add('[');
    for (Json result : results) all.separate().add(Objects.requireNonNullElse(result, Json.NULL));
    Json array = all.add(']').text();
    var format = new ReplyFormat(call);
    if (call.reply.resp3()) format.form = Form.EXPAND;
    format.write(single ? array.inner() : array);
  }

  /**
   * Sends replicas the results where a Redis would compute others. From 8.4 on, it rounds a decimal in an array to the
   * narrowest type that holds the elements.
   */
  private static void replicateExactly(JsonCall call, JsonPath path, List<Match> matches, List<@Nullable Json> results,
      Predicate<Json> mayWrap) {
    boolean differs = matches.stream().anyMatch(match -> match.value().kind() == Kind.NUMBER
        && (mayWrap.test(match.value())
            || match.depth() > 0 && !match.item().isMember() && !Numbers.isInteger(match.value())));
    if (differs && matches.size() == 1) call.replicateAsSet(path.text, Objects.requireNonNull(results.getFirst()));
    else if (differs) call.sendsWhole = true;
  }

  /** Parses an argument of a kind. As in Redis, it is not looked at unless a match has that kind too. */
  private static Json operand(JsonCall call, int position, List<Match> matches, Kind kind, CommandException otherKind) {
    if (matches.stream().noneMatch(match -> match.value().kind() == kind)) return Json.NULL;
    Json operand = call.operand(position);
    if (operand.kind() != kind) throw otherKind;
    return operand;
  }

  static void toggle(JsonCall call) {
    JsonPath path = call.path(2);
    List<@Nullable Json> results = call.edit(path.select(call.key().document()), Kind.BOOLEAN, path.legacy, false,
        old -> old.equals(Json.TRUE) ? new Edit(Json.FALSE, Json.FALSE) : new Edit(Json.TRUE, Json.TRUE));
    call.replyResults(path, results, result -> {
      if (path.legacy) call.reply.bulk(result.toBytes());
      else call.reply.integer(result.equals(Json.TRUE) ? 1 : 0);
    });
  }

  static void append(JsonCall call) {
    boolean hasPath = call.redis.count() > 3;
    JsonPath path = hasPath ? call.path(2) : new JsonPath(JsonPath.LEGACY_ROOT, call.budget);
    Document document = call.key().document();
    List<Match> matches = path.select(document);
    Json more = operand(call, hasPath ? 3 : 2, matches, Kind.STRING, JsonCall.wrongKind(Kind.STRING));
    Strings strings = document.containers.strings;
    call.replyIntegers(path, call.edit(matches, Kind.STRING, path.legacy, false, string -> {
      Json longer = strings.append(string, more);
      return new Edit(longer, Numbers.of((long) strings.length(longer)));
    }));
  }

  static void length(JsonCall call) {
    JsonPath path = call.path(2);
    Document document = call.read(1);
    if (document == null && !path.legacy) throw JsonCall.noSuchKey();
    if (document == null) call.reply.nil();
    else
      call.replyMatches(path, document, Kind.STRING, JsonCall.wrongKind(Kind.STRING),
          string -> call.reply.integer(document.containers.strings.length(string)));
  }
}
