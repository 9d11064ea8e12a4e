package nokv.redis.bloom;

import static nokv.redis.bloom.Filter.require;

import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.List;
import java.util.Locale;
import nokv.redis.CommandBinder;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;

/** The commands {@code BF.*}. */
final class BloomCommands extends FilterCall<BloomFilter> {
  private static final double MAX_ERROR = 0.25;
  private static final String FULL = "ERR non scaling filter is full";
  /** What Redis allocates besides the bits. BF.INFO reports the size that the filter has in a Redis. */
  private static final long FILTER_OVERHEAD_BYTES = 32;
  private static final long LAYER_OVERHEAD_BYTES = 64;

  /** The fields of BF.INFO. A constant's name is the option that selects the field. */
  private enum InfoField {
    CAPACITY("Capacity"), SIZE("Size"), FILTERS("Number of filters"), ITEMS("Number of items inserted"),
    EXPANSION("Expansion rate");

    private final String title;

    InfoField(String title) {
      this.title = title;
    }

    static InfoField named(String option) {
      for (InfoField field : values()) if (field.name().equals(option)) return field;
      throw new CommandException("Invalid information value");
    }
  }

  /** The parameters of a new filter; negative = the command does not have it. */
  private long capacity = -1;
  private double error = -1;
  private long expansion = -1;
  private boolean scales = true;

  private BloomCommands(RedisCall call) {
    super(call, DumpFormat.BLOOM, BloomFilter::parse);
  }

  static void bind(CommandBinder commands) {
    commands.bind("bf.reserve", call -> new BloomCommands(call).reserve());
    commands.bind("bf.add", call -> new BloomCommands(call).addOne());
    commands.bind("bf.madd", call -> new BloomCommands(call).addMany(AFTER_KEY));
    commands.bind("bf.insert", call -> new BloomCommands(call).insert());
    commands.bind("bf.exists", call -> new BloomCommands(call).containsOne());
    commands.bind("bf.mexists", call -> new BloomCommands(call).containsMany());
    commands.bind("bf.card", call -> new BloomCommands(call).cardinality());
    commands.bind("bf.info", call -> new BloomCommands(call).info());
    commands.bind("bf.debug", call -> new BloomCommands(call).debug());
    commands.bind("bf.scandump", call -> new BloomCommands(call).scanDump());
    commands.bind("bf.loadchunk", call -> new BloomCommands(call).loadChunk());
  }

  /** A replicated command uses the defaults of the Redis that sent it. The server checks each that is read. */
  private BloomFilter create() {
    if (capacity < 0) capacity = (long) call.sourceSetting("bf-initial-size", 100);
    if (error < 0) error = call.sourceSetting("bf-error-rate", 0.01);
    if (expansion < 0) expansion = defaultExpansion();
    require(error <= MAX_ERROR || !isFromRedisBefore(8, 0),
        "ERR a Bloom filter with an error rate above 0.25 differs before Redis 8; copy it by a new snapshot");
    return BloomFilter.create(capacity, Math.min(error, MAX_ERROR), expansion, scales && expansion > 0);
  }

  private long defaultExpansion() {
    return (long) call.sourceSetting("bf-expansion-factor", 2);
  }

  private void readError(int position, String malformed, String outside) {
    requireArity(position < call.count());
    error = call.reader(position).nextDoubleOr(malformed);
    require(error > 0 && error < 1, outside);
  }

  /** {@code BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]} */
  private void reserve() {
    requireArity(call.count() <= 7);
    readError(2, "ERR bad error rate", "ERR error rate must be in the range (0.000000, 1.000000)");
    capacity = within(integer(3, "ERR bad capacity"), 1, MAX_CAPACITY, "ERR capacity must be in the range [%d, %d]");
    if (positionAfter("NONSCALING") > 0) scales = false;
    int position = positionAfter("EXPANSION");
    if (position > 0) {
      require(position < call.count(), "ERR no expansion");
      expansion = integer(position, "ERR bad expansion");
      require(scales || expansion == 0, "Nonscaling filters cannot expand");
      within(expansion, 0, MAX_EXPANSION, "ERR expansion must be in the range [%d, %d]");
    }
    require(!exists(), "ERR item exists");
    saveAndConfirm(create());
  }

  /** {@code BF.INSERT key [option ...] ITEMS item ...} */
  private void insert() {
    boolean creates = true;
    int position = AFTER_KEY;
    while (!insertOption(position).equals("ITEMS")) {
      String option = insertOption(position++);
      switch (option) {
        case "ERROR" -> readError(position++, "Bad error rate", "Bad error rate");
        case "EXPANSION" -> expansion = option(position++, 0, MAX_EXPANSION, "Bad expansion");
        case "CAPACITY" -> capacity = option(position++, 1, MAX_CAPACITY, "Bad capacity");
        case "NOCREATE" -> creates = false;
        case "NONSCALING" -> scales = false;
        default -> throw new CommandException("Unknown argument received");
      }
    }
    int firstItem = position + 1;
    requireArity(firstItem < call.count());
    require(creates || exists(), NOT_FOUND);
    addMany(firstItem);
  }

