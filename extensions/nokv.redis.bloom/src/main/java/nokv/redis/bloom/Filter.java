package nokv.redis.bloom;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import nokv.redis.CommandException;
import nokv.redis.DumpOutput;

/** The header of a filter. It describes layers, whose bytes follow each other in {@link Pages}. Not thread-safe. */
abstract sealed class Filter permits BloomFilter, CuckooFilter {
  /** The size limit of a string, because DUMP and replication transfer a filter as one string. */
  private static final int MAX_BYTES = 512 << 20;
  private static final int MAX_LAYERS = 1024;

  /** Where each layer begins, and where the last one ends. */
  private final List<Integer> starts = new ArrayList<>(List.of(0));
  long items;

  /** Returns the stored header, which is also the first chunk of SCANDUMP. */
  abstract byte[] header();

  /** Returns for each item how often it may be present. */
  abstract int[] counts(Pages pages, List<byte[]> batch);

  /** Writes the filter in Redis's encoding {@value DumpFormat#VERSION}. */
  abstract void dump(Pages pages, DumpOutput out);

  final int layers() {
    return starts.size() - 1;
  }

  final int start(int layer) {
    return starts.get(layer);
  }

  final int bytes(int layer) {
    return start(layer + 1) - start(layer);
  }

  final int bytes() {
    return starts.getLast();
  }

  /** Returns the bytes from an offset to the end of its layer; 0 = no layer has it. */
  final int restOfLayer(long offset) {
    for (int end : starts) if (offset >= 0 && offset < end) return end - (int) offset;
    return 0;
  }

  /** Adds a layer. Its size is a double, because it is a product of numbers that a client chooses. */
  final void extend(double bytes) {
    require(layers() < MAX_LAYERS, "ERR a filter has at most " + MAX_LAYERS + " layers; reserve a larger capacity");
    require(bytes() + bytes <= MAX_BYTES, "ERR Insufficient memory: a filter has at most 512 MiB; use several keys");
    starts.add(bytes() + (int) bytes);
  }

  final void dropLastLayer() {
    starts.removeLast();
  }

  /** Fails the command with this error reply unless the condition holds. */
  static void require(boolean condition, String error) {
    if (!condition) throw new CommandException(error);
  }

  static ByteBuffer littleEndian(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }
}
