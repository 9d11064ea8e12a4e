package nokv.redis.json;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A value that a path has selected, with its place in the document.
 *
 * @param parent null = it is the root
 * @param depth the number of containers around it
 */
record Match(@Nullable Match parent, Item item, int depth) {
  static Match root(Json value) {
    return new Match(null, new Item(0, Json.NOTHING, value), 0);
  }

  Match child(Item child) {
    if (depth == Document.MAX_DEPTH) throw Parts.damaged();
    return new Match(this, child, depth + 1);
  }

  Json value() {
    return item.value();
  }

  /** Returns the items that lead from the root to the value. */
  List<Item> steps() {
    var steps = new Item[depth];
    for (Match at = this; at.parent != null; at = at.parent) steps[at.depth - 1] = at.item;
    return Arrays.asList(steps);
  }

  /**
   * Returns the indexes of matches in the order in which Redis changes them, so that no change moves a later match: a
   * value before its container, and later elements first. The order of names decides that of the remaining members.
   */
  static List<Integer> orderOfChanges(List<Match> matches, Budget budget) {
    var order = new ArrayList<Integer>();
    for (int i = 0; i < matches.size(); i++) order.add(i);
    order.sort(Comparator.comparing(matches::get, (a, b) -> compare(a, b, budget)));
    return order;
  }

  /** Returns the matches that lie in no other, in the {@link #orderOfChanges}. */
  static List<Match> outermost(List<Match> matches, Budget budget) {
    if (matches.size() < 2) return matches;
    var kept = new ArrayList<Match>();
    for (int index : orderOfChanges(matches, budget).reversed()) {
      if (kept.isEmpty() || !matches.get(index).isInside(kept.getLast())) kept.add(matches.get(index));
    }
    return kept.reversed();
  }

  private boolean isInside(Match other) {
    if (depth <= other.depth) return false;
    List<Item> steps = steps();
    for (Match at = other; at.parent != null; at = at.parent) {
      if (steps.get(at.depth - 1).position() != at.item.position()) return false;
    }
    return true;
  }

  private static int compare(Match a, Match b, Budget budget) {
    budget.spendTime(4L * (a.depth + b.depth));
    List<Item> left = a.steps();
    List<Item> right = b.steps();
    for (int i = 0; i < Math.min(a.depth, b.depth); i++) {
      Item x = left.get(i);
      Item y = right.get(i);
      if (x.position() == y.position()) continue;
      if (!x.isMember()) return Integer.compare(y.position(), x.position());
      budget.spendTime((long) x.name().length() + y.name().length());
      return compareNames(x.name().unquote(), y.name().unquote());
    }
    return Integer.compare(b.depth, a.depth);
  }

  /** Redis takes names of digits for indexes: they come last, and descend. */
  private static int compareNames(byte[] a, byte[] b) {
    int order = Long.compare(number(a), number(b));
    return order != 0 ? order : Arrays.compareUnsigned(a, b);
  }

  /** Returns the negated number that a name stands for, or the least value if there is none. */
  private static long number(byte[] name) {
    for (byte b : name) if (b < '0' || b > '9') return Long.MIN_VALUE;
    if (name.length == 0 || name.length > 18) return Long.MIN_VALUE;
    return -Long.parseLong(new String(name, StandardCharsets.ISO_8859_1));
  }
}
