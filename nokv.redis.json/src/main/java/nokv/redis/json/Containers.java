package nokv.redis.json;

import java.util.function.Consumer;
import java.util.function.Predicate;
import nokv.redis.json.Json.Kind;
import org.jspecify.annotations.Nullable;

/*
 * How values are changed
 *
 * A small value is its text. One that exceeds MAX_TEXT_BYTES is stored in parts, and its container holds a `Reference`
 * instead: a `PageTree` for an array, that and a `MemberIndex` for an object, pieces for a string. So a change costs a
 * few records for each level of its path. Each method that changes a container returns its new text or reference, which
 * the caller puts in the place of the old one.
 *
 * Invariants:
 * - A text contains no reference. So it can be replied as it is, and shared by all matches of a path.
 * - No text in a document is large: a new value passes `fit` before any other change.
 * - A reference occurs once in a document. A caller that drops a value calls `delete`.
 * - A value stays in parts when it shrinks, until it is empty.
 */
final class Containers {
  static final int MAX_TEXT_BYTES = 4096;
  private static final int FIRST_SEARCHED_ITEMS = 256;
  private static final int SEARCH_GROWTH = 16;

  final Strings strings;
  final Budget budget;
  private final Parts parts;
  private final PageTree pages;

  Containers(Parts parts) {
    this.parts = parts;
    this.budget = parts.budget;
    this.pages = new PageTree(parts);
    this.strings = new Strings(parts);
  }

  // ---- reads

  int size(Json container) {
    return container.isReference() ? Reference.of(container).size() : Items.count(container.inner(), budget);
  }

  /** Like {@link Items#visit}. */
  boolean visit(Json container, int from, int to, Predicate<Item> visitor) {
    boolean members = container.kind() == Kind.OBJECT;
    return from >= to || (container.isReference()
        ? pages.visit(Reference.of(container).id(), members, 0, from, to, visitor)
        : Items.visit(container.inner(), members, 0, from, to, budget, visitor));
  }

  /** Visits the items of an array or an object. Other values have none. */
  void forEach(Json value, Consumer<Item> visitor) {
    if (!value.isContainer()) return;
    visit(value, 0, Integer.MAX_VALUE, item -> {
      visitor.accept(item);
      return true;
    });
  }

  /** Returns the first item in a range of positions that passes a test, or null. */
  @Nullable
  Item first(Json container, int from, int to, Predicate<Item> test) {
    var found = new Item[1];
    // A visit reads the pages of its range together, so the ranges start small.
    long length = container.isReference() ? FIRST_SEARCHED_ITEMS : Integer.MAX_VALUE;
    for (long start = from; start < to; start += length, length *= SEARCH_GROWTH) {
      int end = (int) Math.min(to, start + length);
      if (!visit(container, (int) start, end, item -> !test.test(found[0] = item))) return found[0];
    }
    return null;
  }

  @Nullable
  Item at(Json container, int position) {
    return first(container, position, position + 1, item -> true);
  }

  /** Returns the member with a quoted name; null if there is none, or the value is no object. */
  @Nullable
  Item member(Json value, Json name) {
    if (value.kind() != Kind.OBJECT) return null;
    if (!value.isReference()) return first(value, 0, Integer.MAX_VALUE, item -> item.name().equals(name));
    Reference object = Reference.of(value);
    budget.spendTime(name.length());
    for (int position : index(object).candidates(name, object.size())) {
      if (at(value, position) instanceof Item item && item.name().equals(name)) return item;
    }
    return null;
  }

  private MemberIndex index(Reference object) {
    return new MemberIndex(parts, object.extra());
  }

  /** Returns the whole text of a value. */
  Json text(Json value) {
    return value.isReference() ? write(value, new TextBuffer(budget, MAX_TEXT_BYTES)).text() : value;
  }

  /** Writes the whole text of a value. */
  TextBuffer write(Json value, TextBuffer out) {
    if (!value.isReference()) return out.add(value);
    if (value.kind() == Kind.STRING) {
      strings.write(Reference.of(value), out);
      return out;
    }
    boolean object = value.kind() == Kind.OBJECT;
    out.add(object ? '{' : '[');
    forEach(value, item -> write(item.value(), writeName(item.name(), out.separate())));
    return out.add(object ? '}' : ']');
  }

  private static TextBuffer writeName(Json name, TextBuffer out) {
    return name.length() == 0 ? out : out.add(name).add(':');
  }

  // ---- changes

  /** Gives an item another value. The caller deletes the old one. */
  Json replace(Json container, Item item, Json value) {
    return setItem(container, item.position(), item.position() + 1, item.name(), value);
  }

