package nokv.admin;

import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.admin.text.JsonFields;
import nokv.admin.text.KeySpace;
import nokv.admin.text.KeyValueText;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.SnapshotTooOldException;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.maps.MapCatalog;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import nokv.service.OpenResources;
import nokv.spi.Environment;
import nokv.spi.txn.Limits;

/**
 * The routes that read and change the stored data. Keys and values have the text form of {@link KeyValueText}. Versions
 * are texts, because JavaScript rounds numbers of 64 bits.
 *
 * <ul>
 * <li>{@code GET /data?family&start&end&prefix&after&limit&reverse&at&value_limit} returns entries. The next page
 * begins {@code after} the key {@code next} and reads {@code at} the returned version, which stays readable for five
 * minutes after each use. {@code limit=0} only returns such a version. A value longer than {@code value_limit} is cut;
 * {@code bytes} is its length.
 * <li>{@code GET /data/entry?family&key&at&offset&value_limit} returns one entry, or status 404.
 * <li>{@code GET /data/count?family&start&end&prefix&after&at} counts entries, at most a million; if there are more,
 * {@code next} is the key to continue after.
 * <li>{@code POST /data} writes atomically. With {@code read_version}, it fails with status 409 if one of the keys
 * has changed since. An operation may have a {@code family} of its own, and {@code expires} instead of {@code ttl}.
 * <li>{@code GET /data/maps?prefix&limit} lists the named maps, and {@code POST /data/maps/drop?name} deletes one.
 * </ul>
 *
 * <p>Each request can name a {@code map} instead of a {@code family}, see {@link KeySpace}. A version that is no longer
 * readable has status 410.
 */
final class DataRoutes implements AutoCloseable {
  private static final int DEFAULT_ENTRIES = 100;
  private static final int MAX_ENTRIES = 10_000;
  private static final int MAX_COUNT = 1_000_000;
  /** Limit for the keys and values of a response; as text they take at most twice as much. */
  private static final int MAX_RESPONSE_BYTES = RequestMemory.PAGE_BYTES;
  private static final int MAX_VALUE_BYTES = 1 << 20;
  /** The store reads a value whole, however little of it is returned. So few reads run at once, in any heap. */
  private static final long READ_BYTES = Math.max(RequestMemory.RESPONSE_FACTOR * (long) MAX_RESPONSE_BYTES,
      RequestMemory.HEAP_BYTES / 16);
  private static final RouteNeeds SCAN = RouteNeeds
      .parameters("family", "map", "start", "end", "prefix", "after", "limit", "reverse", "at", "value_limit")
      .withHeap(READ_BYTES);
  private static final RouteNeeds ENTRY = RouteNeeds.parameters("family", "map", "key", "at", "offset", "value_limit")
      .withHeap(READ_BYTES);
  private static final RouteNeeds COUNT = RouteNeeds
      .parameters("family", "map", "start", "end", "prefix", "after", "at").withHeap(4 << 20);
  private static final RouteNeeds MAPS = RouteNeeds.parameters("prefix", "limit", "at").withHeap(READ_BYTES);
  private static final RouteNeeds WRITE = RouteNeeds.NOTHING.withFields("family", "map", "read_version", "operations");
  private static final List<String> PUT_FIELDS = List.of("put", "value", "ttl", "expires", "family", "map");
  private static final List<String> DELETE_FIELDS = List.of("delete", "family", "map");

  private final KvStore store;
  /** By version: without a snapshot, the store may drop it before the client asks for the next page, or commits. */
  private final OpenResources<Snapshot> pinned;

  DataRoutes(KvStore store, Environment environment) {
    this.store = store;
    this.pinned = new OpenResources<>(environment, Snapshot::close);
  }

  /** Adds the routes to an endpoint. */
  DataRoutes register(AdminEndpoint admin) {
    admin.addRoute("GET", "/data", Access.DATA, SCAN, request -> answer(request, this::scan));
    admin.addRoute("GET", "/data/entry", Access.DATA, ENTRY, request -> answer(request, this::entry));
    admin.addRoute("GET", "/data/count", Access.DATA, COUNT, request -> answer(request, this::count));
    admin.addRoute("POST", "/data", Access.DATA, WRITE, this::write);
    admin.addRoute("GET", "/data/maps", Access.DATA, MAPS, request -> answer(request, this::maps));
    admin.addRoute("POST", "/data/maps/drop", Access.DATA, RouteNeeds.parameters("name"), this::dropMap);
    return this;
  }

  /** Answers a request with the data of one version. */
  @FunctionalInterface
  private interface Read {
    Answer from(DataParameters parameters, Reader reader, long version);
  }

  /** @param continued true if the client will read more at the same version, which must last until then */
  private record Answer(AdminResponse response, boolean continued) {}

