package nokv.admin.text;

import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.api.Change;
import nokv.api.FeedStatus;
import nokv.api.MapInfo;
import nokv.api.Timestamp;
import org.jspecify.annotations.Nullable;

/** The JSON form of changes and feeds, in the output of commands and in the routes under {@code /data}. */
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
  public static Change parse(JsonFields row) {
    return new Change(KeyValueText.parseFamily(row.text("family")), KeyValueText.parseKey(row.text("key")),
        value(row, "after"), row.optionalNumber("expires"), value(row, "before"), row.number("version"),
        row.number("transaction"));
  }

  private static byte @Nullable [] value(JsonFields row, String name) {
    return row.has(name) ? KeyValueText.parseValue(row.text(name)) : null;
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
    row.put("start", feed.range().start().length == 0 ? null : KeyValueText.formatKeyForHttp(feed.range().start()));
    row.put("end", end == null ? null : KeyValueText.formatKeyForHttp(end));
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
  public static FeedStatus parseFeed(JsonFields row) {
    return new FeedStatus(row.text("name"), KeyValueText.parseFamily(row.text("family")),
        KeyValueText.parseRange(row.optionalText("start"), row.optionalText("end"), ""),
        KeyValueText.parseVersion(row.optionalText("acknowledged")),
        KeyValueText.parseVersion(row.optionalText("held")),
        Boolean.parseBoolean(row.text("ended")));
  }
}
