package nokv.protocol.resp.commands.rdb;

/*
 * Why no single encoding suits all readers
 *
 * A stream is always encoded in listpacks, in which a back-length follows each item. For strings of 16,378, 2,097,146
 * and 268,435,450 bytes it has two forms. Most releases pad it with a leading 0, and read only that form or both. Redis
 * 8.8.0 to 8.8.4 and 8.10.0 to 8.10.3, and Valkey 9.1.0 to 9.1.2, read only the form without it. A server crashes on
 * the wrong form. Every Redis from 8.8 on reads the short form in data of RDB version 14, and all other servers refuse
 * that version. So that combination is the safe one for an unknown reader.
 *
 * Redis and Valkey also encode the expiry of hash fields differently, and refuse each other's RDB versions.
 */

/** What a reader of RDB data expects, where releases of Redis and Valkey disagree. */
public enum RdbDialect {
  /** Redis from 8.0 on, and any unknown reader. */
  REDIS,
  /** Redis before 8.0. */
  REDIS_7,
  /** Valkey, and NoKV as a replica. */
  VALKEY,
  /** Valkey 9.1.0 to 9.1.2. */
  EARLY_VALKEY_9_1;

  /** Returns the dialect of a Valkey with a version such as {@code 9.0.1}. */
  public static RdbDialect ofValkey(String version) {
    return version.matches("9\\.1\\.[012]") ? EARLY_VALKEY_9_1 : VALKEY;
  }

  public boolean isValkey() {
    return this == VALKEY || this == EARLY_VALKEY_9_1;
  }

  boolean padsBackLengths() {
    return this == REDIS_7 || this == VALKEY;
  }
}
