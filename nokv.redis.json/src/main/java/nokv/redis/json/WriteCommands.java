package nokv.redis.json;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import nokv.redis.ArgumentReader;
import nokv.redis.CommandException;
import nokv.redis.json.Json.Kind;
import org.jspecify.annotations.Nullable;

/** The commands that set and delete values of any kind. */
final class WriteCommands {
  /**
   * Where a value goes.
   *
   * @param newName null = it replaces the match; otherwise it becomes a member of it
   */
  private record Target(Match match, @Nullable Json newName) {}

  /** One triple of JSON.MSET; no targets = the whole document. */
  private record Assignment(JsonKey key, @Nullable List<Target> targets, Json value) {}

  /** A key of JSON.MSET, and the command with only its triples. */
  private record NamedKey(JsonKey key, List<byte[]> command) {}

  private WriteCommands() {}

  static void set(JsonCall call) {
    boolean onlyNew = false;
    boolean onlyExisting = false;
    for (ArgumentReader args = call.redis.reader(4); args.hasNext();) {
      if (!onlyNew && !onlyExisting && args.accepts("NX")) onlyNew = true;
      else if (!onlyNew && !onlyExisting && args.accepts("XX")) onlyExisting = true;
      else readFormat(call, args);
    }
    JsonPath path = call.path(2);
    JsonKey key = call.key();
    Json value = call.value(3);
    boolean done;
    if (key.exists() ? onlyNew && path.isRoot() : onlyExisting) {
      done = false;
    } else if (path.isRoot()) {
      key.replace(value);
      done = true;
    } else {
      Document document = existing(key);
      List<Match> matches = onlyNew ? List.of() : Match.outermost(path.select(document), call.budget);
      done = !(onlyExisting && matches.isEmpty()) && assign(document, targets(document, path, matches), value);
    }
    replyDone(call, done);
  }

  private static void readFormat(JsonCall call, ArgumentReader args) {
    if (!args.accepts("FORMAT")) throw CommandException.syntax();
    if (!args.hasNext()) throw call.wrongArity();
    if (!List.of("JSON", "STRING").contains(args.nextText())) throw new CommandException("ERR wrong format");
  }

  private static Document existing(JsonKey key) {
    if (!key.exists()) throw new CommandException("ERR new objects must be created at the root");
    return key.document();
  }

  private static void replyDone(JsonCall call, boolean done) {
    if (done) call.reply.ok();
    else call.reply.nil();
  }

  /** Returns the matches if there are any, otherwise the new member that the path names. */
  private static List<Target> targets(Document document, JsonPath path, List<Match> matches) {
    List<Match> places = matches;
    Json newName = null;
    if (matches.isEmpty()) {
      if (!path.isStatic()) throw new CommandException("Err wrong static path");
      List<Selector> selectors = path.selectors();
      if (selectors.getLast() instanceof Selector.Names(List<Json> names)) {
        newName = names.getFirst();
        places = PathEvaluator.select(document, selectors.subList(0, selectors.size() - 1));
      } else if (path.select(document).isEmpty()) {
        throw new CommandException("ERR array index out of range");
      }
    }
    var targets = new ArrayList<Target>(places.size());
    for (Match place : places) {
      JsonCall.checkDepth(place);
      targets.add(new Target(place, newName));
    }
    return targets;
  }

  /** Returns true if a target has got the value. */
  private static boolean assign(Document document, List<Target> targets, Json value) {
    Containers containers = document.containers;
    boolean done = false;
    for (Target target : targets) {
      Json name = target.newName;
      done |= document.update(target.match, old -> {
        if (name == null) return replace(containers, old, value);
        boolean addable = old.kind() == Kind.OBJECT && containers.member(old, name) == null;
        return addable ? containers.add(old, name, value) : null;
      });
    }
    return done;
  }

  private static Json replace(Containers containers, Json old, Json value) {
    containers.delete(old);
    return value;
  }

