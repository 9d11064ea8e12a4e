package nokv.spring;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import nokv.spi.Option;

/** Writes the file from which IDEs complete the properties. The build runs it, so the file follows the options. */
final class MetadataWriter {
  private MetadataWriter() {}

  /** @param arguments the file to write */
  static void main(String[] arguments) throws IOException {
    var properties = new ArrayList<String>();
    var hints = new ArrayList<String>();
    DeclaredProperties.byPrefix().forEach((prefix, options) -> {
      for (Option option : options) {
        String name = DeclaredProperties.name(prefix, option);
        properties.add(property(name, javaType(option.type()), option));
        if (option.type() == Option.Type.ENUM) hints.add(hint(name, option));
      }
    });
    for (Option map : DeclaredProperties.BY_CACHE) {
      properties.add(property(DeclaredProperties.name(DeclaredProperties.CACHE_PREFIX, map),
          "java.util.Map<java.lang.String," + javaType(map.type()) + ">", map));
    }
    Files.writeString(Path.of(arguments[0]), "{\"properties\": [\n" + String.join(",\n", properties)
        + "\n], \"hints\": [\n" + String.join(",\n", hints) + "\n]}\n");
  }

  private static String property(String name, String type, Option option) {
    boolean hasDefault = !option.defaultText().isEmpty() && option.type() != Option.Type.LIST;
    return "{\"name\": " + quote(name) + ", \"type\": " + quote(type) + ", \"description\": " + quote(option.doc())
        + (hasDefault ? ", \"defaultValue\": " + quote(option.defaultText()) : "") + "}";
  }

  private static String hint(String name, Option option) {
    return option.values().stream().map(value -> "{\"value\": " + quote(value) + "}")
        .collect(joining(", ", "{\"name\": " + quote(name) + ", \"values\": [", "]}"));
  }

  /** A size is text, because an IDE would reject {@code 64MiB} as one of Spring's sizes. */
  private static String javaType(Option.Type type) {
    return switch (type) {
      case BOOLEAN -> "java.lang.Boolean";
      case INTEGER -> "java.lang.Long";
      case NUMBER -> "java.lang.Double";
      case DURATION -> "java.time.Duration";
      case LIST -> "java.util.List<java.lang.String>";
      case SIZE, TEXT, ADDRESS, ENUM -> "java.lang.String";
    };
  }

  private static String quote(String text) {
    return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n") + '"';
  }
}
