package nokv.engine.lsm.table;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import nokv.spi.txn.KeyGroups;
import org.jspecify.annotations.Nullable;

/**
 * Where a table has the values of each of the {@link KeyGroups}, and how many items these are; see
 * {@code docs/reference/formats/sst.md}. A <em>prefix</em> is what all keys of an item begin with: its name and its
 * group. Stays encoded in memory. Immutable.
 */
public final class KeyRuns {
  /** A version of the head with this prefix. */
  public record KeyVersion(byte[] prefix, long version, long expiryMillis) {}

  /**
   * A range of prefixes, both included. The group has no value outside its runs.
   *
   * @param keys the number of its heads whose newest version in the table is a value
   * @param sample one of them, drawn at random; null if there is none
   */
  public record Run(byte[] first, byte[] last, long keys, @Nullable KeyVersion sample) {}

  static final KeyRuns NONE = new KeyRuns(new byte[0]);

  final byte[] encoded;

  KeyRuns(byte[] encoded) {
    this.encoded = encoded;
  }

  /** Returns the end of the prefix in an internal key; 0 = it is not grouped. */
  public static int prefixEnd(byte[] key, int keyLength) {
    int group = InternalKey.componentLength(key, keyLength);
    boolean valid = group > 0 && group < keyLength - InternalKey.TRAILER_BYTES
        && (key[group] & 0xff) < KeyGroups.COUNT;
    return valid ? group + 1 : 0;
  }

  /** Returns true if an internal key with this prefix is that of a head. */
  public static boolean isHead(byte[] key, int keyLength, int prefixEnd) {
    return prefixEnd + 1 == keyLength - InternalKey.TRAILER_BYTES && key[prefixEnd] == 0;
  }

  /** Returns bits that look random for consecutive numbers (SplitMix64), so that a sample follows no pattern. */
  public static long scramble(long number) {
    long bits = number * 0x9e3779b97f4a7c15L;
    bits = (bits ^ bits >>> 30) * 0xbf58476d1ce4e5b9L;
    return (bits ^ bits >>> 27) * 0x94d049bb133111ebL;
  }

  /** Returns the runs of a group in ascending order. */
  public List<Run> of(int group) {
    var runs = new ArrayList<Run>();
    for (var in = new Input(); in.at < encoded.length;) {
      long number = in.number();
      int length = (int) in.number();
      int end = in.at + length;
      while (number == group && in.at < end) {
        byte[] first = in.prefix();
        long keys = in.number();
        KeyVersion sample = keys == 0 ? null : new KeyVersion(in.prefix(), in.number(), in.number());
        runs.add(new Run(first, in.prefix(), keys, sample));
      }
      in.at = end;
    }
    return runs;
  }

  private final class Input {
    int at;
    private byte[] previous = {};

    long number() {
      long number = Varint.get(encoded, at);
      at += Varint.bytes(number);
      return number;
    }

    byte[] prefix() {
      int shared = (int) number();
      int rest = (int) number();
      previous = Arrays.copyOf(previous, shared + rest);
      System.arraycopy(encoded, at, previous, shared, rest);
      at += rest;
      return previous;
    }
  }

  /** @param groups the runs of each group, by its number */
  static KeyRuns encode(List<List<Run>> groups) {
    var all = new Output();
    for (int group = 0; group < groups.size(); group++) {
      if (groups.get(group).isEmpty()) continue;
      var out = new Output();
      for (Run run : groups.get(group)) {
        out.prefix(run.first).number(run.keys);
        if (run.sample != null)
          out.prefix(run.sample.prefix).number(run.sample.version).number(run.sample.expiryMillis);
        out.prefix(run.last);
      }
      all.number(group).number(out.bytes.size()).bytes.writeBytes(out.bytes.toByteArray());
    }
    return new KeyRuns(all.bytes.toByteArray());
  }

  private static final class Output {
    final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final byte[] buffer = new byte[Varint.MAX_BYTES];
    private byte[] previous = {};

    Output number(long number) {
      bytes.write(buffer, 0, Varint.put(buffer, 0, number));
      return this;
    }

    Output prefix(byte[] prefix) {
      int mismatch = Arrays.mismatch(previous, prefix);
      int shared = mismatch < 0 ? prefix.length : mismatch;
      number(shared).number(prefix.length - shared).bytes.write(prefix, shared, prefix.length - shared);
      previous = prefix;
      return this;
    }
  }
}
