package nokv.api;

/**
 * What a store knows of a {@link NamedMap}. Tools use it to read a map without having its codecs. Preview.
 *
 * @param name the map's name
 * @param keys the name of the codec of its keys, such as {@code text}
 * @param values the name of the codec of its values
 * @param range its entries in {@link ColumnFamily#MAPS}. Each key there is the start of this range, followed by the
 *     encoded key
 */
public record MapInfo(String name, String keys, String values, KeyRange range) {}
