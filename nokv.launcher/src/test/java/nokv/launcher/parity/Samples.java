package nokv.launcher.parity;

import static nokv.launcher.parity.Scene.FAMILY;
import static nokv.launcher.parity.Scene.HOUR;
import static nokv.launcher.parity.Scene.bytes;

import com.codahale.metrics.MetricRegistry;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapChange;
import nokv.api.MapEntry;
import nokv.api.MapInfo;
import nokv.api.MapProvider;
import nokv.api.NoKV;
import nokv.api.Server;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.Tuple;
import nokv.api.WriteBatch;
import nokv.spi.MemoryBudget;
import org.jspecify.annotations.Nullable;

/**
 * The cases of {@link ApiParityTest}: receivers and arguments by type. A new method needs nothing here if its types
 * have samples. Otherwise add a line with {@code add}, under the name that the test prints: a type, or
 * {@code method:type} for the parameters of one method. The first sample of a type is the ordinary one. The test adds
 * null.
 */
final class Samples {
  record Sample(String name, Function<Scene, @Nullable Object> make) {}

  private static final int MAX = KvStore.MAX_KEY_BYTES;
  private static final Map<String, List<Sample>> BY_TYPE = new HashMap<>();

  private Samples() {}

  static {
    addReaders();
    addKeysAndNumbers();
    addWork();
    addValues();
    addOpening();
  }

  private static void addReaders() {
    Sample store = of("store", Scene::store);
    Sample snapshot = of("snapshot", Scene::snapshot);
    Sample writing = of("transaction", s -> s.transaction(TransactionOptions.READ_WRITE));
    Sample readOnly = of("read-only", s -> s.transaction(TransactionOptions.READ_ONLY));
    Sample serializable = of("serializable", s -> s.transaction(TransactionOptions.SERIALIZABLE));
    Sample managed = of("managed", s -> s.transaction(TransactionOptions.managed(s.present())));
    add("KvStore", store);
    add("close:KvStore", of("another store", s -> s.form.open()));
    add("Snapshot", snapshot, closed(snapshot));
    add("awaitWriteAsync:Snapshot", of("outdated snapshot", s -> {
      var outdated = s.snapshot();
      s.store().put(bytes("n"), new byte[0]);
      return outdated;
    }), closed(snapshot));
    add("Transaction", writing, readOnly, closed(writing));
    add("commitAt:Transaction", managed, writing, closed(managed));
    add("commit:Transaction", writing, readOnly, serializable, managed, closed(writing));
    add("Reader", store, snapshot, of("replicas", s -> s.snapshot().fromReplicas()), readOnly, serializable,
        closed(snapshot), closed(writing));
    Sample cursor = of("cursor", s -> s.cursor(s.store(), Direction.FORWARD, 2));
    add("Cursor", cursor, of("new", s -> s.cursor(s.snapshot(), Direction.FORWARD, 0)),
        of("exhausted", s -> s.cursor(s.snapshot(), Direction.REVERSE, 9)),
        of("at own write", s -> s.cursor(s.transaction(TransactionOptions.READ_WRITE), Direction.REVERSE, 1)),
        closed(cursor));
    add("NamedMap", of("map", Scene::map), of("in snapshot", s -> s.map().in(s.snapshot())),
        of("in transaction", s -> s.map().in(s.transaction(TransactionOptions.READ_WRITE))));
    add("Writes", of("in batch", s -> s.map().in(new WriteBatch())));
    Sample feed = of("feed", Scene::feed);
    add("Feed", feed, closed(feed));
    add("ChangeStream", of("stream", s -> s.opened(s.store().changes(FAMILY, KeyRange.ALL, 0))), feed, closed(feed));
    add("acknowledge:ChangeBatch", of("batch", s -> s.feed().next()),
        of("foreign", _ -> new ChangeBatch(List.of(), 0, bytes("?"))));
    add("Feed.seek:byte[]", of("position", s -> s.feed().next().position()), key("a"), key(""),
        of("oversized", _ -> new byte[MAX + 1]));
  }

