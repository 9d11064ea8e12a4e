package nokv.protocol.resp.commands.type.stream;

import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.storage.record.StreamEntry;
import nokv.protocol.resp.commands.storage.record.StreamId;
import nokv.protocol.resp.commands.type.stream.StreamReferences.Policy;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/**
 * MAXLEN and MINID options of XADD and XTRIM.
 *
 * @param length number of entries to keep; -1 = trim by ID
 * @param minId first entry to keep; null = trim by length
 * @param approximate true to follow the nodes in which Redis stores the entries
 * @param limit maximum number of entries to delete; 0 = no limit
 * @param references what happens to the references of consumer groups
 */
record StreamTrim(long length, @Nullable StreamId minId, boolean approximate, long limit, Policy references) {
  /** Limits of the default number of entries to delete. */
  private static final long UNLIMITED_NODES_LIMIT = 10_000;
  private static final long MAX_DEFAULT_LIMIT = 1_000_000;

  /**
   * The parsed options.
   *
   * @param next index of the first argument after the options
   * @param make true if a missing stream is created
   */
  record ParsedOptions(@Nullable StreamTrim trim, int next, boolean make, @Nullable Produced produced) {}

  /**
   * The producer of an entry.
   *
   * @param id what the producer calls the entry; null = it follows from the content
   */
  record Produced(byte[] producer, byte @Nullable [] id) {}

  /** @param add true for XADD, where the ID ends the options */
  static ParsedOptions parse(Call call, boolean add) {
    long length = -1;
    StreamId minId = null;
    boolean approximate = false;
    boolean make = true;
    boolean given = false;
    long limit = 0;
    boolean limited = false;
    Policy references = null;
    Produced produced = null;
    var args = call.reader(2);
    while (args.hasNext() && !(add && args.isNext("*"))) {
      boolean byLength = args.accepts("MAXLEN", 1);
      if (byLength || args.accepts("MINID", 1)) {
        if (given) {
          throw new RedisError("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
        }
        given = true;
        approximate = args.accepts("~", 1);
        if (!approximate) args.accepts("=", 1);
        if (!byLength) {
          minId = StreamId.parse(args.next(), 0);
          continue;
        }
        length = args.nextInteger(0, "ERR The MAXLEN argument must be >= 0.");
      } else if (args.accepts("LIMIT", 1)) {
        limit = args.nextInteger(0, "ERR The LIMIT argument must be >= 0.");
        limited = true;
      } else if (add && args.accepts("NOMKSTREAM")) {
        make = false;
      } else if (add && args.accepts("IDMP", 2)) {
        produced = produced(produced, args.next(), args.next());
      } else if (add && args.accepts("IDMPAUTO", 1)) {
        produced = produced(produced, args.next(), null);
      } else if (references == null && args.acceptsAny(Policy.values(), 0) instanceof Policy policy) {
        references = policy;
      } else if (add) {
        break;
      } else {
        throw RedisError.SYNTAX;
      }
    }
    if (limited && limit != 0 && !given) {
      throw new RedisError("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!add && !given) throw new RedisError("ERR syntax error, XTRIM must be called with a trimming strategy");
    // Redis sends its replicas the exact bound that it has trimmed to, but leaves the LIMIT in the command.
    if (limited && !approximate && !call.client().isPrimary()) {
      throw new RedisError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    if (approximate && !limited) limit = defaultLimit(call);
    return new ParsedOptions(given
        ? new StreamTrim(length, minId, approximate, limit, references == null ? Policy.KEEPREF : references)
        : null, args.position(), make, produced);
  }

  /** @param earlier producer that the call has named before; null = none */
  private static Produced produced(@Nullable Produced earlier, byte[] producer, byte @Nullable [] id) {
    if (earlier != null) throw new RedisError("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
    String empty = producer.length == 0 ? "producer" : id != null && id.length == 0 ? "idempotent" : null;
    if (empty == null) return new Produced(producer, id);
    throw new RedisError("ERR syntax error, " + (id == null ? "IDMPAUTO" : "IDMP") + " requires a non-empty " + empty
        + " ID");
  }

  private static long defaultLimit(Call call) {
    long entries = call.setting("stream-node-max-entries");
    return entries == 0 ? UNLIMITED_NODES_LIMIT : Math.min(MAX_DEFAULT_LIMIT, 100 * entries);
  }

  /**
   * Deletes the oldest entries of a stream.
   *
   * <p>Approximate trimming deletes the nodes that Redis would delete. The store has no nodes: they are computed from
   * the first entry on. It begins a node, unless XDEL or exact trimming has deleted entries before it. With DELREF or
   * ACKED, Redis also deletes a part of a node, provided that the whole node would fit the limit.
   *
   * @param added the entry that XADD has just added, null = none
   * @return number of deleted entries
   */
  long apply(Call call, RedisStream stream, @Nullable StreamEntry added) {
    long surplus = minId == null ? stream.size() - length : Long.MAX_VALUE;
    StreamId before = minId == null ? StreamId.MAX : minId;
    var kept = new StreamReferences(stream, references);
    if (!approximate) return stream.trim(surplus, before, kept);
    if (surplus <= 0) return 0;
    var settings = call.context.settings();
    var node = new StreamNodeSize(settings.number("stream-node-max-entries"), settings.number("stream-node-max-bytes"));
    // reading the first node with every call would be slow
    if (deletesWholeNodes() && minId == null && length > 0) {
      StreamEntry sample = added == null ? stream.endEntry(false) : added;
      if (sample != null && node.isFarFromFull(surplus, sample, stream.deletedInNodes())) return 0;
    }
    var nodes = new FirstNodes(this, node, stream.deletedInNodes(), surplus);
    stream.forEach(nodes);
    long entries = nodes.entries(stream);
    return deletesWholeNodes()
        ? stream.trimNodes(entries, kept)
        : stream.trim(Math.min(entries, surplus), before, kept);
  }

  private boolean deletesWholeNodes() {
    return references == Policy.KEEPREF;
  }

  /** Counts the entries in the first nodes, from which an approximate trim deletes. */
  private static final class FirstNodes implements Predicate<StreamEntry> {
    private final StreamTrim trim;
    private final StreamNodeSize node;
    private final long deleted;
    private final long surplus;
    private long whole;
    private long seen;

    /**
     * @param deleted number of entries deleted before, see {@link RedisStream#deletedInNodes}
     * @param surplus number of entries above the length to keep
     */
    FirstNodes(StreamTrim trim, StreamNodeSize node, long deleted, long surplus) {
      this.trim = trim;
      this.node = node;
      this.deleted = deleted;
      this.surplus = surplus;
    }

    @Override
    public boolean test(StreamEntry entry) {
      if (seen == 0) node.begin(entry, deleted);
      if (node.add(entry)) whole = seen;
      if (trim.limit > 0 && seen == trim.limit) return false;
      boolean isKept = seen >= surplus || (trim.minId != null && entry.id().compareTo(trim.minId) >= 0);
      boolean beginsNode = whole == seen;
      if (isKept && (beginsNode || trim.deletesWholeNodes())) return false;
      seen++;
      return true;
    }

    long entries(RedisStream stream) {
      return seen == stream.size() ? seen : whole;
    }
  }
}
