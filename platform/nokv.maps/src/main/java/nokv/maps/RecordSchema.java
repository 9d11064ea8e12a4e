package nokv.maps;

import java.time.DateTimeException;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.Codec;
import nokv.api.InvalidArgumentException;
import nokv.api.MapInfo;
import org.jspecify.annotations.Nullable;

/** A part of a record as the name of its {@linkplain Codec#record codec} describes it, for tools without its class. */
public final class RecordSchema {
  /** One step of a path: a field, the elements of a list or set, or the values of a map. */
  private static final Pattern STEP = Pattern.compile("[^.\\[{]+|\\[]|\\{\\w*}");

  private final @Nullable RecordSchema parent;
  private final String path;
  private final NavigableMap<String, RecordSchema> parts = new TreeMap<>();
  /** Null if there are parts. */
  private @Nullable String type;

  private RecordSchema(@Nullable RecordSchema parent, String path) {
    this.parent = parent;
    this.path = path;
  }

  /**
   * Returns the bytes that the program writes for a key of a map whose keys are records.
   *
   * @param json an object with all fields, in any order
   * @throws InvalidArgumentException if the fields or their types are not those of the record
   */
  public static byte[] encodeKey(MapInfo map, String json) {
    return encode(map.keys(), json, true);
  }

  /**
   * Checks a value for a map whose values are records. The name of the codec lacks the constants of enums, the sizes of
   * whole numbers, and which fields take null, so these are not checked.
   *
   * @param json an object, which may lack fields
   * @throws InvalidArgumentException if the record lacks one of the fields, or has another type for it
   */
  public static void checkValue(MapInfo map, String json) {
    encode(map.values(), json, false);
  }

  /**
   * Returns a value with those fields of the stored one that it does not name, because its writer may not know them.
   *
   * @param value has passed {@link #checkValue}
   * @throws InvalidArgumentException if it is unclear to which element of a list or set such fields belong
   */
  public static byte[] withOmittedFields(MapInfo map, byte[] value, byte[] stored) {
    RecordSchema root = of(map.values());
    return new NewerFields(root, root.pathsIn(RecordJson.parse(Codec.TEXT.decode(value)))).addTo(value, stored);
  }

  /**
   * Returns the bytes that a codec writes for the record that a JSON text describes.
   *
   * @param whole true = no field may be missing
   */
  static byte[] encode(String codec, String json, boolean whole) {
    RecordSchema root = of(codec);
    var out = new RecordJson.Writer();
    try {
      root.writeRecord(RecordCodec.as(Map.class, RecordJson.parse(json)), whole, out);
    } catch (IllegalArgumentException | InvalidArgumentException e) {
      throw new InvalidArgumentException("expected a " + codec + " as JSON: " + e.getMessage(), e);
    }
    return out.toBytes();
  }

  /** Returns the record that the name of a codec describes. */
  static RecordSchema of(String codec) {
    if (!RecordCodec.isRecord(codec)) throw new InvalidArgumentException("\"" + codec + "\" is no codec of a record");
    var root = new RecordSchema(null, "");
    for (String field : RecordCodec.fields(codec)) {
      int colon = field.lastIndexOf(": ");
      RecordSchema at = root;
      for (MatchResult step : STEP.matcher(field).region(0, Math.max(0, colon)).results().toList()) {
        var part = new RecordSchema(at, field.substring(0, step.end()));
        at = at.parts.computeIfAbsent(step.group(), _ -> part);
      }
      at.type = field.substring(colon + 2);
    }
    return root;
  }

  String path() {
    return path;
  }

  /** Returns the paths of this part and of all parts within it. */
  Stream<String> paths() {
    return Stream.concat(Stream.of(path), parts.values().stream().flatMap(RecordSchema::paths));
  }

  /** Returns the paths of the parts that a value of this part names. */
  private Stream<String> pathsIn(@Nullable Object json) {
    Stream<String> within = switch (json) {
      case List<?> list when elements() instanceof RecordSchema element -> list.stream().flatMap(element::pathsIn);
      case Map<?, ?> members -> members.keySet().stream()
          .flatMap(name -> Objects.requireNonNull(member(members, name)).pathsIn(members.get(name)));
      case null, default -> Stream.empty();
    };
    return Stream.concat(Stream.of(path), within);
  }

  boolean isSet() {
    return parts.containsKey("{}");
  }

  /** Returns the elements of a list or set, or the values of a map; null for other parts. */
  @Nullable
  RecordSchema elements() {
    return parts.isEmpty() || isRecord() ? null : parts.firstEntry().getValue();
  }

  /** Returns the part for one of the members of a record or map; null if there is none. */
  @Nullable
  RecordSchema member(Map<?, ?> members, Object name) {
    if (elements() instanceof RecordSchema values) return values;
    return (type == null ? this : enclosingWith(members)).parts.get((String) name);
  }

  private void write(@Nullable Object json, boolean whole, RecordJson.Writer out) {
    String step = parts.isEmpty() ? "" : parts.firstKey();
    try {
      if (json == null) {
        out.literal("null");
      } else if (type != null && !type.equals("record")) {
        scalar(type).write(scalar(type).parse().apply(RecordCodec.as(String.class, json)), out);
      } else if (step.equals("[]") || step.equals("{}")) {
        out.open('[');
        for (Object each : RecordCodec.as(List.class, json)) parts.firstEntry().getValue().write(each, whole, out);
        out.close(']');
      } else if (step.startsWith("{")) {
        RecordScalar keys = scalar(step.substring(1, step.length() - 1));
        Map<?, ?> entries = RecordCodec.as(Map.class, json);
        out.open('{');
        entries.forEach((key, each) -> {
          out.name(keys.format().apply(keys.parse().apply((String) key)));
          parts.firstEntry().getValue().write(each, whole, out);
        });
        out.close('}');
      } else {
        Map<?, ?> members = RecordCodec.as(Map.class, json);
        (type == null ? this : enclosingWith(members)).writeRecord(members, whole, out);
      }
    } catch (IllegalArgumentException | DateTimeException e) {
      throw new InvalidArgumentException("the field " + path + " does not fit its type", e);
    }
  }

  /** The name of the codec does not say which of the enclosing records contains itself. */
  private RecordSchema enclosingWith(Map<?, ?> members) {
    RecordSchema record = this;
    while (record.parent != null && !(record.isRecord() && record.parts.keySet().containsAll(members.keySet()))) {
      record = record.parent;
    }
    return record;
  }

  private boolean isRecord() {
    return !parts.isEmpty() && Character.isJavaIdentifierStart(parts.firstKey().codePointAt(0));
  }

  private void writeRecord(Map<?, ?> members, boolean whole, RecordJson.Writer out) {
    for (Object name : members.keySet()) {
      if (!parts.containsKey((String) name)) throw new InvalidArgumentException("there is no field " + name);
    }
    out.open('{');
    parts.forEach((name, part) -> {
      if (members.containsKey(name)) {
        out.name(name);
        part.write(members.get(name), whole, out);
      } else if (whole) {
        throw new InvalidArgumentException("the field " + part.path + " is missing");
      }
    });
    out.close('}');
  }

  private static RecordScalar scalar(String type) {
    if (RecordScalar.named(type) instanceof RecordScalar known) return known;
    throw new InvalidArgumentException("this release does not know the type " + type);
  }
}
