package nokv.launcher.admin;

import com.typesafe.config.Config;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.Change;
import nokv.api.FeedStatus;
import nokv.api.MapInfo;
import nokv.api.Timestamp;
import org.jspecify.annotations.Nullable;

/** The JSON form of changes and feeds, in the output of commands and in the routes of {@link ChangeRoutes}. */
public final class ChangeText {
  private ChangeText() {}

  /** Describes a change. */
  public static Map<String, Object> describe(KeySpace space, Change change) {
    var row = new LinkedHashMap<String, Object>();
    row.put("op", change.value() == null ? "delete" : "put");
    row.put("key", space.formatKey(change.key()));
    row.put("before", value(space, change.previous()));
    row.put("after", value(space, change.value()));
    row.put("version", String.valueOf(change.version()));
    row.put("transaction", String.valueOf(change.transaction()));
    row.put("expires", change.expiryMillis() == 0 ? null : change.expiryMillis());
    row.put("family", change.family().id());
    if (space.map() instanceof MapInfo map) row.put("map", map.name());
    return row;
  }

  private static @Nullable String value(KeySpace space, byte @Nullable [] value) {
    return value == null ? null : space.formatValue(value);
  }

  /** Returns the change that {@link #describe(KeySpace, Change)} has described for a column family. */
  static Change parse(Config row) {
    return new Change(KeyValueText.parseFamily(row.getString("family")), KeyValueText.parseKey(row.getString("key")),
        value(row, "after"), AdminReader.expiryMillis(row), value(row, "before"), row.getLong("version"),
        row.getLong("transaction"));
  }

  private static byte @Nullable [] value(Config row, String name) {
    return row.hasPath(name) ? KeyValueText.parseValue(row.getString(name)) : null;
  }

  /**
   * Describes a feed.
   *
   * @param now the store's time
   */
  public static Map<String, Object> describe(FeedStatus feed, long now) {
    byte[] end = feed.range().end();
    var row = new LinkedHashMap<String, Object>();
    row.put("name", feed.name());
    row.put("family", feed.family().id());
    row.put("start", feed.range().start().length == 0 ? null : KeyValueText.formatKey(feed.range().start()));
    row.put("end", end == null ? null : KeyValueText.formatKey(end));
    row.put("acknowledged", version(feed.acknowledged()));
    row.put("lag_seconds",
        feed.acknowledged() == 0 ? null : Math.max(0, now - Timestamp.physicalMillis(feed.acknowledged())) / 1000);
    row.put("held", version(feed.held()));
    row.put("held_since",
        feed.held() == 0 ? null : Instant.ofEpochMilli(Timestamp.physicalMillis(feed.held())).toString());
    row.put("ended", feed.ended());
    return row;
  }

  private static @Nullable String version(long version) {
    return version == 0 ? null : String.valueOf(version);
  }

  /** Returns the feed that {@link #describe(FeedStatus, long)} has described. */
  static FeedStatus parseFeed(Config row) {
    return new FeedStatus(row.getString("name"), KeyValueText.parseFamily(row.getString("family")),
        KeyValueText.parseRange(text(row, "start"), text(row, "end"), ""),
        KeyValueText.parseVersion(text(row, "acknowledged")), KeyValueText.parseVersion(text(row, "held")),
        row.getBoolean("ended"));
  }

  private static String text(Config row, String name) {
    return row.hasPath(name) ? row.getString(name) : "";
  }
}
