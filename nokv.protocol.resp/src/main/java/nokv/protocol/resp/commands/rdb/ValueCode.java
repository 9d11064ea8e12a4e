package nokv.protocol.resp.commands.rdb;

/** The codes with which Redis marks the type and encoding of a value in its dump format. */
public final class ValueCode {
  public static final int STRING = 0;
  public static final int LIST = 1;
  public static final int SET = 2;
  public static final int ZSET_TEXT = 3;
  public static final int HASH = 4;
  public static final int ZSET = 5;
  /** Value of a module, without marks that would allow to skip it. */
  static final int MODULE_UNMARKED = 6;
  public static final int MODULE = 7;
  public static final int HASH_ZIPMAP = 9;
  public static final int LIST_ZIPLIST = 10;
  public static final int SET_INTSET = 11;
  public static final int ZSET_ZIPLIST = 12;
  public static final int HASH_ZIPLIST = 13;
  public static final int LIST_QUICKLIST = 14;
  public static final int STREAM_1 = 15;
  public static final int HASH_LISTPACK = 16;
  public static final int ZSET_LISTPACK = 17;
  public static final int LIST_QUICKLIST_2 = 18;
  public static final int STREAM_2 = 19;
  public static final int SET_LISTPACK = 20;
  public static final int STREAM_3 = 21;
  /** Type 22 and 23 of Redis, written by release candidates of 7.4 only. */
  static final int HASH_EXPIRING_ABSOLUTE = 22;
  static final int HASH_LISTPACK_EXPIRING_ABSOLUTE = 23;
  public static final int HASH_EXPIRING = 24;
  static final int HASH_LISTPACK_EXPIRING = 25;
  /** Stream with the IDs of idempotent producers. */
  static final int STREAM_4 = 26;
  /** Stream with pending entries that no consumer owns, since Redis 8.8. */
  static final int STREAM_5 = 27;
  /** Array with gaps, since Redis 8.8. */
  static final int ARRAY = 28;
  /** Hashes whose names of fields are stored apart from the values, since Redis 8.10: in the value or once for all. */
  static final int HASH_NAMES_LISTPACK = 29;
  static final int HASH_SHARED_NAMES_LISTPACK = 30;
  static final int HASH_NAMES = 31;
  static final int HASH_SHARED_NAMES = 32;
  /** The last ones came with Redis 8.12. */
  static final int BITMAP = 33;
  static final int SET_LISTPACK_EXPIRING = 34;
  static final int SET_EXPIRING = 35;
  static final int RATE_LIMIT = 36;
  /** A script that KeyDB runs by itself at certain times. */
  static final int KEYDB_CRON = 64;
  /** Types 22 and 23 of Valkey. */
  public static final int HASH_EXPIRING_VALKEY = 22;
  static final int PATH_HASH_VALKEY = 23;

  private ValueCode() {}
}
