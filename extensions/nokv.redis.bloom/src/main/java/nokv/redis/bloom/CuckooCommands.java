package nokv.redis.bloom;

import static nokv.redis.bloom.Filter.require;

import java.util.LinkedHashMap;
import java.util.function.LongSupplier;
import nokv.redis.CommandBinder;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;

/** The commands {@code CF.*}. */
final class CuckooCommands extends FilterCall<CuckooFilter> {
  /** CF.DEL does not compact larger filters: that would delay other writers, and could exceed a transaction. */
  private static final int MAX_COMPACTED_BYTES = 8 << 20;
  /** As in Redis, CF.DEL compacts a filter when its deletions exceed this share of its items. */
  private static final double COMPACTION_THRESHOLD = 0.1;
  /** What Redis allocates besides the buckets. CF.INFO reports the size that the filter has in a Redis. */
  private static final long FILTER_OVERHEAD_BYTES = 40;
  private static final long LAYER_OVERHEAD_BYTES = 16;
  /** The results of adding an item, as CF.INSERTNX replies them. */
  private static final int ADDED = 1;
  private static final int PRESENT = 0;
  private static final int FULL = -1;

  /** What happens to an item that may be present already. */
  private enum Duplicates { ADD, SKIP }

  /** Of a new filter; 0 = the command has none. */
  private long capacity;

  private CuckooCommands(RedisCall call) {
    super(call, DumpFormat.CUCKOO, CuckooFilter::parse);
  }

  static void bind(CommandBinder commands) {
    commands.bind("cf.reserve", call -> new CuckooCommands(call).reserve());
    commands.bind("cf.add", call -> new CuckooCommands(call).addOne(Duplicates.ADD));
    commands.bind("cf.addnx", call -> new CuckooCommands(call).addOne(Duplicates.SKIP));
    commands.bind("cf.insert", call -> new CuckooCommands(call).insert(Duplicates.ADD));
    commands.bind("cf.insertnx", call -> new CuckooCommands(call).insert(Duplicates.SKIP));
    commands.bind("cf.exists", call -> new CuckooCommands(call).containsOne());
    commands.bind("cf.mexists", call -> new CuckooCommands(call).containsMany());
    commands.bind("cf.count", call -> new CuckooCommands(call).count());
    commands.bind("cf.del", call -> new CuckooCommands(call).delete());
    commands.bind("cf.compact", call -> new CuckooCommands(call).compact());
    commands.bind("cf.info", call -> new CuckooCommands(call).info());
    commands.bind("cf.debug", call -> new CuckooCommands(call).debug());
    commands.bind("cf.scandump", call -> new CuckooCommands(call).scanDump());
    commands.bind("cf.loadchunk", call -> new CuckooCommands(call).loadChunk());
  }

  /** {@code CF.RESERVE key capacity [BUCKETSIZE size] [MAXITERATIONS iterations] [EXPANSION expansion]} */
  private void reserve() {
    requireArity(call.count() % 2 == 1);
    capacity = integer(2, "Bad capacity");
    long iterations = option("MAXITERATIONS", this::defaultIterations, 1, CuckooFilter.MAX_ITERATIONS);
    long bucketSize = option("BUCKETSIZE", this::defaultBucketSize, 1, CuckooFilter.MAX_BUCKET_SIZE);
    long expansion = option("EXPANSION", this::defaultExpansion, 0, MAX_EXPANSION);
    within(capacity, 2 * bucketSize, MAX_CAPACITY, "Capacity must be in the range [2 * BUCKETSIZE, %2$d]");
    require(!exists(), "ERR item exists");
    saveAndConfirm(CuckooFilter.create(capacity, bucketSize, iterations, expansion));
  }

  // A replicated command uses the defaults of the Redis that sent it. The server checks each that is read.

  private long defaultIterations() {
    return (long) call.sourceSetting("cf-max-iterations", 20);
  }

  private long defaultBucketSize() {
    return (long) call.sourceSetting("cf-bucket-size", 2);
  }

  private long defaultExpansion() {
    return (long) call.sourceSetting("cf-expansion-factor", 1);
  }

  private long option(String name, LongSupplier absent, long min, long max) {
    int position = positionAfter(name);
    long number = position == 0 ? absent.getAsLong() : integer(position, "Couldn't parse " + name);
    return within(number, min, max, name + ": value must be in the range [%d, %d]");
  }

  /** {@code CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item ...}; Redis reads only an option's first letter. */
  private void insert(Duplicates duplicates) {
    boolean creates = true;
    int position = AFTER_KEY;
    while (!word(position).startsWith("I")) {
      String option = word(position++);
      if (option.startsWith("N")) creates = false;
      else if (option.startsWith("C")) readCapacity(position++);
      else throw new CommandException("Unknown argument received");
    }
    int firstItem = position + 1;
    requireArity(firstItem < call.count());
    require(creates || exists(), NOT_FOUND);
    addMany(firstItem, duplicates);
  }

  private void readCapacity(int position) {
    capacity = within(integer(position, "Bad capacity"), 2 * defaultBucketSize(), MAX_CAPACITY,
        "Capacity must be in the range [cf-bucket-size * 2, %2$d]");
  }

