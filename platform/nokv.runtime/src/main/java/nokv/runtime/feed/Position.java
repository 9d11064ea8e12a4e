package nokv.runtime.feed;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import nokv.api.InvalidArgumentException;
import nokv.api.KeyRange;
import org.jspecify.annotations.Nullable;

/*
 * How a reader finds its way through a range
 *
 * A reader with few changes to read is at one version for the whole range. One that copies the stored entries, or has a
 * backlog, reads part after part, and it may stop anywhere for a day. So the position is a list of parts, each with the
 * version up to which its changes were read:
 *
 *   start          "k"         "m"            end
 *     |  version 90  |  version 7  |  version -7  |     negative = the entries that existed at version 7 are not read yet
 *
 * The reader first copies the entries, all of one version, then reads the changes since. A reader that crashes during
 * the copy may have seen entries of which its position does not know. It gets the same entries again, and every change
 * since, also if they were deleted in the meantime.
 */

/** How far a reader of changes is. Immutable. */
final class Position {
  private static final int FORMAT = 1;

  /**
   * A part of the range, behind the one before it.
   *
   * @param end exclusive; null = unlimited
   * @param version all changes up to this version were read; negative = see above
   */
  private record Part(byte @Nullable [] end, long version) {}

  /**
   * What to read next.
   *
   * @param after the changes after this version; 0 = the entries that existed at {@code until}
   */
  record Unread(KeyRange range, long after, long until) {}

  private final byte[] start;
  private final List<Part> parts;

  private Position(byte[] start, List<Part> parts) {
    this.start = start;
    this.parts = parts;
  }

  /** The position of a reader that has read everything up to a version. */
  static Position at(KeyRange range, long version) {
    return new Position(range.start(), List.of(new Part(range.end(), version)));
  }

  /** The position of a reader that begins with the entries of a version. */
  static Position before(KeyRange range, long version) {
    return at(range, -Math.max(1, version));
  }

  /** The version up to which the whole range was read; 0 = it differs, or entries are missing. */
  long resolved() {
    return parts.size() == 1 ? Math.max(0, parts.getFirst().version) : 0;
  }

  /** Returns true if stored entries were not read yet. */
  boolean isCopying() {
    return parts.stream().anyMatch(part -> part.version < 0);
  }

  /** The version since which all others must be kept. */
  long held() {
    return parts.stream().mapToLong(part -> Math.abs(part.version)).min().orElseThrow();
  }

  /** The versions of the parts, each once. */
  long[] versions() {
    return parts.stream().mapToLong(part -> Math.abs(part.version)).distinct().toArray();
  }

  /** Returns what to read next in order to reach a version, or null if nothing is missing. */
  @Nullable
  Unread next(long target) {
    Unread changes = null;
    byte[] from = start;
    for (Part part : parts) {
      if (part.version < 0) return new Unread(new KeyRange(from, part.end), 0, -part.version);
      if (part.version < target && changes == null) {
        changes = new Unread(new KeyRange(from, part.end), part.version, target);
      }
      if (part.end != null) from = part.end;
    }
    return changes;
  }

  /** Returns the position after some keys were read up to a version. */
  Position with(KeyRange read, long version) {
    var bounds = new TreeSet<byte[]>(Arrays::compareUnsigned);
    for (Part part : parts) if (part.end != null) bounds.add(part.end);
    if (Arrays.compareUnsigned(read.start(), start) > 0) bounds.add(read.start());
    byte[] end = parts.getLast().end;
    if (read.end() != null && (end == null || Arrays.compareUnsigned(read.end(), end) < 0)) bounds.add(read.end());
    var next = new ArrayList<Part>();
    byte[] from = start;
    for (byte[] bound : bounds) {
      append(next, bound, read.contains(from) ? version : versionOf(from));
      from = bound;
    }
    if (end == null) append(next, null, read.contains(from) ? version : versionOf(from));
    return new Position(start, List.copyOf(next));
  }

  private static void append(List<Part> parts, byte @Nullable [] end, long version) {
    if (!parts.isEmpty() && parts.getLast().version == version) parts.removeLast();
    parts.add(new Part(end, version));
  }

  private long versionOf(byte[] key) {
    for (Part part : parts) if (part.end == null || Arrays.compareUnsigned(key, part.end) < 0) return part.version;
    throw new IllegalArgumentException("the key is outside the range");
  }

  /** Returns true if everything that was read at {@code other} was read here, too. */
  boolean includes(Position other) {
    var starts = new ArrayList<byte[]>(List.of(start));
    for (Part part : parts) if (part.end != null) starts.add(part.end);
    for (Part part : other.parts) if (part.end != null) starts.add(part.end);
    byte[] end = parts.getLast().end;
    return starts.stream().filter(key -> end == null || Arrays.compareUnsigned(key, end) < 0)
        .allMatch(key -> versionOf(key) >= other.versionOf(key));
  }

  // Stored form, see docs/reference/formats/feed.md

  byte[] encode() {
    int bytes = 1 + Short.BYTES;
    for (Part part : parts) bytes += Long.BYTES + Integer.BYTES + (part.end == null ? 0 : part.end.length);
    var buffer = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN).put((byte) FORMAT)
        .putShort((short) parts.size());
    for (Part part : parts) {
      buffer.putLong(part.version);
      FeedRecord.putKey(buffer, part.end);
    }
    return buffer.array();
  }

  /**
   * Reads what {@link #encode} returned for the same range.
   *
   * @throws InvalidArgumentException if it is something else
   */
  static Position decode(byte[] encoded, KeyRange range) {
    var buffer = ByteBuffer.wrap(encoded).order(ByteOrder.LITTLE_ENDIAN);
    try {
      if (buffer.get() == FORMAT) {
        int count = buffer.getShort();
        var parts = new ArrayList<Part>();
        byte[] from = range.start();
        for (int i = 0; i < count; i++) {
          long version = buffer.getLong();
          byte[] end = FeedRecord.getKey(buffer);
          boolean last = i == count - 1;
          if (version == 0 || (last
              ? !Arrays.equals(end, range.end())
              : end == null || Arrays.compareUnsigned(end, from) <= 0))
            break;
          parts.add(new Part(end, version));
          if (end != null) from = end;
        }
        if (!parts.isEmpty() && parts.size() == count && !buffer.hasRemaining())
          return new Position(range.start(), List.copyOf(parts));
      }
    } catch (BufferUnderflowException e) {
      // Reported below.
    }
    throw new InvalidArgumentException("this is no position of a feed of this range");
  }
}
