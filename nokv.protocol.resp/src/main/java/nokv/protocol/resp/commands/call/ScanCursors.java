package nokv.protocol.resp.commands.call;

import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.CursorTable.Cursor;
import nokv.protocol.resp.wire.RedisError;
import nokv.spi.Clock;
import org.jspecify.annotations.Nullable;

/*
 * How cursors work
 *
 * A scan goes through its elements in order, and its cursor is a hash of the element at which it continues. So the same
 * position has the same number at every gateway, and after a restart.
 *
 * - CursorTable maps the numbers back to positions.
 * - The position of a forgotten number is the first element with that hash, which CursorSearches finds. Until then, the
 *   replies are empty pages with the same number. To begin again every time would never end a scan that takes longer
 *   than the time between two restarts.
 * - If no element has the hash, the scan begins again, which repeats elements but skips none.
 * - ScanProgress enlarges the pages of a scan that new elements outrun.
 *
 * A number has 46 bits, because Lua prints 14 digits. It cannot have 31: a forgotten number whose element is gone would
 * match another one among ten million in one case of 200, and the scan could skip what lies between. With the 45 bits
 * that vary, it is one case of three million.
 *
 * Bit 31 is always set. A number that a client has cut to 32 bits is then negative, or above the cursors of Redis, and
 * is refused. As an unknown number, it would begin the scan again with each call.
 */

/** Gives out and resolves the cursors of SCAN, HSCAN, SSCAN, ZSCAN and CLUSTERSCAN. Thread-safe. */
public final class ScanCursors {
  static final byte[] FIRST = {};
  private static final int NUMBER_BITS = 46;
  /** The bits of the hash that a number is made of. All gateways must agree on them. */
  private static final int HASH_BITS = 53;
  private static final long SEARCH_BYTES = 1 << 20;
  private static final long FNV_BASIS = 0xcbf29ce484222325L;
  private static final RedisError CUT = new RedisError(
      "ERR invalid cursor: it was cut to 32 bits; keep cursors as text or as 64-bit integers, and begin again with 0");

  /** What a scan goes through. */
  public interface Elements {
    /** Passes the positions from {@code start} on to a visitor, in order, until it returns false. */
    void visit(byte[] start, Predicate<byte[]> visitor);

    /** Returns about their number at a time of the store, or later; negative = ask again. Does not wait. */
    long size(long sinceMillis);

    /** Returns the key of the collection, so that equal elements of two keys have different cursors. */
    default byte[] owner() {
      return FIRST;
    }
  }

  /** Counts the keys of a database, see {@link Elements#size}. */
  @FunctionalInterface
  public interface KeyCounter {
    long size(int database, long sinceMillis);
  }

  public final KeyCounter keyCounter;
  private final CursorTable table;
  private final CursorSearches searches;

  public ScanCursors(CursorTable table, KeyCounter keyCounter, Clock clock) {
    this.table = table;
    this.keyCounter = keyCounter;
    this.searches = new CursorSearches(SEARCH_BYTES, clock);
  }

  /**
   * Returns where the page for a number begins; null = the next call continues the search for it.
   *
   * @throws RedisError if the client has cut the number
   */
  public @Nullable Cursor resolve(Call call, long number, Elements elements) {
    if (isCut(number)) throw CUT;
    // 0, and the cursors of other servers
    if (number >>> Integer.SIZE == 0 || number >>> NUMBER_BITS != 0) return begin(call, FIRST);
    if (table.use(number) instanceof Cursor known) return known;
    long seed = hash(FNV_BASIS, elements.owner());
    byte[] found = searches.search(number, elements, position -> number(seed, position) == number, call.now());
    if (found == null) return null;
    Cursor cursor = begin(call, found);
    table.onAdded(number, cursor); // the command may run again
    table.onUsed(number);
    return cursor;
  }

  private static Cursor begin(Call call, byte[] position) {
    return new Cursor(position, ScanProgress.begin(call.now()));
  }

  /**
   * Returns the number for the next page; never 0. All gateways know it when the call replies.
   *
   * @param page where this page has begun
   * @param count its COUNT
   * @param rest the first position after it
   */
  public long next(Call call, Cursor page, long count, byte[] rest, Elements elements) {
    var cursor = new Cursor(rest, page.progress().after(count, elements, call.now()));
    long number = number(hash(FNV_BASIS, elements.owner()), rest);
    for (int tries = 1; !table.add(call, number, cursor); tries++) number = shorten(number + tries);
    return number;
  }

  /** Returns true for what remains of a number as an int: with a sign, without one, or as the greatest int. */
  private static boolean isCut(long number) {
    return number >= Integer.MIN_VALUE && number < -1 || number >= Integer.MAX_VALUE && number < 1L << Integer.SIZE;
  }

  private static long number(long seed, byte[] position) {
    long hash = hash(seed, position);
    return shorten((hash ^ hash >>> 29) & (1L << HASH_BITS) - 1);
  }

  /** Mixes the bits first, because the lower ones of FNV collide too often for binary counters. */
  private static long shorten(long hash) {
    long mixed = hash * 0x9e3779b97f4a7c15L;
    long number = (mixed ^ mixed >>> 32) * 0x9e3779b97f4a7c15L >>> Long.SIZE - NUMBER_BITS | 1L << 31;
    return number >>> Integer.SIZE == 0 ? number | 1L << Integer.SIZE : number;
  }

  /** FNV-1a. */
  private static long hash(long seed, byte[] bytes) {
    long hash = seed;
    for (byte b : bytes) hash = (hash ^ (b & 0xff)) * 0x100000001b3L;
    return hash;
  }
}
