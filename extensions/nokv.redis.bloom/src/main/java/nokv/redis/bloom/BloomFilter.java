package nokv.redis.bloom;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.redis.DumpInput;
import nokv.redis.DumpOutput;

/**
 * A scalable Bloom filter (Almeida et al., 2007). Items go to the last layer. Each layer has half the error rate of the
 * one before, so their sum stays below twice the first. The header, little-endian:
 * <pre>
 * items (8)  layers (4)  flags (4)  expansion (4), and for each layer:
 * bytes (8)  bits (8)  items (8)  error rate (8)  bits per item (8)  hashes (4)  capacity (8)  exponent (1)
 * </pre>
 */
final class BloomFilter extends Filter {
  static final String BAD_DATA = "ERR received bad data";
  private static final int FIXED_BYTES = 20;
  private static final int LAYER_BYTES = 53;
  /** Flags. Early releases of Redis's module round each layer up to a power of two, or use 32-bit hashes. */
  private static final int UNROUNDED = 1;
  private static final int WIDE_HASHES = 4;
  private static final int NONSCALING = 8;
  /** With the 15 digits that Redis uses: more would change the size of some layers. */
  private static final double LN_2 = 0.693147180559945;
  private static final double LN_2_SQUARED = 0.480453013918201;
  /** Suffices for the least positive double as the error rate. */
  private static final int MAX_HASHES = 1075;
  /** Half the bits of a full layer are set, so these rule out seven of eight layers. */
  private static final int FIRST_PROBES = 3;

  /** The exponent is that of the number of bits in a rounded layer, and otherwise 0. */
  record Layer(long items, double error, double bitsPerItem, long hashes, long capacity, long exponent) {}

  /** The bits of an item are {@code first + i * step} (Kirsch and Mitzenmacher, 2006). */
  private record Hash(long first, long step) {}

  final List<Layer> chain = new ArrayList<>();
  final int expansion;
  final boolean scales;
  private final int flags;

  private BloomFilter(long flags, long expansion) {
    require((flags & ~(UNROUNDED | WIDE_HASHES | NONSCALING)) == 0, BAD_DATA);
    require(expansion >= 0 && expansion <= Integer.MAX_VALUE, BAD_DATA);
    require((flags & WIDE_HASHES) != 0, "ERR Bloom filters with 32-bit hashes are not supported; fill a new one");
    this.scales = (flags & NONSCALING) == 0;
    this.flags = (int) flags;
    this.expansion = (int) expansion;
  }

  static BloomFilter create(long capacity, double error, long expansion, boolean scales) {
    var filter = new BloomFilter(UNROUNDED | WIDE_HASHES | (scales ? 0 : NONSCALING), expansion);
    filter.grow((double) capacity, scales ? error / 2 : error);
    return filter;
  }

  private void grow(double capacity, double error) {
    require(capacity > 0 && error > 0, "ERR could not create filter");
    double bitsPerItem = -Math.log(error) / LN_2_SQUARED;
    double needed = capacity * bitsPerItem;
    int exponent = (flags & UNROUNDED) == 0 ? Math.getExponent(needed) + 1 : 0;
    double bits = exponent == 0 ? Math.max(1, Math.floor(needed)) : Math.scalb(1.0, exponent);
    long spare = exponent == 0 ? 0 : (long) (Math.floor(bits - needed) / bitsPerItem);
    long bytes = (long) (Math.ceil(bits / Long.SIZE) * Long.BYTES);
    long hashes = (long) Math.ceil(LN_2 * bitsPerItem);
    append(bytes, bytes * 8, new Layer(0, error, bitsPerItem, hashes, (long) capacity + spare, exponent));
  }

  /** Adds a layer. Checks every field, because clients can supply headers. */
  private void append(long bytes, long bits, Layer layer) {
    require(bytes > 0 && bits == bytes * 8, BAD_DATA);
    require(layer.exponent >= 0 && layer.exponent < Long.SIZE && (bits >> layer.exponent) > 0, BAD_DATA);
    require(layer.error > 0 && layer.error < 1 && layer.items >= 0 && layer.capacity >= 0, BAD_DATA);
    require(layer.hashes == Math.clamp((long) Math.ceil(LN_2 * layer.bitsPerItem), 1, MAX_HASHES), BAD_DATA);
    extend((double) bytes);
    chain.add(layer);
    items += layer.items;
  }

  /**
   * Hashes items, and requests their pages in two batches: first a few probes of each full layer, then all probes of
   * the layers that can still contain the item. A cluster thus needs two round trips, whatever the number of items.
   */
  private List<Hash> prepare(Pages pages, List<byte[]> batch) {
    var hashes = new ArrayList<Hash>();
    int last = layers() - 1;
    for (byte[] item : batch) {
      long first = MurmurHash.hash(item, MurmurHash.MULTIPLIER);
      hashes.add(new Hash(first, MurmurHash.hash(item, first)));
      for (int layer = 0; layer < last; layer++) want(pages, layer, hashes.getLast(), FIRST_PROBES);
    }
    for (Hash hash : hashes) {
      for (int layer = 0; layer <= last; layer++) {
        if (layer == last || matches(pages, layer, hash, FIRST_PROBES)) want(pages, layer, hash, MAX_HASHES);
      }
    }
    return hashes;
  }

  private long bit(int layer, Hash hash, int probe) {
    long exponent = chain.get(layer).exponent;
    long bits = exponent == 0 ? 8L * bytes(layer) : 1L << exponent;
    return 8L * start(layer) + Long.remainderUnsigned(hash.first + probe * hash.step, bits);
  }