  /** Appends a member whose name the object does not have. */
  Json add(Json object, Json name, Json value) {
    int size = size(object);
    if (object.isReference()) index(Reference.of(object)).add(name, size);
    return setItem(object, size, size, name, value);
  }

  private Json setItem(Json container, int from, int to, Json name, Json value) {
    var item = new TextBuffer(budget, name.length() + 1L + value.length());
    Json changed = splice(container, from, to, writeName(name, item).add(value).text(), 1);
    return value.isReference() && !changed.isReference() ? store(changed) : changed;
  }

  /** Inserts so many elements, none of which is a reference. */
  Json insert(Json array, int position, Json elements, int count) {
    return splice(array, position, position, elements, count);
  }

  /** Deletes the elements from {@code from} to before {@code to}. */
  Json removeRange(Json array, int from, int to) {
    if (from >= to) return array;
    if (array.isReference()) deleteValues(array, from, to);
    return splice(array, from, to, Json.NOTHING, 0);
  }

  /** Deletes an item. As in Redis, the last member of an object takes the place of a deleted one. */
  Json remove(Json container, Item item) {
    if (!item.isMember()) return removeRange(container, item.position(), item.position() + 1);
    Item last = at(container, size(container) - 1);
    if (last == null) throw Parts.damaged();
    delete(item.value());
    if (container.isReference()) index(Reference.of(container)).remove(item, last);
    Json shorter = splice(container, last.position(), last.position() + 1, Json.NOTHING, 0);
    if (last.position() == item.position()) return shorter;
    return setItem(shorter, item.position(), item.position() + 1, last.name(), last.value());
  }

  /** Deletes the parts of a value. */
  void delete(Json value) {
    if (!value.isReference()) return;
    Reference stored = Reference.of(value);
    if (stored.kind() == Kind.STRING) {
      strings.delete(stored);
      return;
    }
    deleteValues(value, 0, stored.size());
    if (stored.kind() == Kind.OBJECT) index(stored).delete(stored.size());
    pages.splice(stored, 0, stored.size(), Json.NOTHING, 0);
  }

  private void deleteValues(Json container, int from, int to) {
    visit(container, from, to, item -> {
      delete(item.value());
      return true;
    });
  }

  private Json splice(Json container, int from, int to, Json items, int count) {
    boolean object = container.kind() == Kind.OBJECT;
    if (!container.isReference()) {
      var out = new TextBuffer(budget, container.length() + 1L + items.length()).add(object ? '{' : '[');
      return fit(Items.splice(container.inner(), from, to, items, budget, out).add(object ? '}' : ']').text());
    }
    Reference old = Reference.of(container);
    long root = pages.splice(old, from, to, fitValues(items, object), count);
    if (root == 0) return object ? Json.EMPTY_OBJECT : Json.EMPTY_ARRAY;
    return new Reference(old.kind(), root, old.size() - (to - from) + count, old.extra()).toText();
  }

  // ---- large values

  /** Returns a small value as it is. Stores a large one in parts, and returns its reference. */
  Json fit(Json value) {
    return value.length() > MAX_TEXT_BYTES ? store(value) : value;
  }

  private Json store(Json value) {
    Kind kind = value.kind();
    if (kind == Kind.STRING) return strings.store(value);
    Json items = fitValues(value.inner(), kind == Kind.OBJECT);
    int size = Items.count(items, budget);
    long root = pages.create(items);
    var stored = new Reference(kind, root, size, kind == Kind.OBJECT ? parts.newId() : 0);
    if (kind == Kind.OBJECT) {
      budget.spend(2L * size * Long.BYTES);
      long[] entries = new long[size];
      Items.visit(items, true, budget, item -> {
        entries[item.position()] = MemberIndex.entry(item.name(), item.position());
        return true;
      });
      index(stored).create(entries);
    }
    return stored.toText();
  }

  /** Returns the items with references for their large values. */
  private Json fitValues(Json items, boolean members) {
    if (items.length() <= MAX_TEXT_BYTES) return items;
    var out = new TextBuffer(budget, 0);
    int[] copied = {items.from};
    Items.visit(items, members, budget, item -> {
      if (item.value().length() <= MAX_TEXT_BYTES) return true;
      out.add(items.slice(copied[0], item.value().from)).add(store(item.value()));
      copied[0] = item.value().to;
      return true;
    });
    return out.size() == 0 ? items : out.add(items.slice(copied[0], items.to)).text();
  }
}