  private static void addKeysAndNumbers() {
    add("ColumnFamily", value(FAMILY), of("reserved", _ -> ColumnFamily.FEED));
    add("byte[]", key("a"), key("b"), key("absent"), key(""), of("longest", _ -> filled(MAX)),
        of("oversized", _ -> filled(MAX + 1)),
        of("above a transaction's limit", _ -> filled(Form.MAX_TRANSACTION + 1)));
    add("List<byte[]>", of("keys", _ -> new ArrayList<>(List.of(bytes("a"), bytes("?"), bytes("own"), bytes("z")))),
        of("empty", _ -> List.of()), of("twice", _ -> List.of(bytes("a"), bytes("a"))),
        of("with null", _ -> Arrays.asList(bytes("a"), null)), of("oversized", _ -> List.of(filled(MAX + 1))));
    add("KeyRange", of("all", _ -> KeyRange.ALL), of("part", _ -> new KeyRange(bytes("b"), bytes("z"))),
        of("empty", _ -> new KeyRange(bytes("a"), bytes("a"))),
        of("oversized start", _ -> KeyRange.from(filled(MAX + 9))),
        of("oversized end", _ -> new KeyRange(bytes("a"), filled(MAX + 9))));
    add("Direction", value(Direction.FORWARD), value(Direction.REVERSE));
    add("long", of("present", Scene::present), value(0L), of("old", _ -> 1L), value(-1L), value(Long.MIN_VALUE),
        of("far ahead", s -> s.inMillis(HOUR)), of("far ahead, maximum", _ -> Long.MAX_VALUE));
    add("commitAt:long", of("soon", s -> s.present() + Timestamp.of(50, 0)), value(0L), value(-1L),
        value(Long.MAX_VALUE),
        of("far ahead", s -> s.inMillis(60_000)));
    add("increment:long", value(2L), value(0L), value(Long.MIN_VALUE), value(Long.MAX_VALUE));
    add("add:long", value(2L), value(0L), value(Long.MIN_VALUE), value(Long.MAX_VALUE));
    add("backup:long", value(0L), value(-1L), of("far ahead", s -> s.inMillis(HOUR)), value(Long.MAX_VALUE));
    add("int", value(2), value(0), value(-1), value(Integer.MAX_VALUE));
    add("Duration", value(Duration.ofHours(1)), value(Duration.ZERO), value(Duration.ofSeconds(-1)),
        value(Duration.ofMillis(Long.MAX_VALUE)), value(ChronoUnit.FOREVER.getDuration()));
    add("String", value(Scene.MAP), value(""), of("oversized", _ -> "x".repeat(2000)));
    add("K", value("a"), value("absent"), value(""), of("oversized", _ -> "x".repeat(MAX + 1)));
    add("V", value(7L));
    add("List<? extends K>", value(List.of("a", "absent", "a")), value(List.of()));
    add("Path", of("new", Scene::newFolder));
    add("Class<T>", value(KvStore.class), value(String.class));
  }

  private static void addWork() {
    add("TransactionOptions", value(TransactionOptions.READ_WRITE), value(TransactionOptions.SERIALIZABLE),
        value(TransactionOptions.READ_ONLY), of("managed", s -> TransactionOptions.managed(s.present())),
        of("old", _ -> TransactionOptions.managed(1)), of("negative", _ -> new TransactionOptions(false, false, -1)),
        of("future", s -> TransactionOptions.managed(s.inMillis(HOUR))),
        of("maximum", _ -> TransactionOptions.managed(Long.MAX_VALUE)));
    add("WriteBatch", of("batch", _ -> new WriteBatch().put(bytes("a"), bytes("1")).delete(bytes("z"))),
        of("empty", _ -> new WriteBatch()),
        of("one key twice", _ -> new WriteBatch().put(bytes("a"), bytes("1")).delete(bytes("a"))),
        of("range", _ -> new WriteBatch().deleteRange(FAMILY, KeyRange.ALL).put(bytes("n"), bytes("1"))),
        of("oversized", _ -> new WriteBatch().put(bytes("a"), bytes("1")).delete(filled(MAX + 1))),
        of("too large", _ -> new WriteBatch().put(bytes("a"), filled(Form.MAX_TRANSACTION)).delete(bytes("z"))));
    add("Consumer<? super Transaction>", of("writes", _ -> (Consumer<Transaction>) t -> t.delete(bytes("a"))),
        of("commits", _ -> (Consumer<Transaction>) Transaction::commit),
        of("rolls back", _ -> (Consumer<Transaction>) Transaction::rollback));
    add("Function<? super Transaction, ? extends T>",
        of("writes", _ -> (Function<Transaction, Long>) t -> t.increment(FAMILY, bytes("a"), 1)),
        of("throws", _ -> (Function<Transaction, Long>) t -> t.increment(FAMILY, bytes("z"), 1)));
    add("Iterable<? extends Map$Entry<byte[], byte[]>>",
        of("entries", _ -> List.of(Map.entry(bytes("c"), bytes("1")), Map.entry(bytes("y"), bytes("2")))),
        value(List.of()), of("oversized", _ -> List.of(Map.entry(filled(MAX + 1), bytes("1")))));
    add("Iterable<? extends Map$Entry<K, V>>", value(List.of(Map.entry("c", 3L))), value(List.of()));
    add("ChangeOption[]", of("none", _ -> new ChangeOption[0]), of("all", _ -> ChangeOption.values()),
        of("with null", _ -> new ChangeOption[1]));
    add("LongConsumer", of("progress", _ -> (LongConsumer) _ -> {}));
  }

