package nokv.admin;

import java.lang.foreign.MemorySegment;
import java.lang.ref.SoftReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.admin.text.ChangeText;
import nokv.admin.text.KeySpace;
import nokv.admin.text.KeyValueText;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Feed;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.api.SnapshotTooOldException;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute.Access;
import nokv.service.OpenResources;
import nokv.spi.Environment;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/**
 * The routes for changes and feeds, with texts and versions as in {@link DataRoutes}.
 *
 * <ul>
 * <li>{@code POST /data/changes?family&start&end&prefix&from&previous&feed} begins a stream and returns {@code next}.
 * {@code from} is a version, 0 for the stored entries, or {@code now}. With {@code feed}, continues this feed, or
 * creates it.
 * <li>{@code GET /data/changes?next&wait} returns the next changes, {@code resolved}, {@code position}, and the {@code next}
 * of the following request. It waits for about a
 * second, or {@code wait} milliseconds, then it returns no changes. A long value is cut;
 * {@code after_bytes} or {@code before_bytes} is its length.
 * <li>{@code POST /data/changes/acknowledge?next} with {@code {"position": P}} acknowledges changes of a feed.
 * <li>{@code POST /data/changes/close?next} ends a stream. One that is not read for five minutes ends by itself.
 * <li>{@code GET /data/feeds} lists the feeds, and {@code POST /data/feeds/drop?name} deletes one.
 * </ul>
 *
 * <p>The status is 410 if changes are no longer there, and 409 if the stream has ended, for example because another
 * reader has opened its feed.
 */
final class ChangeRoutes implements AutoCloseable {
  /** Limit for the values of a response; as text they take at most twice as much. */
  private static final int MAX_RESPONSE_BYTES = RequestMemory.PAGE_BYTES;
  /** Heap for the row of a change, without its key and values. */
  private static final int ROW_BYTES = 1536;
  private static final int MAX_WAIT_MILLIS = 1_000;
  /** Names a stream and, for the detection of lost responses, its next batch. */
  private static final Pattern NEXT = Pattern.compile("([0-9a-f]{1,16})-(\\d{1,18})");
  private static final RouteNeeds OPEN = RouteNeeds.parameters("family", "map", "start", "end", "prefix", "from",
      "previous", "feed");
  /** Only for the batch, because most requests wait and get none. */
  private static final RouteNeeds READ = RouteNeeds.parameters("next", "wait").withHeap(1 << 20);
  private static final RouteNeeds STREAM = RouteNeeds.parameters("next");

  private final KvStore store;
  private final OpenResources<OpenStream> streams;

  /** A stream with the number of its next batch. */
  private static final class OpenStream {
    final KeySpace space;
    final ChangeStream changes;
    long batch;
    /** The batch before that. Soft, because abandoned streams would hold megabytes each. */
    SoftReference<@Nullable ChangeBatch> last = new SoftReference<>(null);

    OpenStream(KeySpace space, ChangeStream changes) {
      this.space = space;
      this.changes = changes;
    }
  }

  /** What {@code next} in a request means. */
  private record Next(long stream, long batch) {
    static Next of(DataParameters parameters) {
      Matcher next = NEXT.matcher(parameters.text("next"));
      if (next.matches()) return new Next(Long.parseUnsignedLong(next.group(1), 16), Long.parseLong(next.group(2)));
      throw new InvalidArgumentException("next is \"" + parameters.text("next")
          + "\", expected that of an earlier response; begin with POST /data/changes");
    }

    @Override
    public String toString() {
      return Long.toHexString(stream) + "-" + batch;
    }
  }

  ChangeRoutes(KvStore store, Environment environment) {
    this.store = store;
    this.streams = new OpenResources<>(environment, stream -> stream.changes.close());
  }

  /** Adds the routes to an endpoint. */
  ChangeRoutes register(AdminEndpoint admin) {
    admin.addRoute("POST", "/data/changes", Access.DATA, OPEN, request -> answer(() -> open(parameters(request))));
    admin.addRoute("GET", "/data/changes", Access.DATA, READ,
        request -> respond(() -> next(parameters(request), admin.memory())));
    admin.addRoute("POST", "/data/changes/acknowledge", Access.DATA, STREAM.withFields("position"), this::acknowledge);
    admin.addRoute("POST", "/data/changes/close", Access.DATA, STREAM, request -> answer(() -> {
      streams.close(Next.of(parameters(request)).stream);
      return Map.of();
    }));
    admin.addRoute("GET", "/data/feeds", Access.DATA, request -> answer(() -> {
      long now = store.now();
      return Map.of("feeds", store.feeds().stream().map(feed -> ChangeText.describe(feed, now)).toList());
    }));
    admin.addRoute("POST", "/data/feeds/drop", Access.DATA, RouteNeeds.parameters("name"), request -> {
      String name = parameters(request).text("name");
      return store.dropFeed(name)
          ? AdminResponse.json(200, Map.of("dropped", name))
          : AdminResponse.text(404, "there is no feed " + name + "\n");
    });
    return this;
  }

  private static DataParameters parameters(AdminRequest request) {
    return new DataParameters(request.parameters());
  }

  private static AdminResponse answer(Supplier<Map<String, Object>> action) {
    return respond(() -> AdminResponse.json(200, action.get()));
  }

  private static AdminResponse respond(Supplier<AdminResponse> action) {
    try {
      return action.get();
    } catch (FeedEndedException e) {
      return AdminResponse.json(410, Map.of("ended", e.getMessage(), "oldest", String.valueOf(e.oldestVersion())));
    } catch (SnapshotTooOldException e) {
      return AdminResponse.text(410, e.getMessage() + "\n");
    } catch (ClosedException e) {
      return AdminResponse.text(409, e.getMessage() + "\n");
    }
  }

