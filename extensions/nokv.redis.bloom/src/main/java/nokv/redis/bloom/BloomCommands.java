package nokv.redis.bloom;

import static nokv.redis.bloom.Filter.require;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.List;
import java.util.Locale;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;

/** The commands {@code BF.*}. */
final class BloomCommands extends FilterCall<BloomFilter> {
  private static final double MAX_ERROR = 0.25;
  private static final List<String> INFO_OPTIONS = List.of("CAPACITY", "SIZE", "FILTERS", "ITEMS", "EXPANSION");
  private static final List<String> INFO_NAMES = List.of("Capacity", "Size", "Number of filters",
      "Number of items inserted", "Expansion rate");

  /** The parameters of a new filter. */
  private long capacity = (long) call.sourceSetting("bf-initial-size", 100);
  private double error = call.sourceSetting("bf-error-rate", 0.01);
  private long expansion = (long) call.sourceSetting("bf-expansion-factor", 2);
  private boolean scales = expansion > 0;

  BloomCommands(RedisCall call) {
    super(call, DumpFormat.BLOOM, BloomFilter::parse);
  }

  void run() {
    switch (call.name()) {
      case "bf.reserve" -> reserve();
      case "bf.add" -> add(2, false);
      case "bf.madd" -> add(2, true);
      case "bf.insert" -> insert();
      case "bf.exists", "bf.mexists" -> test();
      case "bf.card" -> reply.integer(exists() ? stored().items : 0);
      case "bf.info" -> info();
      case "bf.debug" -> debug(stored());
      case "bf.scandump" -> reply.bulk(nextChunk(stored(), integer(2, "Second argument must be numeric")));
      case "bf.loadchunk" -> load(integer(2, "ERR Second argument must be numeric"), call.arg(3));
      default -> throw new IllegalStateException("no handler for " + call.name());
    }
  }

  private BloomFilter create() {
    require(error <= MAX_ERROR || call.sourceVersion() == 0 || call.sourceVersion() >= 80000,
        "ERR a Bloom filter with an error rate above 0.25 differs before Redis 8; copy it by a new snapshot");
    return BloomFilter.create(capacity, Math.min(error, MAX_ERROR), expansion, scales && expansion > 0);
  }

  private void readError(int position, String malformed, String outside) {
    requireArity(position < call.count());
    error = call.reader(position).nextDoubleOr(malformed);
    require(error > 0 && error < 1, outside);
  }

  private void reserve() {
    requireArity(call.count() <= 7);
    readError(2, "ERR bad error rate", "ERR error rate must be in the range (0.000000, 1.000000)");
    capacity = within(integer(3, "ERR bad capacity"), 1, MAX_CAPACITY, "ERR capacity must be in the range [%d, %d]");
    scales &= after("NONSCALING") == 0;
    int position = after("EXPANSION");
    if (position > 0) {
      require(position < call.count(), "ERR no expansion");
      expansion = integer(position, "ERR bad expansion");
      require(scales || expansion == 0, "Nonscaling filters cannot expand");
      within(expansion, 0, MAX_EXPANSION, "ERR expansion must be in the range [%d, %d]");
    }
    require(!exists(), "ERR item exists");
    saveAndConfirm(create());
  }

  /** Redis tells the options apart by their first letters. */
  private void insert() {
    boolean creates = true;
    int at = 2;
    for (String word; !(word = word(at++)).startsWith("I");) {
      if (word.startsWith("ER")) readError(at++, "Bad error rate", "Bad error rate");
      else if (word.startsWith("E")) expansion = option(at++, 0, MAX_EXPANSION, "Bad expansion");
      else if (word.startsWith("C")) capacity = option(at++, 1, MAX_CAPACITY, "Bad capacity");
      else if (!word.startsWith("N")) throw new CommandException("Unknown argument received");
      else if (word.startsWith("C", 2)) creates = false;
      else scales = false;
    }
    requireArity(at < call.count());
    require(creates || exists(), NOT_FOUND);
    add(at, true);
  }

  private long option(int position, long min, long max, String invalid) {
    return within(integer(position, invalid), min, max, invalid);
  }

  private void add(int from, boolean many) {
    BloomFilter filter = exists() ? stored() : create();
    List<Boolean> results = filter.add(pages(), call.args(from));
    int end = from + results.size();
    pages().save(filter.header(), call.args(0).subList(0, end)); // a refused item would be an error at replicas
    if (many) reply.array(results.size() + (end < call.count() ? 1 : 0));
    results.forEach(reply::bool);
    if (end == call.count()) return;
    // Redis also sends its replicas the adds that it has refused; an error would mark the copy as incomplete.
    if (call.sourceVersion() > 0) reply.bool(false);
    else if (many) reply.error("ERR non scaling filter is full");
    else throw new CommandException("ERR non scaling filter is full");
  }

  private void load(long iterator, byte[] chunk) {
    if (!exists() && iterator == 1) {
      saveAndConfirm(BloomFilter.parse(chunk));
      return;
    }
    BloomFilter filter = stored();
    require(iterator > 0 && iterator >= chunk.length, BloomFilter.BAD_DATA);
    long offset = iterator - 1 - chunk.length;
    require(filter.restOfLayer(offset) > 0, "ERR invalid offset - no link found");
    require(filter.restOfLayer(offset) >= chunk.length, "ERR invalid chunk - Too big for current filter");
    pages().write((int) offset, chunk);
    saveAndConfirm(filter);
  }

  /** The size is that in the memory of a Redis. */
  private void info() {
    requireArity(call.count() <= 3);
    BloomFilter filter = stored();
    long[] values = {filter.chain.stream().mapToLong(BloomFilter.Layer::capacity).sum(),
        32 + 64L * filter.layers() + filter.bytes(), filter.layers(), filter.items, filter.expansion};
    List<String> options = call.count() == 2 ? INFO_OPTIONS : List.of(word(2));
    require(INFO_OPTIONS.containsAll(options), "Invalid information value");
    boolean named = options.size() > 1 || reply.resp3();
    if (named) reply.map(options.size());
    else reply.array(1);
    for (String option : options) {
      if (named) reply.simple(INFO_NAMES.get(INFO_OPTIONS.indexOf(option)));
      if (option.equals("EXPANSION") && !filter.scales) reply.nil();
      else reply.integer(values[INFO_OPTIONS.indexOf(option)]);
    }
  }

  private void debug(BloomFilter filter) {
    reply.array(1 + filter.layers());
    reply.bulk("size:" + filter.items);
    for (int i = 0; i < filter.layers(); i++) {
      BloomFilter.Layer layer = filter.chain.get(i);
      // C's %g rounds the exact value to even, and drops trailing zeros.
      double ratio = new BigDecimal(layer.error()).round(new MathContext(6, RoundingMode.HALF_EVEN)).doubleValue();
      reply.bulk("bytes:" + filter.bytes(i) + " bits:" + 8L * filter.bytes(i) + " hashes:" + layer.hashes()
          + " hashwidth:64 capacity:" + layer.capacity() + " size:" + layer.items() + " ratio:"
          + String.format(Locale.ROOT, "%g", ratio).replaceFirst("\\.?0*(e|$)", "$1"));
    }
  }
}