  private static int maskOf(long bit) {
    return 1 << (bit % 8);
  }

  private void want(Pages pages, int layer, Hash hash, int probes) {
    for (int i = 0; i < Math.min(probes, chain.get(layer).hashes); i++) {
      pages.want((int) (bit(layer, hash, i) / 8), 1);
    }
  }

  private boolean matches(Pages pages, int layer, Hash hash, int probes) {
    for (int i = 0; i < Math.min(probes, chain.get(layer).hashes); i++) {
      long bit = bit(layer, hash, i);
      if ((pages.get((int) (bit / 8)) & maskOf(bit)) == 0) return false;
    }
    return true;
  }

  @Override
  int[] counts(Pages pages, List<byte[]> batch) {
    return prepare(pages, batch).stream().mapToInt(hash -> contains(pages, hash) ? 1 : 0).toArray();
  }

  private boolean contains(Pages pages, Hash hash) {
    for (int layer = 0; layer < layers(); layer++) if (matches(pages, layer, hash, MAX_HASHES)) return true;
    return false;
  }

  /** Returns for each item whether it was new. The list ends early if the filter is full. */
  List<Boolean> add(Pages pages, List<byte[]> batch) {
    List<Hash> hashes = prepare(pages, batch);
    var results = new ArrayList<Boolean>();
    for (Hash hash : hashes) {
      boolean isNew = !contains(pages, hash);
      Layer last = chain.getLast();
      if (isNew && last.items >= last.capacity) {
        if (!scales) break;
        grow((double) last.capacity * expansion, last.error / 2);
        for (Hash later : hashes.subList(results.size(), hashes.size())) want(pages, layers() - 1, later, MAX_HASHES);
      }
      if (isNew) mark(pages, hash);
      results.add(isNew);
    }
    return results;
  }

  private void mark(Pages pages, Hash hash) {
    Layer last = chain.removeLast();
    chain.add(new Layer(last.items + 1, last.error, last.bitsPerItem, last.hashes, last.capacity, last.exponent));
    items++;
    for (int i = 0; i < last.hashes; i++) {
      long bit = bit(layers() - 1, hash, i);
      pages.set((int) (bit / 8), pages.get((int) (bit / 8)) | maskOf(bit));
    }
  }

  @Override
  byte[] header() {
    ByteBuffer out = littleEndian(new byte[FIXED_BYTES + LAYER_BYTES * layers()]);
    out.putLong(items).putInt(layers()).putInt(flags).putInt(expansion);
    for (int i = 0; i < layers(); i++) {
      Layer layer = chain.get(i);
      out.putLong(bytes(i)).putLong(8L * bytes(i)).putLong(layer.items).putDouble(layer.error);
      out.putDouble(layer.bitsPerItem).putInt((int) layer.hashes).putLong(layer.capacity).put((byte) layer.exponent);
    }
    return out.array();
  }

  static BloomFilter parse(byte[] header) {
    require(header.length > FIXED_BYTES, BAD_DATA);
    ByteBuffer in = littleEndian(header);
    long items = in.getLong();
    int layers = in.getInt();
    int flags = in.getInt();
    int expansion = in.getInt();
    require(header.length == FIXED_BYTES + (long) LAYER_BYTES * layers, BAD_DATA);
    var filter = new BloomFilter(flags, expansion);
    while (in.hasRemaining()) {
      long bytes = in.getLong();
      long bits = in.getLong();
      long layerItems = in.getLong();
      double error = in.getDouble();
      double bitsPerItem = in.getDouble();
      int hashes = in.getInt();
      long capacity = in.getLong();
      byte exponent = in.get();
      filter.append(bytes, bits, new Layer(layerItems, error, bitsPerItem, hashes, capacity, exponent));
    }
    require(filter.items == items, BAD_DATA);
    return filter;
  }

  @Override
  void dump(Pages pages, DumpOutput out) {
    for (long field : new long[] {items, layers(), flags, expansion}) out.writeLong(field);
    for (int i = 0; i < layers(); i++) {
      Layer layer = chain.get(i);
      out.writeLong(layer.capacity);
      out.writeDouble(layer.error);
      out.writeLong(layer.hashes);
      out.writeDouble(layer.bitsPerItem);
      out.writeLong(8L * bytes(i));
      out.writeLong(layer.exponent);
      out.writeBytes(pages.read(start(i), start(i + 1)));
      out.writeLong(layer.items);
    }
  }

  /** Reads Redis's encoding, and adds the bytes of each layer to {@code contents}. */
  static BloomFilter restore(DumpInput in, int version, List<byte[]> contents) {
    long items = in.readLong();
    long layers = in.readLong();
    // Encoding 2 added the flags. Before encoding 4, each layer doubled the capacity.
    long flags = version < 2 ? 0 : in.readLong();
    long expansion = version < 4 ? 2 : in.readLong();
    var filter = new BloomFilter(flags, expansion);
    while (filter.layers() < layers) {
      long capacity = in.readLong();
      double error = in.readDouble();
      long hashes = in.readLong();
      double bitsPerItem = in.readDouble();
      long bits = in.readLong();
      long exponent = in.readLong();
      byte[] bytes = in.readBytes();
      long layerItems = in.readLong();
      filter.append(bytes.length, bits, new Layer(layerItems, error, bitsPerItem, hashes, capacity, exponent));
      contents.add(bytes);
    }
    require(layers > 0 && filter.items == items, BAD_DATA);
    return filter;
  }
}