  private AdminResponse answer(AdminRequest request, Read read) {
    var parameters = new DataParameters(request.parameters());
    long at = KeyValueText.parseVersion(parameters.text("at"));
    try {
      if (at == 0) return answerNow(parameters, read);
      Snapshot kept = pinned.get(at);
      if (kept != null) return read.from(parameters, kept, at).response;
      try (Transaction past = store.begin(TransactionOptions.managed(at))) {
        return read.from(parameters, past, at).response;
      }
    } catch (SnapshotTooOldException e) {
      return AdminResponse.text(410, e.getMessage() + "\n");
    }
  }

  private AdminResponse answerNow(DataParameters parameters, Read read) {
    Snapshot present = store.snapshot();
    boolean keep = false;
    try {
      Answer answer = read.from(parameters, present, present.timestamp());
      keep = answer.continued;
      return answer.response;
    } finally {
      if (keep) pinned.keep(present.timestamp(), present);
      else present.close();
    }
  }

  private Answer scan(DataParameters parameters, Reader reader, long version) {
    int limit = parameters.number("limit", DEFAULT_ENTRIES, MAX_ENTRIES);
    int valueLimit = parameters.number("value_limit", MAX_VALUE_BYTES, MAX_VALUE_BYTES);
    var entries = new ArrayList<Map<String, Object>>();
    byte[] next = null;
    KeySpace space = parameters.space(reader);
    try (Cursor cursor = reader.scan(space.family(), parameters.range(space), parameters.direction())) {
      long bytes = 0;
      byte[] last = null;
      while (limit > 0 && cursor.next()) {
        if (entries.size() == limit || bytes >= MAX_RESPONSE_BYTES) {
          next = last;
          break;
        }
        last = cursor.key();
        MemorySegment value = cursor.valueView();
        byte[] shown = KeyValueText.part(value, 0, valueLimit);
        bytes += last.length + shown.length;
        entries.add(describe(space, last, shown, value.byteSize(), cursor.version(), cursor.expiryMillis()));
      }
    }
    var result = new LinkedHashMap<String, Object>();
    result.put("version", String.valueOf(version));
    result.put("entries", entries);
    result.put("next", next == null ? null : space.formatKeyForHttp(next));
    return new Answer(AdminResponse.json(200, result), next != null || limit == 0);
  }

  private Answer entry(DataParameters parameters, Reader reader, long version) {
    KeySpace space = parameters.space(reader);
    byte[] key = parameters.key(space, "key");
    int offset = parameters.number("offset", 0, Integer.MAX_VALUE);
    int limit = parameters.number("value_limit", MAX_RESPONSE_BYTES, MAX_RESPONSE_BYTES);
    Entry entry = reader.getEntry(space.family(), key);
    if (entry == null) {
      return new Answer(AdminResponse.text(404, "there is no key " + space.formatKey(key) + "\n"), false);
    }
    byte[] value = KeyValueText.part(MemorySegment.ofArray(entry.value()), offset, limit);
    var row = describe(space, key, value, entry.value().length, entry.version(), entry.expiryMillis());
    return new Answer(AdminResponse.json(200, row), false);
  }

  private Answer count(DataParameters parameters, Reader reader, long version) {
    long count = 0;
    byte[] next = null;
    KeySpace space = parameters.space(reader);
    try (Cursor cursor = reader.scan(space.family(), parameters.range(space), Direction.FORWARD)) {
      while (next == null && cursor.next()) if (++count == MAX_COUNT) next = cursor.key();
    }
    var result = new LinkedHashMap<String, Object>();
    result.put("version", String.valueOf(version));
    result.put("count", count);
    result.put("next", next == null ? null : space.formatKeyForHttp(next));
    return new Answer(AdminResponse.json(200, result), next != null);
  }

  private Answer maps(DataParameters parameters, Reader reader, long version) {
    int limit = parameters.number("limit", DEFAULT_ENTRIES, MAX_ENTRIES);
    List<MapInfo> maps = MapCatalog.stream(reader, parameters.text("prefix")).limit(limit + 1L).toList();
    var result = new LinkedHashMap<String, Object>();
    result.put("version", String.valueOf(version));
    result.put("maps", maps.stream().limit(limit).map(KeySpace::describe).toList());
    result.put("more", maps.size() > limit);
    return new Answer(AdminResponse.json(200, result), false);
  }

  private AdminResponse dropMap(AdminRequest request) {
    String name = new DataParameters(request.parameters()).text("name");
    return store.dropMap(name)
        ? AdminResponse.json(200, Map.of("dropped", name))
        : AdminResponse.text(404, "there is no map " + name + "\n");
  }

  private static Map<String, Object> describe(KeySpace space, byte[] key, byte[] value, long bytes, long version,
      long expiryMillis) {
    var row = new LinkedHashMap<String, Object>();
    row.put("key", space.formatKeyForHttp(key));
    row.put("value", space.formatValue(value));
    row.put("bytes", bytes);
    row.put("version", String.valueOf(version));
    row.put("expires", expiryMillis == 0 ? null : expiryMillis);
    return row;
  }

