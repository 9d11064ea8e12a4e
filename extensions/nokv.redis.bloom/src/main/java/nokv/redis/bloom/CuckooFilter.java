package nokv.redis.bloom;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import nokv.redis.DumpInput;
import nokv.redis.DumpOutput;

/**
 * A cuckoo filter (Fan et al., 2014). An item is a fingerprint of one byte in one of two buckets; each bucket follows
 * from the other and the fingerprint. All layers have a power of two of buckets, so a fingerprint can also move to an
 * earlier layer. The order in which slots are tried is part of the format: a replica repeats it. The header,
 * little-endian:
 * <pre>
 * items (8)  buckets of layer 0 (8)  deletions (8)  layers (8)  bucket size (2)  iterations (2)  expansion (2)
 * </pre>
 */
final class CuckooFilter extends Filter {
  static final int MAX_BUCKET_SIZE = 255;
  static final int MAX_ITERATIONS = 65535;
  private static final String INVALID = "Couldn't create filter!";
  private static final int HEADER_BYTES = 38;
  private static final int EMPTY = 0;
  /** The values of a byte other than {@link #EMPTY}. */
  private static final int FINGERPRINTS = 255;
  /** Redis's factor for hashing a fingerprint. */
  private static final long FINGERPRINT_MULTIPLIER = 0x5bd1e995L;

  /** A fingerprint, and a number whose lowest bits are one of its buckets. */
  record Item(int fingerprint, long position) {
    Item alternative() {
      return new Item(fingerprint, position ^ (fingerprint * FINGERPRINT_MULTIPLIER));
    }
  }

  final long buckets;
  final int bucketSize;
  final int iterations;
  final int expansion;
  /** Since the last compaction. */
  long deletions;

  /** Creates an empty filter. Checks every parameter, because clients can supply headers. */
  private CuckooFilter(long layers, long buckets, long bucketSize, long iterations, long expansion) {
    require(buckets > 0 && Long.bitCount(buckets) == 1 && bucketSize > 0 && bucketSize <= MAX_BUCKET_SIZE, INVALID);
    require(iterations > 0 && iterations <= MAX_ITERATIONS && expansion >>> 16 == 0, INVALID);
    require(expansion == 0 ? layers == 1 : layers > 0 && Long.bitCount(expansion) == 1, INVALID);
    this.buckets = buckets;
    this.bucketSize = (int) bucketSize;
    this.iterations = (int) iterations;
    this.expansion = (int) expansion;
    extend((double) buckets * this.bucketSize);
    while (layers() < layers) grow();
  }

  static CuckooFilter create(long capacity, long bucketSize, long iterations, long expansion) {
    long buckets = roundUpToPowerOfTwo(capacity / bucketSize);
    return new CuckooFilter(1, buckets, bucketSize, iterations, roundUpToPowerOfTwo(expansion));
  }

  private static long roundUpToPowerOfTwo(long number) {
    return number == 0 ? 0 : Long.highestOneBit(number * 2 - 1);
  }

  private void grow() {
    extend((double) bytes(layers() - 1) * expansion);
  }

  /** Hashes items, whose pages are then read together. */
  List<Item> prepare(Pages pages, List<byte[]> batch) {
    var prepared = new ArrayList<Item>();
    for (byte[] bytes : batch) {
      long hash = MurmurHash.hash(bytes, 0);
      var item = new Item((int) Long.remainderUnsigned(hash, FINGERPRINTS) + 1, hash);
      for (int layer = 0; layer < layers(); layer++) {
        pages.want(bucket(layer, item), bucketSize);
        pages.want(bucket(layer, item.alternative()), bucketSize);
      }
      prepared.add(item);
    }
    return prepared;
  }

  /** Returns the offset of the item's bucket in a layer. */
  private int bucket(int layer, Item item) {
    int mask = bytes(layer) / bucketSize - 1;
    return start(layer) + (int) (item.position & mask) * bucketSize;
  }

  @Override
  int[] counts(Pages pages, List<byte[]> batch) {
    return prepare(pages, batch).stream().mapToInt(item -> count(pages, item)).toArray();
  }

  int count(Pages pages, Item item) {
    int count = 0;
    for (int layer = 0; layer < layers(); layer++) {
      for (int bucket : new int[] {bucket(layer, item), bucket(layer, item.alternative())}) {
        for (int slot = bucket; slot < bucket + bucketSize; slot++) if (pages.get(slot) == item.fingerprint) count++;
      }
    }
    return count;
  }

  private boolean replaceInBucket(Pages pages, int bucket, int old, int content) {
    for (int slot = bucket; slot < bucket + bucketSize; slot++) {
      if (pages.get(slot) != old) continue;
      pages.set(slot, content);
      return true;
    }
    return false;
  }

  private boolean replaceInLayer(Pages pages, int layer, Item item, int old, int content) {
    return replaceInBucket(pages, bucket(layer, item), old, content)
        || replaceInBucket(pages, bucket(layer, item.alternative()), old, content);
  }