  /** Types that compute without a store. */
  private static void addValues() {
    record Point(long x) {}
    Sample text = of("text", _ -> Codec.TEXT);
    Sample number = of("long", _ -> Codec.LONG);
    add("Codec", text);
    add("Codec<K>", text, number);
    add("Codec<V>", number, text);
    add("T", value("a"), value(""));
    add("A", value("a"));
    add("codec:Class<T>", value(Point.class));
    add("MapProvider.open:String", value("other"), value(""));
    add("Object", value("a"));
    add("Object[]", of("parts", _ -> new Object[] {"a", 1L}), of("none", _ -> new Object[0]));
    add("record:Class<T>", value(Point.class), value(String.class));
    add("Function<? super T, byte[]>", of("encode", _ -> (Function<String, byte[]>) Codec.TEXT::encode));
    add("Function<byte[], ? extends T>", of("decode", _ -> (Function<byte[], String>) Codec.TEXT::decode));
    Sample encode = of("encode", _ -> (Codec.Conversion<String, byte[]>) Codec.TEXT::encode);
    add("Conversion", encode);
    add("Codec$Conversion<? super T, byte[]>", encode);
    add("Codec$Conversion<byte[], ? extends T>",
        of("decode", _ -> (Codec.Conversion<byte[], String>) Codec.TEXT::decode));
    add("Tuple", of("text", _ -> Tuple.of(1L, 1L, "a")), of("integer", _ -> Tuple.of(1L, 1L, 1L)),
        of("decimal", _ -> Tuple.of(1L, 1L, 1.5)), of("bytes", _ -> Tuple.of(1L, 1L, bytes("a"))),
        of("uuid", _ -> Tuple.of(1L, 1L, new UUID(1, 2))), of("instant", _ -> Tuple.of(1L, 1L, Instant.EPOCH)),
        of("boolean", _ -> Tuple.of(1L, 1L, true)));
    add("MapProvider", of("installed", _ -> ServiceLoader.load(MapProvider.class).findFirst().orElseThrow()));
    add("Entry", of("entry", _ -> new Entry(bytes("a"), bytes("1"), 1, 0)));
    add("Change", of("change", _ -> new Change(FAMILY, bytes("a"), null, 0, null, 1, 1)));
    add("MapEntry", of("entry", _ -> new MapEntry<>("a", 1L, 1, 0)));
    add("MapChange", of("change", _ -> new MapChange<>("a", 1L, 0, null, 1, 1)));
    add("ChangeBatch", of("batch", _ -> new ChangeBatch(List.of(), 1, bytes("a"))));
    add("FeedStatus", of("status", _ -> new FeedStatus("a", FAMILY, KeyRange.ALL, 0, 0, false)));
    add("MapInfo", of("info", _ -> new MapInfo("a", "text", "long", KeyRange.ALL)));
    Sample put = of("put", _ -> new WriteBatch.Put(FAMILY, bytes("a"), bytes("1"), 0));
    add("Write", put);
    add("Put", put);
    add("Delete", of("delete", _ -> new WriteBatch.Delete(FAMILY, bytes("a"))));
    add("DeleteRange", of("delete", _ -> new WriteBatch.DeleteRange(FAMILY, KeyRange.ALL)));
    add("Throwable", of("cause", _ -> new IllegalStateException()));
    add("boolean", value(true));
    add("ColumnFamily.of:int", value(16), value(0), value(-1), value(Integer.MAX_VALUE));
    add("Timestamp:long", value(1L), value(0L), value(-1L), value(Long.MAX_VALUE));
  }