  /** As in Redis, all paths are applied to the documents as they were before the command. */
  static void mset(JsonCall call) {
    if (call.redis.count() % 3 != 1) throw call.wrongArity();
    var keys = new LinkedHashMap<Json, NamedKey>();
    var assignments = new ArrayList<Assignment>();
    for (int i = 1; i < call.redis.count(); i += 3) {
      int position = i;
      NamedKey named = keys.computeIfAbsent(Json.of(call.redis.arg(i)),
          name -> new NamedKey(call.open(position), new ArrayList<>(List.of(call.redis.arg(0)))));
      named.command.addAll(call.redis.args(i).subList(0, 3));
      JsonPath path = call.path(i + 1);
      List<Target> targets = null;
      if (!path.isRoot()) {
        Document document = existing(named.key);
        targets = targets(document, path, Match.outermost(path.select(document), call.budget));
      }
      assignments.add(new Assignment(named.key, targets, call.value(i + 2)));
    }
    for (Assignment each : assignments) {
      if (each.targets == null) each.key.replace(each.value);
      else assign(each.key.document(), each.targets, each.value);
    }
    for (NamedKey named : keys.values()) named.key.checkSize();
    for (NamedKey named : keys.values()) {
      named.key.save(named.command);
      call.redis.nameEvents("json.mset"); // completes the events of this key
    }
    call.reply.ok();
  }

  static void merge(JsonCall call) {
    for (ArgumentReader args = call.redis.reader(4); args.hasNext();) readFormat(call, args);
    JsonPath path = call.path(2);
    JsonKey key = call.key();
    Json patch = call.value(3);
    if (path.isRoot() && (!key.exists() || patch.kind() != Kind.OBJECT)) {
      key.replace(patch);
      call.reply.ok();
      return;
    }
    Document document = existing(key);
    List<Match> matches = path.select(document);
    List<Target> targets = targets(document, path, matches);
    boolean done = matches.isEmpty() && assign(document, targets, patch);
    for (Match match : matches) done |= document.update(match, old -> merge(document.containers, old, patch));
    replyDone(call, done);
  }

  /** Applies a patch as RFC 7396 says. */
  private static Json merge(Containers containers, Json old, Json patch) {
    if (patch.kind() != Kind.OBJECT) return replace(containers, old, patch);
    boolean fresh = old.kind() != Kind.OBJECT || old.equals(Json.EMPTY_OBJECT);
    if (fresh && !deletes(containers, patch)) return replace(containers, old, patch);
    Json[] object = {fresh ? replace(containers, old, Json.EMPTY_OBJECT) : old};
    containers.forEach(patch, change -> {
      Item member = containers.member(object[0], change.name());
      if (change.value().kind() == Kind.NULL) {
        if (member != null) object[0] = containers.remove(object[0], member);
      } else if (member == null) {
        object[0] = containers.add(object[0], change.name(), merge(containers, Json.NULL, change.value()));
      } else {
        object[0] = containers.replace(object[0], member, merge(containers, member.value(), change.value()));
      }
    });
    return object[0];
  }

  /** Returns true if a patch has a member with the value null, at any level of objects. */
  private static boolean deletes(Containers containers, Json patch) {
    if (patch.kind() != Kind.OBJECT) return patch.kind() == Kind.NULL;
    return containers.first(patch, 0, Integer.MAX_VALUE, member -> deletes(containers, member.value())) != null;
  }

  static void delete(JsonCall call) {
    JsonPath path = call.path(2);
    JsonKey key = call.key();
    int deleted = 0;
    if (key.exists() && path.isRoot()) {
      call.redis.nameEvents("");
      call.redis.delete(1);
      call.redis.addEvent(1, "json.del");
      deleted = 1;
    } else if (key.exists()) {
      call.redis.nameEvents("json.del");
      Document document = key.document();
      for (Match match : Match.outermost(path.select(document), call.budget)) if (document.remove(match)) deleted++;
    }
    call.reply.integer(deleted);
  }

  /** Empties containers and sets numbers to 0. */
  static void clear(JsonCall call) {
    JsonPath path = call.path(2);
    JsonKey key = call.key();
    Document document = key.document();
    int cleared = 0;
    for (Match match : path.select(document)) {
      Json empty = switch (match.value().kind()) {
        case ARRAY -> Json.EMPTY_ARRAY;
        case OBJECT -> Json.EMPTY_OBJECT;
        case NUMBER -> Numbers.toDouble(match.value()) == 0 ? match.value() : Json.ZERO;
        default -> match.value();
      };
      if (empty.equals(match.value())) continue;
      if (path.isRoot()) key.replace(empty);
      if (path.isRoot() || document.update(match, old -> replace(document.containers, old, empty))) cleared++;
    }
    call.reply.integer(cleared);
  }
}
