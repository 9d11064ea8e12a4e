package nokv.spring.cache;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.Collection;
import java.util.Currency;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.util.ReflectionUtils;

/**
 * Turns keys into bytes that are the same in every process, see {@code docs/reference/formats/spring-cache.md}. Hash
 * codes and serialization would not do: they depend on the process, and on which parts of a key are the same object.
 */
final class CacheKeys {
  private static final String FORMAT = "1";
  /** Longer keys are replaced by their hash. */
  private static final int MAX_KEY_BYTES = 1024;
  private static final int MAX_DEPTH = 32;
  /** Classes whose text identifies a value, like those of {@code java.time}. */
  private static final Set<Class<?>> PRINTED = Set.of(Boolean.class, Character.class, Byte.class, Short.class,
      Integer.class, Long.class, Float.class, Double.class, BigInteger.class, BigDecimal.class, UUID.class, URI.class,
      Locale.class, Currency.class);
  /** The same for Spring Data, which an application need not have. */
  private static final Set<String> PRINTED_NAMES = Set.of("org.springframework.data.domain.PageRequest",
      "org.springframework.data.domain.Sort");
  /** Spring offers no other way to the arguments of a method. */
  private static final Field ARGUMENTS = Objects.requireNonNull(ReflectionUtils.findField(SimpleKey.class, "params"));

  static {
    ReflectionUtils.makeAccessible(ARGUMENTS);
  }

  private CacheKeys() {}

  /** Returns the bytes with which the keys of this cache begin, and those of no other. */
  static byte[] prefix(String cache) {
    return (FORMAT + counted(cache)).getBytes(UTF_8);
  }

  /** @throws IllegalArgumentException if the key has a part of an unsupported class */
  static byte[] encode(String cache, Object key) {
    byte[] text = text(cache, key, 0).getBytes(UTF_8);
    var stored = new ByteArrayOutputStream();
    stored.writeBytes(prefix(cache));
    stored.writeBytes(text.length <= MAX_KEY_BYTES ? text : ("#" + sha256(text)).getBytes(UTF_8));
    return stored.toByteArray();
  }

  private static String text(String cache, @Nullable Object key, int depth) {
    if (depth > MAX_DEPTH) throw unsupported(cache, "is nested more than " + MAX_DEPTH + " times");
    return switch (key) {
      case null -> "null";
      case String text -> counted(text);
      case Enum<?> constant -> constant.getDeclaringClass().getName() + "=" + counted(constant.name());
      case Class<?> type -> "Class=" + counted(type.getName());
      case ZoneId zone -> "ZoneId=" + counted(zone.getId());
      case Date date when date.getClass() == Date.class -> "Date=" + counted(date.toInstant().toString());
      // The text of a timestamp has its nanoseconds, the number what the time zone would hide.
      case Date date when date.getClass().getPackageName().equals("java.sql") ->
        date.getClass().getName() + "=" + counted(date.getTime() + " " + date);
      case byte[] bytes -> "bytes=" + counted(HexFormat.of().formatHex(bytes));
      case SimpleKey arguments ->
        group("", parts(cache, elements(ReflectionUtils.getField(ARGUMENTS, arguments)), depth));
      case Optional<?> optional -> group("Optional", parts(cache, optional.stream().toList(), depth));
      case List<?> list -> group("List", parts(cache, list, depth));
      case Set<?> set -> group("Set", parts(cache, set, depth).stream().sorted().toList());
      case Collection<?> other -> group("Collection", parts(cache, other, depth));
      case Map<?, ?> map -> group("Map", map.entrySet().stream()
          .map(entry -> group("", parts(cache, Arrays.asList(entry.getKey(), entry.getValue()), depth))).sorted()
          .toList());
      case Record record -> {
        RecordShape shape = RecordShape.of(record.getClass());
        yield group(record.getClass().getName() + shape.names(),
            parts(cache, Arrays.asList(shape.components(record)), depth));
      }
      default -> {
        Class<?> type = key.getClass();
        if (type.isArray()) yield group("Array", parts(cache, elements(key), depth));
        if (!PRINTED.contains(type) && !PRINTED_NAMES.contains(type.getName())
            && !type.getPackageName().equals("java.time")) {
          throw unsupported(cache, "contains a " + type.getName());
        }
        yield type.getSimpleName() + "=" + counted(key.toString());
      }
    };
  }

  private static List<String> parts(String cache, Collection<?> elements, int depth) {
    return elements.stream().map(element -> text(cache, element, depth + 1)).toList();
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

  private static IllegalArgumentException unsupported(String cache, String reason) {
    return new IllegalArgumentException("a key of cache \"" + cache + "\" " + reason + ", so it cannot be recognized "
        + "after a restart; use text, numbers, enums, times or records, such as @Cacheable(key = \"#user.id\")");
  }
}
