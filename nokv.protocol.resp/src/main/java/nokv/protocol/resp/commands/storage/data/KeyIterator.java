package nokv.protocol.resp.commands.storage.data;

import nokv.api.Cursor;
import nokv.protocol.resp.commands.limit.TimeSlice;
import nokv.protocol.resp.commands.storage.record.PrimaryExpiry;
import nokv.protocol.resp.commands.storage.record.RedisKey;
import nokv.protocol.resp.commands.storage.record.StringBody;
import nokv.spi.txn.KeyGroups;

/**
 * Iterator over the keys of some databases in byte order. It needs one step and one seek per key, however many elements
 * the key has, and has the store skip long runs of other keys. Not thread-safe; the caller closes it.
 */
public final class KeyIterator implements AutoCloseable {
  /** Other records that are passed before the cursor is narrowed, which costs more than a few steps. */
  private static final int UNWANTED_RECORDS = 16;

  private final Cursor cursor;
  private final long nowMillis;
  private final TimeSlice slice = new TimeSlice();
  private int groups;
  private long unwanted;
  private long passed;
  private byte[] encoded = {};
  private int terminator;

  /**
   * Creates an iterator that may include keys which have expired on a replica, see {@link PrimaryExpiry}.
   *
   * @param db -1 = all databases
   */
  public KeyIterator(Cursor cursor, int db) {
    this(cursor, db, 0);
  }

  /** @param nowMillis skip keys whose expiry has passed at this time of the store */
  KeyIterator(Cursor cursor, int db, long nowMillis) {
    this.cursor = cursor;
    this.groups = db < 0 ? KeyGroups.ALL : 1 << db;
    this.nowMillis = nowMillis;
  }

  /** Lets a cursor leave out the records that are in none of some {@link KeyGroups}, if its store can. */
  public static void narrow(Cursor cursor, int groups) {
    if (cursor instanceof KeyGroups.Narrowable narrowable) narrowable.narrow(groups);
  }

  /** Selects the {@link KeyGroups} of the following keys; after a move, only fewer. Returns this iterator. */
  public KeyIterator only(int wanted) {
    groups = wanted;
    unwanted = 0;
    return this;
  }

  public boolean next() {
    while (step()) {
      if (RedisKey.kind(encoded, terminator) != RedisKey.KIND_METADATA) {
        if (!StringBody.isKey(encoded)) cursor.seek(RedisKey.positionAfter(encoded, terminator));
      } else if (isWanted() && !hasExpired()) {
        return true;
      }
    }
    return false;
  }

  private boolean step() {
    if (!cursor.next()) return false;
    passed++;
    slice.count(1);
    encoded = cursor.key();
    terminator = RedisKey.terminator(encoded);
    if (!isWanted() && ++unwanted == UNWANTED_RECORDS) narrow(cursor, groups);
    return true;
  }

  private boolean isWanted() {
    return (groups & 1 << database()) != 0 || (groups & KeyGroups.EXPIRING) != 0 && cursor.expiryMillis() != 0;
  }

  /** Returns the number of records that were read so far. */
  public long passed() {
    return passed;
  }

  private boolean hasExpired() {
    return PrimaryExpiry.isShifted(cursor.expiryMillis()) && expiryMillis() <= nowMillis;
  }

  public byte[] key() {
    return RedisKey.userKey(encoded, terminator);
  }

  public int database() {
    return RedisKey.db(encoded, terminator);
  }

  public byte[] encodedKey() {
    return encoded;
  }

  public byte[] record() {
    return cursor.value();
  }

  public long expiryMillis() {
    return PrimaryExpiry.of(cursor.expiryMillis());
  }

  @Override
  public void close() {
    cursor.close();
  }
}
