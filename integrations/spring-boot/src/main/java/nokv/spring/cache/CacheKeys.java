package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Currency;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Turns keys into bytes that are the same in every process, see {@code docs/reference/formats/spring-cache.md}. Hash
 * codes and serialization would not do: they depend on the process, and on which parts of a key are the same object.
 */
final class CacheKeys {
  private static final String FORMAT = "1";
  /** The keys of all caches. */
  static final KeyRange ALL = KeyRange.prefix(FORMAT.getBytes(UTF_8));
  private static final Pattern NAME_LENGTH = Pattern.compile(FORMAT + "([0-9]{1,5}):");
  private static final Pattern ESCAPE = Pattern.compile("\\\\([0-9a-f]{4})");
  private static final Pattern URI_ESCAPE = Pattern.compile("%\\p{XDigit}{2}");
  /** Longer keys are replaced by their hash. */
  private static final int MAX_KEY_BYTES = 1024;
  private static final int MAX_DEPTH = 32;
  /** Classes whose text identifies a value, like those of {@code java.time}. */
  private static final Set<Class<?>> PRINTED = Set.of(Boolean.class, Character.class, Byte.class, Short.class,
      Integer.class, Long.class, Float.class, Double.class, BigInteger.class, BigDecimal.class, UUID.class,
      Locale.class, Currency.class, File.class, Method.class, OptionalInt.class, OptionalLong.class,
      OptionalDouble.class);
  /** The same for Spring Data, which an application need not have. */
  private static final Set<String> PRINTED_NAMES = Set.of("org.springframework.data.domain.PageRequest",
      "org.springframework.data.domain.Sort");
  private static final String UNPAGED = "org.springframework.data.domain.Unpaged";
  /** Spring offers no other way to the arguments of a method. */
  private static final Field ARGUMENTS = Objects.requireNonNull(ReflectionUtils.findField(SimpleKey.class, "params"));

  static {
    ReflectionUtils.makeAccessible(ARGUMENTS);
  }

  /** True for a class of the application or a library that defines what is equal. A record's implicit one is final. */
  private static final ClassValue<Boolean> OWN_EQUALS = new ClassValue<>() {
    @Override
    protected Boolean computeValue(Class<?> type) {
      Method equals = ClassUtils.getMethod(type, "equals", Object.class);
      return !equals.getDeclaringClass().getName().startsWith("java.")
          && !(type.isRecord() && Modifier.isFinal(equals.getModifiers()));
    }
  };

  private final String cache;

  private CacheKeys(String cache) {
    this.cache = cache;
  }

  /** Returns the bytes with which the keys of this cache begin, and those of no other. */
  static byte[] prefix(String cache) {
    return (FORMAT + counted(cache)).getBytes(UTF_8);
  }

  /** Returns the name of the cache to which a stored key belongs; null if it is not a key of a cache. */
  static @Nullable String cacheOf(byte[] stored) {
    String text = new String(stored, UTF_8);
    Matcher length = NAME_LENGTH.matcher(text);
    if (!length.lookingAt()) return null;
    String rest = ESCAPE.matcher(text.substring(length.end()))
        .replaceAll(escape -> Matcher.quoteReplacement(String.valueOf((char) Integer.parseInt(escape.group(1), 16))));
    String name = rest.substring(0, Math.min(rest.length(), Integer.parseInt(length.group(1))));
    return KeyRange.prefix(prefix(name)).contains(stored) ? name : null;
  }

  /** Returns the stored key that stands for a key which {@link #encode(String, Object)} refuses. */
  static byte[] encodeToken(String cache, UUID token) {
    return (FORMAT + counted(cache) + "@" + token).getBytes(UTF_8);
  }

  /** @throws IllegalArgumentException if the key has a part of an unsupported class */
  static byte[] encode(String cache, Object key) {
    return new CacheKeys(cache).encode(key);
  }

  private byte[] encode(Object key) {
    byte[] text = text(key, 0).getBytes(UTF_8);
    var stored = new ByteArrayOutputStream();
    stored.writeBytes(prefix(cache));
    stored.writeBytes(text.length <= MAX_KEY_BYTES ? text : ("#" + sha256(text)).getBytes(UTF_8));
    return stored.toByteArray();
  }

