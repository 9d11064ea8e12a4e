package nokv.maps;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/*
 * How a write keeps the fields that its program does not know
 *
 * The new value and the stored one are compared as JSON. Each record of the new value gets the missing fields from its
 * counterpart: the stored record in the same field, or under the same key of a map.
 *
 * Elements of lists and sets have no key. An element that the program has not changed is recognized by the fields that
 * the program knows, wherever it has moved. A changed element cannot be told from a replaced one, even at the same
 * index, so that write is refused: a guess would give the fields of one element to another. Elements that look alike keep
 * their order, and a write that removes only some of them is refused too.
 */

/** The fields that a map has and the record of this program lacks. Immutable. */
final class NewerFields {
  /** The values that a field reads as if it is missing. */
  private static final Set<Object> DEFAULTS = Set.of("0", "0.0", "false", List.of(), Set.of(), Map.of());

  private final RecordSchema schema;
  private final Set<String> knownPaths;

  /** @param knownPaths the parts of the map's record that the writer knows */
  NewerFields(RecordSchema ofMap, Stream<String> knownPaths) {
    schema = ofMap;
    this.knownPaths = knownPaths.collect(Collectors.toUnmodifiableSet());
  }

  /**
   * Returns an encoded value with the newer fields of the stored one.
   *
   * @throws InvalidArgumentException if it is unclear to which element of a list, set or map such fields belong
   */
  byte[] addTo(byte[] value, byte[] stored) {
    Object before;
    try {
      before = RecordJson.parseVerbatim(Codec.TEXT.decode(stored));
    } catch (IllegalArgumentException | InvalidArgumentException _) {
      // It has no fields, and a put must be able to replace it.
      return value;
    }
    var out = new RecordJson.Writer();
    out.verbatim(merge(schema, RecordJson.parseVerbatim(Codec.TEXT.decode(value)), before));
    return out.toBytes();
  }

  private @Nullable Object merge(@Nullable RecordSchema at, @Nullable Object value, @Nullable Object stored) {
    if (at == null) return value;
    if (value instanceof List<?> elements && stored instanceof List<?> before && at.elements() != null) {
      return mergeElements(at, elements, before);
    }
    if (!(value instanceof Map<?, ?> members && stored instanceof Map<?, ?> before)) return value;
    if (at.elements() != null && movesToAnotherKey(at.elements(), members, before)) throw unclear(at);
    // The keys that the program has removed from a map stay removed.
    Map<Object, @Nullable Object> merged = at.elements() == null ? new TreeMap<>(before) : new LinkedHashMap<>();
    members.forEach((name, each) -> merged.put(name, merge(at.member(before, name), each, before.get(name))));
    return merged;
  }

  private List<@Nullable Object> mergeElements(RecordSchema at, List<?> elements, List<?> stored) {
    RecordSchema element = at.elements();
    List<?> now = elements.stream().map(each -> contents(element, each, false)).toList();
    List<?> before = stored.stream().map(each -> contents(element, each, false)).toList();
    int[] counterparts = new int[now.size()];
    var unmatched = new HashMap<@Nullable Object, ArrayDeque<Integer>>();
    for (int i = 0; i < before.size(); i++) unmatched.computeIfAbsent(before.get(i), _ -> new ArrayDeque<>()).add(i);
    for (int i = 0; i < now.size(); i++) {
      ArrayDeque<Integer> equal = unmatched.get(now.get(i));
      counterparts[i] = equal == null || equal.isEmpty() ? -1 : equal.remove();
    }
    List<Integer> added = IntStream.range(0, now.size()).filter(i -> counterparts[i] < 0).boxed().toList();
    var removed = new ArrayList<>(unmatched.values().stream().flatMap(Collection::stream).sorted().toList());
    var merged = new ArrayList<@Nullable Object>();
    var present = new HashSet<@Nullable Object>(now);
    if (at.isSet()) {
      // The program sees elements that differ only in newer fields as one.
      for (int i : removed) if (present.contains(before.get(i))) merged.add(stored.get(i));
      removed.removeIf(i -> present.contains(before.get(i)));
    }
    if (!added.isEmpty() && removed.stream().anyMatch(i -> hasNewerFields(element, stored.get(i)))
        || dropsOneOfLookalikes(element, stored, before, present, removed)) {
      throw unclear(at);
    }
    for (int i = 0; i < now.size(); i++) {
      merged.add(counterparts[i] < 0 ? elements.get(i) : merge(element, elements.get(i), stored.get(counterparts[i])));
    }
    return merged;
  }

  /** Returns true if some of the elements that look alike are kept and others removed, although they differ. */
  private boolean dropsOneOfLookalikes(@Nullable RecordSchema element, List<?> stored, List<?> before,
      Set<@Nullable Object> kept, List<Integer> removed) {
    var affected = new HashSet<@Nullable Object>();
    for (int i : removed) if (kept.contains(before.get(i))) affected.add(before.get(i));
    var whole = new HashSet<@Nullable Object>();
    for (int i = 0; i < before.size(); i++) {
      if (affected.contains(before.get(i))) whole.add(contents(element, stored.get(i), true));
    }
    return whole.size() > affected.size();
  }

  /** Returns true if a value with newer fields has left its key, and one that looks alike has a new key. */
  private boolean movesToAnotherKey(@Nullable RecordSchema element, Map<?, ?> now, Map<?, ?> before) {
    var added = new HashSet<@Nullable Object>();
    now.forEach((key, each) -> {
      if (!before.containsKey(key)) added.add(contents(element, each, false));
    });
    return before.entrySet().stream().filter(each -> !now.containsKey(each.getKey())).map(Map.Entry::getValue)
        .anyMatch(each -> hasNewerFields(element, each) && added.contains(contents(element, each, false)));
  }

  private boolean hasNewerFields(@Nullable RecordSchema at, @Nullable Object stored) {
    return !Objects.equals(contents(at, stored, false), contents(at, stored, true));
  }

  private static InvalidArgumentException unclear(RecordSchema at) {
    return new InvalidArgumentException("the elements of " + at.path() + " have fields that the new value lacks, and "
        + "it is unclear which element was changed, moved or replaced; give all fields. To drop those fields, remove "
        + "the elements in one write and add the new ones in another");
  }

  /**
   * Returns a form of a value that is equal for values that read the same.
   *
   * @param all false = only with the fields that the program knows
   */
  private @Nullable Object contents(@Nullable RecordSchema at, @Nullable Object json, boolean all) {
    if (at == null) return json;
    if (json instanceof List<?> elements) {
      Collection<@Nullable Object> contents = at.isSet() ? new HashSet<>() : new ArrayList<>();
      for (Object each : elements) contents.add(contents(at.elements(), each, all));
      return contents;
    }
    if (!(json instanceof Map<?, ?> members)) return json;
    var contents = new HashMap<Object, @Nullable Object>();
    members.forEach((name, each) -> {
      RecordSchema part = at.member(members, name);
      if (!all && (part == null || !knownPaths.contains(part.path()))) return;
      Object content = contents(part, each, all);
      if (at.elements() != null || (content != null && !DEFAULTS.contains(content))) contents.put(name, content);
    });
    return contents;
  }
}
