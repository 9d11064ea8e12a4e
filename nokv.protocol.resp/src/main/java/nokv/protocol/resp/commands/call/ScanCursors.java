package nokv.protocol.resp.commands.call;

import nokv.protocol.resp.wire.RedisError;

/**
 * Maps the cursor numbers of SCAN, HSCAN, SSCAN and ZSCAN to positions between encoded keys. The number is a hash of
 * the position, so the same position has the same number at every gateway. A scan with a number that the cache has
 * dropped fails instead of ending early. Thread-safe.
 */
public record ScanCursors(SharedCache positions) {
  /** Returns the number of a position; never 0. All gateways know it when the call replies. */
  public long number(Call call, byte[] position) {
    long number = hash(position);
    while (!positions.add(call, Long.toString(number), position)) number++;
    return number;
  }

  /** Returns the position of a number, for 0 the first one. Throws a {@link RedisError} if it is unknown. */
  public byte[] position(long number) {
    byte[] position = number == 0 ? new byte[0] : positions.get(Long.toString(number));
    if (position == null) throw RedisError.INVALID_CURSOR;
    return position;
  }

  /** FNV-1a with 63 bits, of which 53 are kept, because JavaScript and Lua clients read numbers as doubles. */
  private static long hash(byte[] position) {
    long hash = 0xcbf29ce484222325L;
    for (byte b : position) hash = (hash ^ (b & 0xff)) * 0x100000001b3L;
    hash = (hash ^ hash >>> 29) & (1L << 53) - 1;
    return hash == 0 ? 1 : hash;
  }
}