  private String text(@Nullable Object key, int depth) {
    if (depth > MAX_DEPTH) throw unsupported("is nested more than " + MAX_DEPTH + " times");
    String part = switch (key) {
      case null -> "null";
      case String text -> counted(text);
      case Enum<?> constant -> constant.getDeclaringClass().getName() + "=" + counted(constant.name());
      case Class<?> type -> "Class=" + counted(type.getName());
      case ZoneId zone -> "ZoneId=" + counted(zone.getId());
      // Dates of all classes are equal if their times are. Those of java.sql but Timestamp refuse toInstant.
      case Date date when date.getClass() == Date.class || date.getClass().getPackageName().equals("java.sql") ->
        "Date=" + counted((date.getClass().getSimpleName().equals("Timestamp")
            ? date.toInstant()
            : Instant.ofEpochMilli(date.getTime())).toString());
      case URI uri -> "URI=" + counted(canonical(uri));
      case Locale locale when !isIdentifiedByText(locale) -> group("Locale", parts(
          List.of(locale.getLanguage(), locale.getCountry(), locale.getVariant(), locale.toLanguageTag()), depth));
      case byte[] bytes -> "bytes=" + counted(HexFormat.of().formatHex(bytes));
      case SimpleKey arguments ->
        group("", parts(elements(ReflectionUtils.getField(ARGUMENTS, arguments)), depth));
      case Optional<?> optional -> group("Optional", parts(optional.stream().toList(), depth));
      case List<?> list -> group("List", parts(list, depth));
      case Set<?> set -> group("Set", parts(set, depth).stream().sorted().toList());
      case Collection<?> other -> group("Collection", parts(other, depth));
      case Map<?, ?> map -> group("Map", map.entrySet().stream()
          .map(entry -> group("", parts(Arrays.asList(entry.getKey(), entry.getValue()), depth))).sorted()
          .toList());
      case Record record -> {
        RecordShape shape = RecordShape.of(record.getClass());
        yield group(record.getClass().getName() + shape.names(),
            parts(Arrays.asList(shape.components(record)), depth));
      }
      default -> {
        Class<?> type = key.getClass();
        if (type.isArray()) yield group("Array", parts(elements(key), depth));
        if (type.getName().equals(UNPAGED)) yield group("Unpaged", List.of(text(sortOf(key), depth + 1)));
        if (!PRINTED.contains(type) && !PRINTED_NAMES.contains(type.getName())
            && !type.getPackageName().equals("java.time")) {
          throw unsupported("contains a " + type.getName());
        }
        yield type.getSimpleName() + "=" + counted(key.toString());
      }
    };
    // Last, because comparing a key that contains itself would not end.
    if (key != null && !isIdentifiedByParts(key)) {
      throw unsupported("contains a " + key.getClass().getName() + " with an equals method of its own");
    }
    return part;
  }

  private static boolean isIdentifiedByParts(Object key) {
    if (!OWN_EQUALS.get(key.getClass())) return true;
    return switch (key) {
      case Set<?> set -> key.equals(new HashSet<>(set));
      case Collection<?> collection -> key.equals(new ArrayList<>(collection));
      case Map<?, ?> map -> key.equals(new HashMap<>(map));
      case Record _ -> false;
      default -> true;
    };
  }

  /** Returns the same text for equal URIs, and for most of them their own. */
  private static String canonical(URI uri) {
    var text = new StringBuilder();
    if (uri.getScheme() != null) text.append(uri.getScheme().toLowerCase(Locale.ROOT)).append(':');
    if (uri.getHost() != null) {
      text.append(uri.getRawUserInfo() == null ? "//" : "//" + uri.getRawUserInfo() + "@")
          .append(uri.getHost().toLowerCase(Locale.ROOT)).append(uri.getPort() < 0 ? "" : ":" + uri.getPort());
    } else if (uri.getRawAuthority() != null || (!uri.isOpaque() && uri.getRawPath().startsWith("//"))) {
      text.append("//").append(Objects.requireNonNullElse(uri.getRawAuthority(), ""));
    }
    text.append(uri.isOpaque() ? uri.getRawSchemeSpecificPart() : uri.getRawPath());
    if (uri.getRawQuery() != null) text.append('?').append(uri.getRawQuery());
    if (uri.getRawFragment() != null) text.append('#').append(uri.getRawFragment());
    return URI_ESCAPE.matcher(text).replaceAll(escape -> escape.group().toUpperCase(Locale.ROOT));
  }

  /** Without a language, or with parts that no language tag allows, several locales have the same text. */
  private static boolean isIdentifiedByText(Locale locale) {
    return locale.equals(Locale.ROOT)
        || (!locale.getLanguage().isEmpty() && Locale.forLanguageTag(locale.toLanguageTag()).equals(locale));
  }

  private static @Nullable Object sortOf(Object unpaged) {
    Method getter = ClassUtils.getMethod(unpaged.getClass(), "getSort");
    ReflectionUtils.makeAccessible(getter);
    return ReflectionUtils.invokeMethod(getter, unpaged);
  }

  private List<String> parts(Collection<?> elements, int depth) {
    return elements.stream().map(element -> text(element, depth + 1)).toList();
  }

  private static List<?> elements(@Nullable Object array) {
    return IntStream.range(0, Array.getLength(array)).mapToObj(index -> Array.get(array, index)).toList();
  }

  private static String group(String kind, List<String> parts) {
    return kind + "(" + String.join(",", parts) + ")";
  }

  /** UTF-8 would turn each unpaired surrogate into a question mark, so all surrogates are escaped. */
  private static String counted(String text) {
    var counted = new StringBuilder().append(text.length()).append(':');
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (Character.isSurrogate(c) || c == '\\') counted.append('\\').append(HexFormat.of().toHexDigits(c));
      else counted.append(c);
    }
    return counted.toString();
  }

  private static String sha256(byte[] text) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }

  private IllegalArgumentException unsupported(String reason) {
    return new IllegalArgumentException("a key of cache \"" + cache + "\" " + reason + ", so it cannot be recognized "
        + "after a restart or by another process; use text, numbers, enums, times or records, such "
        + "as @Cacheable(key = \"#user.id\")");
  }
}