  /** Returns the full name of an option of BF.INSERT. Redis looks only at the letters that tell them apart. */
  private String insertOption(int position) {
    String word = word(position);
    if (word.startsWith("I")) return "ITEMS";
    if (word.startsWith("C")) return "CAPACITY";
    if (word.startsWith("E")) return word.startsWith("ER") ? "ERROR" : "EXPANSION";
    if (word.startsWith("N")) return word.startsWith("C", 2) ? "NOCREATE" : "NONSCALING";
    return word;
  }

  private long option(int position, long min, long max, String invalid) {
    return within(integer(position, invalid), min, max, invalid);
  }

  private void addOne() {
    List<Boolean> results = add(AFTER_KEY);
    // Redis also sends its replicas the adds that it has refused; an error would mark the copy as incomplete.
    require(!results.isEmpty() || isFromRedis(), FULL);
    reply.bool(!results.isEmpty() && results.getFirst());
  }

  private void addMany(int firstItem) {
    List<Boolean> results = add(firstItem);
    boolean full = firstItem + results.size() < call.count();
    reply.array(results.size() + (full ? 1 : 0));
    results.forEach(reply::bool);
    if (!full) return;
    if (isFromRedis()) reply.bool(false);
    else reply.error(FULL);
  }

  /** Adds items until the filter is full, and returns for each accepted item whether it was new. */
  private List<Boolean> add(int firstItem) {
    if (!exists()) scales &= defaultExpansion() > 0; // even with EXPANSION, as in Redis
    BloomFilter filter = exists() ? stored() : create();
    List<Boolean> results = filter.add(pages(), call.args(firstItem));
    // Replicas get only the accepted items, because a refused item would be an error there.
    List<byte[]> replicated = call.args(0).subList(0, firstItem + results.size());
    pages().save(filter.header(), replicated);
    return results;
  }

  private void cardinality() {
    reply.integer(exists() ? stored().items : 0);
  }

  /** {@code BF.SCANDUMP key iterator} */
  private void scanDump() {
    BloomFilter filter = stored();
    Chunk chunk = nextChunk(filter, integer(2, "Second argument must be numeric"));
    reply.array(2);
    reply.integer(chunk.iterator());
    reply.bulk(chunk.bytes());
  }

  /** {@code BF.LOADCHUNK key iterator data} */
  private void loadChunk() {
    long iterator = integer(2, "ERR Second argument must be numeric");
    byte[] chunk = call.arg(3);
    if (!exists() && iterator == HEADER_ITERATOR) {
      saveAndConfirm(BloomFilter.parse(chunk));
      return;
    }
    BloomFilter filter = stored();
    require(iterator > 0 && iterator >= chunk.length, BloomFilter.BAD_DATA);
    long offset = iterator - HEADER_ITERATOR - chunk.length;
    require(filter.restOfLayer(offset) > 0, "ERR invalid offset - no link found");
    require(filter.restOfLayer(offset) >= chunk.length, "ERR invalid chunk - Too big for current filter");
    pages().write((int) offset, chunk);
    saveAndConfirm(filter);
  }

  /** {@code BF.INFO key [field]} */
  private void info() {
    requireArity(call.count() <= 3);
    BloomFilter filter = stored();
    List<InfoField> fields = call.count() == 2 ? List.of(InfoField.values()) : List.of(InfoField.named(word(2)));
    boolean withTitles = fields.size() > 1 || reply.resp3();
    if (withTitles) reply.map(fields.size());
    else reply.array(1);
    for (InfoField field : fields) {
      if (withTitles) reply.simple(field.title);
      if (field == InfoField.EXPANSION && !filter.scales) reply.nil();
      else reply.integer(infoValue(filter, field));
    }
  }

  private static long infoValue(BloomFilter filter, InfoField field) {
    return switch (field) {
      case CAPACITY -> filter.chain.stream().mapToLong(BloomFilter.Layer::capacity).sum();
      case SIZE -> FILTER_OVERHEAD_BYTES + LAYER_OVERHEAD_BYTES * filter.layers() + filter.bytes();
      case FILTERS -> filter.layers();
      case ITEMS -> filter.items;
      case EXPANSION -> filter.expansion;
    };
  }

  private void debug() {
    BloomFilter filter = stored();
    reply.array(1 + filter.layers());
    reply.bulk("size:" + filter.items);
    for (int i = 0; i < filter.layers(); i++) {
      BloomFilter.Layer layer = filter.chain.get(i);
      reply.bulk("bytes:" + filter.bytes(i) + " bits:" + 8L * filter.bytes(i) + " hashes:" + layer.hashes()
          + " hashwidth:64 capacity:" + layer.capacity() + " size:" + layer.items() + " ratio:"
          + formatLikeC(layer.error()));
    }
  }

  /** Unlike Java's, C's {@code %g} rounds the exact value to even, and drops trailing zeros. */
  private static String formatLikeC(double value) {
    double rounded = new BigDecimal(value).round(new MathContext(6, RoundingMode.HALF_EVEN)).doubleValue();
    return String.format(Locale.ROOT, "%g", rounded).replaceFirst("\\.?0*(e|$)", "$1");
  }
}
