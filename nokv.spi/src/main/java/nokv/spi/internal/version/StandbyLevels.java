package nokv.spi.internal.version;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.spi.feed.FeedRecord;

/**
 * The levels that standbys have reported to their source. The feed of a standby is never opened, so its count of
 * openings holds the level instead. A source must read it also if the standby plugin is not installed.
 */
final class StandbyLevels {
  private static final Pattern FEED = Pattern.compile("standby-[0-9a-f]{16}");

  private StandbyLevels() {}

  /** Returns the newest level that each standby reads, by the name of its feed. Leaves out ended feeds. Blocks. */
  static Map<String, Long> read(KvStore source) {
    var levels = new LinkedHashMap<String, Long>();
    for (Entry entry : source.entries(ColumnFamily.FEED, KeyRange.ALL)) {
      String name = new String(entry.key(), StandardCharsets.UTF_8);
      if (!FEED.matcher(name).matches()) continue;
      FeedRecord feed = FeedRecord.decode(entry.value());
      if (feed.oldest() == 0) levels.put(name, feed.openings());
    }
    return levels;
  }
}
