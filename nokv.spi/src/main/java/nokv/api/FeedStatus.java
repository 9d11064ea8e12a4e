package nokv.api;

/**
 * The state of a {@link Feed}.
 *
 * @param name the feed's name
 * @param family the column family
 * @param range the keys
 * @param acknowledged every change at or below this version was acknowledged; 0 = the stored entries are incomplete
 * @param held old versions are kept since this version; 0 = none are kept for this feed
 * @param ended true if the feed has exceeded its limits
 */
public record FeedStatus(String name, ColumnFamily family, KeyRange range, long acknowledged, long held,
    boolean ended) {}
