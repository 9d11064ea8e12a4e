package nokv.redis.json;

import java.util.List;
import java.util.function.Function;
import nokv.redis.CommandException;
import nokv.redis.RedisValue;
import nokv.redis.ValueBuilder;
import nokv.redis.json.Json.Kind;
import org.jspecify.annotations.Nullable;

/**
 * The value of a JSON key during one command. The header of a small document is its text, and it has no records. That
 * of a large one is the {@link Reference} of its root, the next free ID and the bytes of its records, in decimal with
 * commas between them. {@code docs/reference/formats/json.md} has the whole format. Not thread-safe.
 */
final class Document {
  static final int MAX_BYTES = 256 << 20;
  /** The levels of arrays and objects; it bounds all recursion. */
  static final int MAX_DEPTH = 384;

  final Containers containers;
  private final Parts parts;
  private final long oldBytes;
  private Json root;
  private boolean changed;

  /** Creates a new document. */
  Document(Json root, Budget budget) {
    this(root, new Parts(budget));
    this.root = containers.fit(root);
    changed = true;
  }

  private Document(Json root, Parts parts) {
    this.root = root;
    this.parts = parts;
    this.containers = new Containers(parts);
    this.oldBytes = parts.bytes();
  }

  static boolean isInParts(RedisValue value) {
    return value.header().length > 0 && Json.of(value.header()).isReference();
  }

  /** Opens a stored document. If it is in parts, the value must be one that can be scanned. */
  static Document of(RedisValue value, Budget budget) {
    Json header = Json.of(value.header());
    if (header.length() == 0) throw Parts.damaged();
    if (!header.isReference()) {
      budget.allow(header.length());
      return new Document(header, new Parts(budget));
    }
    int first = header.itemEnd(0);
    int second = header.itemEnd(first + 1);
    if (second == header.to) throw Parts.damaged();
    var parts = new Parts(budget, value, Numbers.toLong(header.slice(first + 1, second)),
        Numbers.toLong(header.slice(second + 1, header.to)));
    budget.allow(parts.bytes());
    return new Document(header.slice(0, first), parts);
  }

  static CommandException tooLarge() {
    return new CommandException("ERR a JSON document is limited to " + (MAX_BYTES >> 20) + " MiB; nothing was changed");
  }

  Json root() {
    return root;
  }

  boolean isChanged() {
    return changed;
  }

  /** Returns about the length of the text. */
  long bytes() {
    return parts.bytes() + root.length();
  }

  /** Returns the whole text of the document, or of a value in it. */
  Json text(Json value) {
    if (!value.isReference() || !value.equals(root)) return containers.text(value);
    parts.readAll();
    return containers.write(root, new TextBuffer(parts.budget, bytes() + parts.nextId())).text();
  }

  /**
   * Replaces the value at the place of a match, which earlier changes may have removed or changed.
   *
   * @param change gets the current value and returns the new one; null = it stays
   * @return false if the document has stayed as it was
   */
  boolean update(Match match, Function<Json, @Nullable Json> change) {
    Json updated = update(root, match.steps(), 0, change);
    if (updated == null) return false;
    root = containers.fit(updated);
    changed = true;
    return true;
  }

  private @Nullable Json update(Json value, List<Item> steps, int level, Function<Json, @Nullable Json> change) {
    if (level == steps.size()) return change.apply(value);
    Item item = find(value, steps.get(level));
    if (item == null) return null;
    Json updated = update(item.value(), steps, level + 1, change);
    if (updated == null) return null;
    return updated.equals(item.value()) ? value : containers.replace(value, item, updated);
  }

  /** Deletes the value at the place of a match other than the root. Returns false if there is none. */
  boolean remove(Match match) {
    return match.parent() instanceof Match parent && update(parent,
        container -> find(container, match.item()) instanceof Item item ? containers.remove(container, item) : null);
  }

  private @Nullable Item find(Json value, Item step) {
    if (step.isMember()) return containers.member(value, step.name());
    return value.kind() == Kind.ARRAY ? containers.at(value, step.position()) : null;
  }

  /** Refuses the changes if the document has grown beyond its limit. */
  void checkSize() {
    if (parts.bytes() > Math.max(MAX_BYTES, oldBytes)) throw tooLarge();
  }

  private byte[] header() {
    return root.isReference() ? Json.of(root + "," + parts.nextId() + "," + parts.bytes()).bytes : root.toBytes();
  }

  /** Writes the changes, after {@link #checkSize}. For a new document, the value must have no records. */
  void writeTo(RedisValue value) {
    parts.writeTo(value);
    value.setHeader(header());
  }

  /** Writes a new document. The header comes last, so a value without one is an unfinished import. */
  void writeTo(ValueBuilder value) {
    parts.writeNew(value::put);
    value.setHeader(header());
  }
}