  private boolean replace(Pages pages, Item item, int old, int content) {
    for (int layer = layers() - 1; layer >= 0; layer--) {
      if (replaceInLayer(pages, layer, item, old, content)) return true;
    }
    return false;
  }

  /** Returns false if the filter is full. */
  boolean add(Pages pages, Item item) {
    while (!replace(pages, item, EMPTY, item.fingerprint) && !displace(pages, item)) {
      if (expansion == 0) return false;
      grow();
    }
    items++;
    return true;
  }

  /** Pushes fingerprints of the last layer to their other buckets until one finds room, or else undoes all moves. */
  private boolean displace(Pages pages, Item item) {
    var path = new ArrayList<Integer>();
    Item moving = item;
    while (path.size() < iterations) {
      int slot = bucket(layers() - 1, moving) + path.size() % bucketSize;
      path.add(slot);
      int evicted = pages.set(slot, moving.fingerprint);
      moving = new Item(evicted, moving.position).alternative();
      int target = bucket(layers() - 1, moving);
      pages.want(target, bucketSize); // counts the work, so that a long path leaves the event loop
      if (replaceInBucket(pages, target, EMPTY, moving.fingerprint)) return true;
    }
    int fingerprint = moving.fingerprint;
    for (int slot : path.reversed()) fingerprint = pages.set(slot, fingerprint);
    return false;
  }

  boolean delete(Pages pages, Item item) {
    if (!replace(pages, item, item.fingerprint, EMPTY)) return false;
    items--;
    deletions++;
    return true;
  }

  /** Moves fingerprints to earlier layers. Unless {@code thorough}, stops at the first layer that cannot be dropped. */
  void compact(Pages pages, boolean thorough) {
    if (layers() > 1) pages.want(0, bytes());
    for (int layer = layers() - 1; layer > 0; layer--) {
      if (drain(pages, layer) && layer == layers() - 1) dropLastLayer();
      else if (!thorough) break;
    }
    deletions = 0;
  }

  /** Moves as many fingerprints as possible out of a layer. Returns true if the layer is then empty. */
  private boolean drain(Pages pages, int layer) {
    boolean emptied = true;
    for (int slot = start(layer); slot < start(layer + 1); slot++) {
      var item = new Item(pages.get(slot), (slot - start(layer)) / bucketSize);
      if (item.fingerprint == EMPTY) continue;
      if (insertBefore(pages, layer, item)) pages.set(slot, EMPTY);
      else emptied = false;
    }
    return emptied;
  }

  private boolean insertBefore(Pages pages, int layer, Item item) {
    for (int target = 0; target < layer; target++) {
      if (replaceInLayer(pages, target, item, EMPTY, item.fingerprint)) return true;
    }
    return false;
  }

  @Override
  byte[] header() {
    return littleEndian(new byte[HEADER_BYTES]).putLong(items).putLong(buckets).putLong(deletions).putLong(layers())
        .putShort((short) bucketSize).putShort((short) iterations).putShort((short) expansion).array();
  }

  static CuckooFilter parse(byte[] header) {
    require(header.length == HEADER_BYTES, "Invalid header");
    ByteBuffer in = littleEndian(header);
    long items = in.getLong();
    long buckets = in.getLong();
    long deletions = in.getLong();
    long layers = in.getLong();
    int bucketSize = Short.toUnsignedInt(in.getShort());
    int iterations = Short.toUnsignedInt(in.getShort());
    int expansion = Short.toUnsignedInt(in.getShort());
    var filter = new CuckooFilter(layers, buckets, bucketSize, iterations, expansion);
    filter.items = items;
    filter.deletions = deletions;
    return filter;
  }

  @Override
  void dump(Pages pages, DumpOutput out) {
    long[] fields = {layers(), buckets, items, deletions, bucketSize, iterations, expansion};
    for (long field : fields) out.writeLong(field);
    for (int layer = 0; layer < layers(); layer++) {
      out.writeLong(bytes(layer) / bucketSize);
      out.writeBytes(pages.read(start(layer), start(layer + 1)));
    }
  }

  /** Reads Redis's encoding, and adds the bytes of each layer to {@code contents}. */
  static CuckooFilter restore(DumpInput in, int version, List<byte[]> contents) {
    require(version == DumpFormat.VERSION,
        "ERR encoding version " + version + " is not supported; save it with a newer Redis");
    long layers = in.readLong();
    long buckets = in.readLong();
    long items = in.readLong();
    long deletions = in.readLong();
    long bucketSize = in.readLong();
    long iterations = in.readLong();
    long expansion = in.readLong();
    var filter = new CuckooFilter(layers, buckets, bucketSize, iterations, expansion);
    filter.items = items;
    filter.deletions = deletions;
    for (int layer = 0; layer < layers; layer++) {
      long layerBuckets = in.readLong();
      require(layerBuckets == filter.bytes(layer) / filter.bucketSize, "ERR a layer does not match the expansion");
      contents.add(in.readBytes());
      require(contents.getLast().length == filter.bytes(layer), "ERR a layer does not match its number of buckets");
    }
    return filter;
  }
}