  /** A text or number may be an address here, so each method names its own: see {@link #ofParameter}. */
  private static void addOpening() {
    add("OpenOptions", of("options", s -> NoKV.options().directory(s.newFolder()).vfs("mem")));
    BY_TYPE.put("NoKV$OpenOptions", BY_TYPE.get("OpenOptions"));
    add("Server", of("server", s -> s.opened(new Server(NoKV.options().directory(s.newFolder()).vfs("mem").open(),
        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0)))));
    add("fromConfig:Path", of("file", s -> s.form.file), of("missing", Scene::newFolder));
    add("MemoryBudget", of("budget", _ -> new MemoryBudget(64 << 20)));
    add("MetricRegistry", of("registry", _ -> new MetricRegistry()));
    add("restore:List<Path>", of("backup", s -> {
      Path backup = s.newFolder();
      try (KvStore store = NoKV.open(s.newFolder())) {
        store.backup(backup, 0, _ -> {});
      }
      return List.of(backup);
    }), value(List.of()));
    add("restore:long", value(0L), value(-1L));
    add("serve:String", value("resp"), value(""));
    add("serve:int", value(0), value(-1));
    for (String method : List.of("set", "vfs", "valueStore", "oracle")) add(method + ":String", value("a"), value(""));
    add("members:String[]", of("three", _ -> new String[] {"127.0.0.1:1", "127.0.0.1:2,127.0.0.1:3"}),
        of("none", _ -> new String[0]));
    add("services:String[]", of("none", _ -> new String[0]));
  }

  /** Returns the objects on which a method is called; null = there is no case. */
  static @Nullable List<Sample> ofReceiver(Method method) {
    Class<?> owner = method.getDeclaringClass();
    if (!Throwable.class.isAssignableFrom(owner)) return find(method, owner.getSimpleName(), true);
    return List.of(of("exception", scene -> {
      var constructor = owner.getConstructors()[0];
      Object[] arguments = Arrays.stream(constructor.getParameterTypes())
          .map(type -> BY_TYPE.getOrDefault(type.getSimpleName(), List.of()).stream().findFirst()
              .map(sample -> sample.make().apply(scene)).orElse(null))
          .toArray();
      try {
        return constructor.newInstance(arguments);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException("cannot create a " + owner, e);
      }
    }));
  }

  /** Returns the values of a parameter; null = there is no case. */
  static @Nullable List<Sample> ofParameter(Method method, Type type) {
    String name = nameOf(type);
    boolean mayBeAddress = method.getDeclaringClass().getNestHost() == NoKV.class && name.matches(".*String.*|int");
    return find(method, name, !mayBeAddress);
  }

  private static @Nullable List<Sample> find(Method method, String type, boolean shared) {
    String owner = method.getDeclaringClass().getSimpleName();
    for (String scope : List.of(owner + "." + method.getName(), method.getName(), owner)) {
      if (BY_TYPE.containsKey(scope + ":" + type)) return BY_TYPE.get(scope + ":" + type);
    }
    return shared ? BY_TYPE.get(type) : null;
  }

  static String nameOf(Type type) {
    return type.getTypeName().replaceAll("([a-z0-9]+\\.)+", "");
  }

  private static void add(String type, Sample... samples) {
    BY_TYPE.put(type, List.of(samples));
  }

  static Sample of(String name, Function<Scene, @Nullable Object> make) {
    return new Sample(name, make);
  }

  private static Sample value(Object value) {
    return of(value instanceof ColumnFamily family ? family.name() : value.toString(), _ -> value);
  }

  private static Sample key(String text) {
    return of("'" + text + "'", _ -> bytes(text));
  }

  private static Sample closed(Sample open) {
    return of("closed " + open.name(), scene -> {
      Object resource = open.make().apply(scene);
      if (resource instanceof AutoCloseable closeable) Outcomes.close(closeable);
      return resource;
    });
  }

  private static byte[] filled(int length) {
    var bytes = new byte[length];
    Arrays.fill(bytes, (byte) 'k');
    return bytes;
  }
}