  private AdminResponse write(AdminRequest request) {
    JsonFields body;
    try {
      body = JsonFields.parse("the request", new String(request.body(), StandardCharsets.UTF_8));
      var _ = body.objects("operations");
    } catch (InvalidArgumentException e) {
      throw new InvalidArgumentException("expected {\"family\": 0, \"operations\": [{\"put\": KEY, \"value\": VALUE, "
          + "\"ttl\": \"10s\"}, {\"delete\": KEY}]}: " + e.getMessage(), e);
    }
    try {
      return AdminResponse.json(200, Map.of("version", String.valueOf(write(body))));
    } catch (ConflictException e) {
      return AdminResponse.text(409, e.getMessage() + "\n");
    }
  }

  /** Programs that serialize a struct send the fields of the other operation too, but empty. */
  private static void requireEffectiveFields(JsonFields operation, boolean put) {
    List<String> used = put ? PUT_FIELDS : DELETE_FIELDS;
    List<String> others = put ? DELETE_FIELDS : PUT_FIELDS;
    operation.fields().forEach((name, value) -> {
      boolean isEmpty = value == null || value.equals("") || name.equals("expires") && value.equals("0");
      if (used.contains(name) || others.contains(name) && isEmpty) return;
      throw new InvalidArgumentException("a " + used.getFirst() + " has no JSON field \"" + name + "\"; it takes "
          + String.join(", ", used));
    });
    if (put && operation.has("ttl") && operation.optionalNumber("expires") != 0) {
      throw new InvalidArgumentException("a put has both \"ttl\" and \"expires\"; remove one");
    }
  }

  private static KeySpace space(Reader reader, JsonFields named) {
    return KeySpace.of(reader, named.optionalText("family"), named.optionalText("map"));
  }

  /** Returns 0 if the write has no condition. A version that no read can have returned would check nothing. */
  private static long readVersion(JsonFields body, Transaction transaction) {
    if (!body.fields().containsKey("read_version")) return 0;
    long version = KeyValueText.parseVersion(body.optionalText("read_version"));
    if (version > 0 && version <= transaction.startTimestamp()) return version;
    throw new InvalidArgumentException("\"read_version\" is no version of this store; nothing was written. Give the "
        + "\"version\" of a read, or omit the field to write without a condition");
  }

  private long write(JsonFields body) {
    if ("".equals(body.fields().get("map")) && !body.has("family")) {
      throw new InvalidArgumentException("\"map\" is empty; name a map, or omit the field to write to a family");
    }
    try (Transaction transaction = store.begin()) {
      long readVersion = readVersion(body, transaction);
      long now = store.now();
      KeySpace common = space(transaction, body);
      for (JsonFields operation : body.objects("operations")) {
        KeySpace space = operation.has("family") || operation.has("map")
            ? space(transaction, operation)
            : common;
        ColumnFamily family = space.family();
        KeyValueText.requireWritableByRequest(family);
        boolean put = operation.has("put");
        requireEffectiveFields(operation, put);
        byte[] key = space.parseKey(operation.text(put ? "put" : "delete"));
        if (readVersion != 0) requireUnchanged(transaction, space, key, readVersion);
        if (put) {
          long expiry = operation.optionalNumber("expires");
          if (operation.has("ttl")) {
            expiry = Limits.expiry(now, KeyValueText.parseTtl(operation.text("ttl")));
          }
          byte[] value = space.parseValue(operation.text("value"));
          space.checkEntry(key, value);
          transaction.put(family, key, space.completeValue(transaction, key, value), expiry);
        } else {
          transaction.delete(family, key);
        }
      }
      // The transaction itself detects the writes that are committed from now on.
      return transaction.commit();
    }
  }

  private void requireUnchanged(Transaction transaction, KeySpace space, byte[] key, long readVersion) {
    ColumnFamily family = space.family();
    Entry now = transaction.getEntry(family, key);
    boolean changed = now != null && now.version() > readVersion;
    if (now == null) {
      Snapshot kept = pinned.get(readVersion);
      try {
        changed = (kept == null ? store.getAt(family, key, readVersion) : kept.getEntry(family, key)) != null;
      } catch (SnapshotTooOldException e) {
        throw new ConflictException("key " + space.formatKey(key) + " may have been deleted after version "
            + readVersion + ", which is no longer readable; nothing was written, read the data again", e);
      }
    }
    if (changed) {
      throw new ConflictException("key " + space.formatKey(key) + " was changed after version " + readVersion
          + "; nothing was written, read the data again");
    }
  }

  @Override
  public void close() {
    pinned.close();
  }
}