  private void addOne(Duplicates duplicates) {
    CuckooFilter filter = openForAdding();
    int result = add(filter, onlyItem(filter), duplicates);
    require(result != FULL, "Filter is full");
    pages().save(filter.header(), call.args(0));
    reply.bool(result == ADDED);
  }

  private void addMany(int firstItem, Duplicates duplicates) {
    CuckooFilter filter = openForAdding();
    reply.array(call.count() - firstItem);
    for (CuckooFilter.Item item : filter.prepare(pages(), call.args(firstItem))) {
      int result = add(filter, item, duplicates);
      if (duplicates == Duplicates.ADD && reply.resp3()) reply.bool(result == ADDED);
      else reply.integer(result);
    }
    pages().save(filter.header(), call.args(0));
  }

  private CuckooFilter openForAdding() {
    CuckooFilter filter = exists() ? stored() : createWithDefaults();
    require(filter.layers() < call.sourceSetting("cf-max-expansions", 32), "Maximum expansions reached");
    return filter;
  }

  private CuckooFilter createWithDefaults() {
    if (capacity == 0) capacity = (long) call.sourceSetting("cf-initial-size", 1024);
    return CuckooFilter.create(capacity, defaultBucketSize(), defaultIterations(), defaultExpansion());
  }

  private int add(CuckooFilter filter, CuckooFilter.Item item, Duplicates duplicates) {
    if (duplicates == Duplicates.SKIP && filter.count(pages(), item) > 0) return PRESENT;
    return filter.add(pages(), item) ? ADDED : FULL;
  }

  private CuckooFilter.Item onlyItem(CuckooFilter filter) {
    return filter.prepare(pages(), call.args(AFTER_KEY)).getFirst();
  }

  private void count() {
    reply.integer(countItems()[0]);
  }

  private void delete() {
    require(isFilter(), "Not found");
    CuckooFilter filter = stored();
    boolean found = filter.delete(pages(), onlyItem(filter));
    boolean due = found && filter.layers() > 1 && filter.deletions > filter.items * COMPACTION_THRESHOLD;
    boolean large = filter.bytes() > MAX_COMPACTED_BYTES;
    if (due && large && !isFromRedis()) filter.deletions = 0;
    else if (due) filter.compact(pages(), false);
    // A replica may decide otherwise about a large filter, so it gets the result.
    pages().save(filter.header(), due && large ? null : call.args(0));
    reply.bool(found);
  }

  private void compact() {
    require(isFilter(), "Cuckoo filter was not found");
    CuckooFilter filter = stored();
    filter.compact(pages(), true);
    saveAndConfirm(filter);
  }

  /** {@code CF.SCANDUMP key iterator} */
  private void scanDump() {
    long iterator = call.reader(2).nextIntegerOr(0, "Invalid position");
    CuckooFilter filter = stored();
    Chunk chunk = filter.items == 0 ? Chunk.END : nextChunk(filter, iterator);
    reply.array(2);
    reply.integer(chunk.iterator());
    if (chunk.bytes().length == 0) reply.nil();
    else reply.bulk(chunk.bytes());
  }

  /** {@code CF.LOADCHUNK key iterator data} */
  private void loadChunk() {
    long iterator = integer(2, "Invalid position");
    byte[] chunk = call.arg(3);
    require(iterator != 0, "Invalid position");
    if (iterator == HEADER_ITERATOR) {
      require(!exists(), "ERR item exists");
      require(!isFromRedisBefore(8, 10),
          "ERR Redis before 8.10 passes on CF.LOADCHUNK without its data; copy the cuckoo filter by a new snapshot");
      saveAndConfirm(CuckooFilter.parse(chunk));
      return;
    }
    CuckooFilter filter = stored();
    long offset = iterator - HEADER_ITERATOR - chunk.length;
    require(chunk.length > 0 && filter.restOfLayer(offset) >= chunk.length, "Couldn't load chunk!");
    pages().write((int) offset, chunk);
    saveAndConfirm(filter);
  }

  private void info() {
    CuckooFilter filter = stored();
    var fields = new LinkedHashMap<String, Number>();
    fields.put("Size", FILTER_OVERHEAD_BYTES + LAYER_OVERHEAD_BYTES * filter.layers() + filter.bytes());
    fields.put("Number of buckets", filter.buckets);
    fields.put("Number of filters", filter.layers());
    fields.put("Number of items inserted", filter.items);
    fields.put("Number of items deleted", filter.deletions);
    fields.put("Bucket size", filter.bucketSize);
    fields.put("Expansion rate", filter.expansion);
    fields.put("Max iterations", filter.iterations);
    reply.map(fields.size());
    fields.forEach((title, value) -> {
      reply.simple(title);
      reply.integer(value.longValue());
    });
  }

  private void debug() {
    CuckooFilter filter = stored();
    reply.bulk("bktsize:" + filter.bucketSize + " buckets:" + filter.buckets + " items:" + filter.items + " deletes:"
        + filter.deletions + " filters:" + filter.layers() + " max_iterations:" + filter.iterations + " expansion:"
        + filter.expansion);
  }
}
