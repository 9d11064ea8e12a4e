package nokv.redis.bloom;

import java.util.Collections;
import java.util.List;
import nokv.redis.RedisFormat;
import nokv.redis.RedisModule;
import nokv.redis.ValueType;

/**
 * Detects a user's own plugin for filters. A server with duplicate commands or types does not start, so the bundled
 * module gives way. Modules that are not part of the distribution need no such check.
 */
final class ModuleClash {
  private ModuleClash() {}

  /** Returns true if another module has the listed name, a type or a command of the bundled module. */
  static boolean with(RedisModule other) {
    if (other.name().equals(BloomModule.NAME)) return false;
    return other.listedName().equals(BloomModule.LISTED_NAME)
        || other.types().stream().anyMatch(ModuleClash::isFilterType)
        || !Collections.disjoint(filterCommands(other.commandTable()), filterCommands(BloomModule.readCommandTable()));
  }

  private static boolean isFilterType(ValueType type) {
    String format = type.format() instanceof RedisFormat known ? known.name() : "";
    return BloomModule.TYPES.stream().map(ValueType::name)
        .anyMatch(name -> name.equalsIgnoreCase(type.name()) || name.equals(format));
  }

  private static List<String> filterCommands(String table) {
    return table.lines().filter(line -> line.startsWith("bf.") || line.startsWith("cf."))
        .map(line -> line.split("[ :]")[0]).toList();
  }
}
