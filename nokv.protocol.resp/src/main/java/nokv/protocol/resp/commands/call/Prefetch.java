package nokv.protocol.resp.commands.call;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import nokv.api.ColumnFamily;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.protocol.resp.commands.data.Metadata;
import nokv.protocol.resp.commands.data.RedisCollection;
import nokv.protocol.resp.commands.data.RedisKey;

/**
 * Reads what a batch of requests will need from a cluster in two round trips, instead of one or two for each request:
 * first the metadata records of all keys, then the elements that the requests name.
 */
public final class Prefetch {
  /**
   * The arguments of a command that are elements. They are counted from the end, because options come before them.
   *
   * @param first none has a lower index
   * @param last 1 = the last argument, 2 = the one before it
   */
  private record Elements(byte kind, int first, int last, int step) {}

  private static final Elements FIELDS = new Elements(RedisCollection.HASH_FIELD, 2, 1, 1);
  private static final Elements FIELDS_WITH_VALUES = new Elements(RedisCollection.HASH_FIELD, 2, 2, 2);
  private static final Elements MEMBERS = new Elements(RedisCollection.SET_MEMBER, 2, 1, 1);
  private static final Elements SCORED_MEMBERS = new Elements(RedisCollection.ZSET_MEMBER, 2, 1, 1);
  private static final Elements MEMBERS_WITH_SCORES = new Elements(RedisCollection.ZSET_MEMBER, 3, 1, 2);
  private static final Map<String, Elements> ELEMENTS = Map.ofEntries(Map.entry("hget", FIELDS),
      Map.entry("hdel", FIELDS), Map.entry("hexists", FIELDS), Map.entry("hmget", FIELDS),
      Map.entry("hset", FIELDS_WITH_VALUES), Map.entry("hmset", FIELDS_WITH_VALUES),
      Map.entry("hsetnx", FIELDS_WITH_VALUES), Map.entry("hincrby", FIELDS_WITH_VALUES),
      Map.entry("hincrbyfloat", FIELDS_WITH_VALUES), Map.entry("sadd", MEMBERS), Map.entry("srem", MEMBERS),
      Map.entry("sismember", MEMBERS), Map.entry("zrem", SCORED_MEMBERS), Map.entry("zscore", SCORED_MEMBERS),
      Map.entry("zadd", MEMBERS_WITH_SCORES), Map.entry("zincrby", MEMBERS_WITH_SCORES));

  private Prefetch() {}

  /** Announces the metadata records to the reader. Does not block. */
  public static void announceRecords(List<Request> batch, Reader reader) {
    var records = new ArrayList<byte[]>();
    for (Request request : batch) {
      if (request.access() != Access.BLIND) request.forEachKey((key, db) -> records.add(RedisKey.metadata(key, db)));
    }
    reader.prefetch(ColumnFamily.REDIS, records);
  }

  /** Announces the elements to the reader. Waits for the metadata records of collections and of scripts. */
  public static void announceElements(List<Request> batch, Reader reader) {
    batch.stream().filter(Request::runsScript).findFirst().ifPresent(script -> awaitFirstKey(script, reader));
    var elements = new ArrayList<byte[]>();
    for (Request request : batch) addElements(request, reader, elements);
    reader.prefetch(ColumnFamily.REDIS, elements);
  }

  /** Scripts run one at a time, so one that waited for a region without a leader would stall all others. */
  private static void awaitFirstKey(Request script, Reader reader) {
    var keys = new ArrayList<byte[]>();
    script.forEachKey((key, db) -> keys.add(RedisKey.metadata(key, db)));
    if (keys.isEmpty() || keys.getFirst().length > KvStore.MAX_KEY_BYTES) return;
    reader.get(ColumnFamily.REDIS, keys.getFirst());
  }

  private static void addElements(Request request, Reader reader, List<byte[]> encoded) {
    if (request.transaction() != null)
      for (Request each : request.transaction().requests) addElements(each, reader, encoded);
    Elements named = request.command() == null ? null : ELEMENTS.get(request.command().name());
    if (named == null) return;
    byte[][] args = request.args();
    byte[] key = RedisKey.metadata(args[1], request.db());
    byte[] record = key.length > KvStore.MAX_KEY_BYTES ? null : reader.get(ColumnFamily.REDIS, key);
    if (record == null || !Metadata.hasElements(record)) return;
    for (int i = args.length - named.last; i >= named.first; i -= named.step) {
      encoded.add(RedisKey.element(key, record, named.kind, args[i]));
    }
  }
}
