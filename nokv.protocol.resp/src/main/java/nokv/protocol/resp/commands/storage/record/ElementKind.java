package nokv.protocol.resp.commands.storage.record;

/** The kinds of element records, see {@link RedisKey}. The numbers are stored. */
public final class ElementKind {
  public static final byte HASH_FIELD = 1;
  public static final byte SET_MEMBER = 2;
  public static final byte ZSET_MEMBER = 3;
  public static final byte ZSET_SCORE = 4;
  public static final byte LIST_ITEM = 5;
  public static final byte STREAM_ENTRY = 6;
  public static final byte STREAM_GROUP = 7;
  public static final byte STREAM_CONSUMER = 8;
  public static final byte STREAM_PENDING = 9;
  public static final byte STREAM_CONSUMER_PENDING = 10;
  /** A mark of a stored rank index, see {@code RankedCollection}. */
  public static final byte RANK_PARTITION = 11;
  /** A piece of a string, see {@code StringValue}. */
  public static final byte STRING_PIECE = 12;
  /** The expiry of a hash field, see {@code FieldExpiries}. */
  public static final byte FIELD_EXPIRY = 13;
  /** An entry's ID by its producer, see {@code StreamProducers}. */
  public static final byte STREAM_PRODUCED = 14;
  /** A producer of a stream. */
  public static final byte STREAM_PRODUCER = 15;
  /** A record of a module's value, see {@code ModuleCollection}. */
  public static final byte MODULE_RECORD = 16;
  /** A node of the index of ranks or of a list, see {@code CountTree}. */
  public static final byte TREE_NODE = 17;
  /** Consecutive items of a list, see {@code ListMiddle}. */
  public static final byte LIST_LEAF = 18;
  /** A large string, see {@link StringBody}. */
  public static final byte STRING_BODY = 19;
  /** A replica's copy of a hash field that expires, see {@code KeptFields}. */
  public static final byte KEPT_FIELD = 20;
  static final byte LAST_KIND = KEPT_FIELD;

  private ElementKind() {}
}