  private Map<String, Object> open(DataParameters parameters) {
    // An empty name is a mistake, not a stream without a name.
    String feed = parameters.given().get("feed");
    String from = parameters.text("from");
    if (from.isEmpty()) from = feed == null ? "now" : "0";
    var options = new ArrayList<ChangeOption>();
    if (parameters.flag("previous")) options.add(ChangeOption.PREVIOUS_VALUES);
    long version = 0;
    if (from.equals("now")) options.add(ChangeOption.ONLY_NEW);
    else version = KeyValueText.parseVersion(from);
    ChangeOption[] chosen = options.toArray(ChangeOption[]::new);
    KeySpace space = parameters.space(store);
    ChangeStream changes;
    if (feed == null) {
      changes = store.changes(space.family(), parameters.range(space), version, chosen);
    } else if (version == 0) {
      changes = store.feed(feed, space.family(), parameters.range(space), chosen);
    } else {
      throw new InvalidArgumentException("a new feed begins from 0 or now, not from " + version);
    }
    // Random, so that after a restart of the node no client continues the stream of another.
    var next = new Next(ThreadLocalRandom.current().nextLong(), 0);
    streams.keep(next.stream, new OpenStream(space, changes));
    return Map.of("next", next.toString());
  }

  private OpenStream stream(Next next) {
    OpenStream stream = streams.get(next.stream);
    if (stream == null) throw ended();
    return stream;
  }

  private static ClosedException ended() {
    return new ClosedException(
        "the node has ended this stream, because the node was stopped or the stream was not read "
            + "for minutes; begin again after the last resolved version, or open the feed again");
  }

  private AdminResponse next(DataParameters parameters, RequestMemory memory) {
    Next next = Next.of(parameters);
    OpenStream stream = stream(next);
    ChangeBatch batch = batch(stream, next, parameters);
    try (RequestMemory.Reservation text = memory.reservation()) {
      text.acquire(heapBytes(batch.changes()));
      return AdminResponse.json(200, describe(stream.space, batch, next));
    }
  }

  private static long heapBytes(List<Change> changes) {
    long keys = changes.stream().mapToLong(change -> change.key().length).sum();
    long values = changes.stream().mapToLong(change -> (long) length(change.value()) + length(change.previous())).sum();
    return (long) ROW_BYTES * changes.size()
        + RequestMemory.RESPONSE_FACTOR * (keys + Math.min(values, MAX_RESPONSE_BYTES));
  }

  private static ChangeBatch batch(OpenStream stream, Next next, DataParameters parameters) {
    // A client repeats a request that was refused or lost its response. It must not get the batch behind that.
    synchronized (stream) {
      if (stream.batch == next.batch + 1 && stream.last.get() instanceof ChangeBatch last) return last;
      if (stream.batch != next.batch) {
        throw new SnapshotTooOldException("these changes were returned already, and the response was lost; begin again "
            + "after the last resolved version, or open the feed again");
      }
      ChangeBatch batch;
      try {
        var wait = Duration.ofMillis(parameters.number("wait", MAX_WAIT_MILLIS, MAX_WAIT_MILLIS));
        batch = Stages.await(stream.changes.nextAsync(wait));
      } catch (ClosedException e) {
        throw ended();
      }
      stream.batch++;
      stream.last = new SoftReference<>(batch);
      return batch;
    }
  }

  private static Map<String, Object> describe(KeySpace space, ChangeBatch batch, Next next) {
    var result = new LinkedHashMap<String, Object>();
    result.put("changes", describe(space, batch.changes()));
    result.put("resolved", batch.resolved() == 0 ? null : String.valueOf(batch.resolved()));
    result.put("position", Base64.getEncoder().encodeToString(batch.position()));
    result.put("next", new Next(next.stream, next.batch + 1).toString());
    return result;
  }

  private static List<Map<String, Object>> describe(KeySpace space, List<Change> changes) {
    var rows = new ArrayList<Map<String, Object>>();
    int left = MAX_RESPONSE_BYTES;
    for (Change change : changes) {
      byte[] after = cut(change.value(), left);
      left -= length(after);
      byte[] before = cut(change.previous(), left);
      left -= length(before);
      Map<String, Object> row = ChangeText.describe(space, new Change(change.family(), change.key(), after,
          change.expiryMillis(), before, change.version(), change.transaction()));
      row.put("key", space.formatKeyForHttp(change.key()));
      if (length(after) < length(change.value())) row.put("after_bytes", length(change.value()));
      if (length(before) < length(change.previous())) row.put("before_bytes", length(change.previous()));
      rows.add(row);
    }
    return rows;
  }

  private static byte @Nullable [] cut(byte @Nullable [] value, int limit) {
    return value == null || value.length <= limit
        ? value
        : KeyValueText.part(MemorySegment.ofArray(value), 0, limit);
  }

  private static int length(byte @Nullable [] value) {
    return value == null ? 0 : value.length;
  }

  private AdminResponse acknowledge(AdminRequest request) {
    return answer(() -> {
      if (!(stream(Next.of(parameters(request))).changes instanceof Feed feed)) {
        throw new InvalidArgumentException("only the changes of a feed are acknowledged; name one when you begin");
      }
      if (!(request.json().get("position") instanceof String position)) {
        throw new InvalidArgumentException("expected {\"position\": P} with that of an earlier response");
      }
      feed.acknowledge(new ChangeBatch(List.of(), 0, decode(position)));
      return Map.of();
    });
  }

  private static byte[] decode(String position) {
    try {
      return Base64.getDecoder().decode(position);
    } catch (IllegalArgumentException e) {
      throw new InvalidArgumentException("position is not one of an earlier response: " + e.getMessage(), e);
    }
  }

  @Override
  public void close() {
    streams.close();
  }
}
