package nokv.launcher.parity;

import static nokv.launcher.parity.Scene.FAMILY;
import static nokv.launcher.parity.Scene.bytes;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.codahale.metrics.MetricRegistry;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.ConflictException;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Feed;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.OutcomeUnknownException;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Timestamp;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.launcher.parity.Samples.Sample;
import nokv.spi.txn.Stages;
import nokv.testkit.Await;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Goal: one program runs alike embedded, on three stores with a primary, and sharded. Method: find the public methods
 * of {@code nokv.api} by reflection. Call each on every kind of receiver with ordinary arguments, with one argument
 * after the other replaced by the {@link Samples} of its type, with arrays that the caller uses again, and after the
 * store was closed. Compare the results, the types of exceptions, and what the calls leave in the store.
 */
@Tag("extended")
@Timeout(300)
@Execution(ExecutionMode.SAME_THREAD)
final class ApiParityTest {
  private static final Path API = Path.of("../nokv.spi/src/main/java/nokv/api");
  private static final Path GUIDE = Path.of("../docs/guide/transactions.md");
  private static final String REUSED = " with reused arrays";
  private static final Set<Class<?>> READ_ONLY = Set.of(Reader.class, Snapshot.class, Cursor.class);

  /** By the first cell of its row in the guide, the calls in which a difference shows. */
  private static final Map<String, String> DIFFERENCES = Map.of(
      "`checkpoint`", "KvStore.checkpoint\\(.*",
      "`approximateBytes`", "(KvStore|NamedMap).approximateBytes\\(.*",
      "`Change.transaction` of a batch with a range delete", "",
      "a version that may have been dropped",
      "(KvStore.(getAt|getAtAsync|begin|beginAsync|changes)|NamedMap.changes)\\(.*\\bold\\b.*",
      "a commit that overlaps a snapshot or transaction", "NamedMap.in\\(transaction\\) on in transaction.*",
      "`commitAt` a version in the future", "Transaction.commitAt\\(far ahead\\).*");

  private static final List<Form> FORMS = new ArrayList<>();

  private record Call(Method method, Sample receiver, List<Sample> arguments, boolean ordinary) {
    String name() {
      return method.getDeclaringClass().getSimpleName() + "." + method.getName()
          + arguments.stream().map(Sample::name).collect(Collectors.joining(", ", "(", ")")) + " on " + receiver.name()
          + " " + Arrays.stream(method.getParameterTypes()).map(Class::getSimpleName).toList();
    }

    /** Returns the receiver, followed by the arguments. */
    List<@Nullable Object> prepare(Scene scene) {
      var values = new ArrayList<@Nullable Object>();
      // The arguments come first: a snapshot among them is then earlier than the receiver.
      for (Sample argument : arguments) values.add(argument.make().apply(scene));
      values.addFirst(receiver.make().apply(scene));
      return values;
    }

    @Nullable
    Object invoke(List<@Nullable Object> values) throws ReflectiveOperationException {
      return method.invoke(values.getFirst(), values.subList(1, values.size()).toArray());
    }
  }

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    FORMS.add(Form.embedded(directory));
    FORMS.add(Form.withPrimary(directory));
    FORMS.add(Form.sharded(directory));
  }

  @AfterAll
  static void stop() {
    FORMS.forEach(Form::close);
    FORMS.clear();
  }

  @Test
  void everyMethodBehavesAlikeInAllForms() throws Exception {
    var faults = new ArrayList<String>();
    List<Call> calls = calls(faults);
    var running = FORMS.stream()
        .map(form -> CompletableFuture.supplyAsync(() -> run(form, calls), Thread.ofPlatform()::start)).toList();
    List<Map<String, String>> outcomes = running.stream().map(CompletableFuture::join).toList();
    Map<String, String> embedded = outcomes.getFirst();
    for (int i = 0; i < FORMS.size(); i++) {
      String form = FORMS.get(i).name;
      Map<String, String> own = outcomes.get(i);
      own.forEach((call, outcome) -> {
        if (!outcome.equals(embedded.get(call)) && DIFFERENCES.values().stream().noneMatch(call::matches)) {
          faults.add(call + "\n  embedded: " + embedded.get(call) + "\n  " + form + ": " + outcome);
        }
        String plain = own.get(call.replace(REUSED, ""));
        if (!outcome.equals(plain)) faults.add(call + ", " + form + "\n  " + outcome + "\n  instead of " + plain);
      });
    }
    var refused = new TreeSet<String>();
    for (Call call : calls) refused.add(call.method().toString());
    for (Call call : calls) {
      String outcome = Objects.requireNonNull(embedded.get(call.name()));
      if (!outcome.startsWith("throws") && !outcome.startsWith("fails")) refused.remove(call.method().toString());
    }
    refused.forEach(method -> faults.add("no call of " + method + " succeeds; add a sample that it accepts"));
    assertEquals("", String.join("\n", faults));
  }

  private static List<Call> calls(List<String> faults) throws Exception {
    var calls = new ArrayList<Call>();
    for (Method method : methods()) {
      List<Sample> receivers = Modifier.isStatic(method.getModifiers())
          ? List.of(Samples.of("class", _ -> null))
          : Samples.ofReceiver(method);
      var parameters = new ArrayList<List<Sample>>();
      for (Type type : method.getGenericParameterTypes()) {
        List<Sample> known = Samples.ofParameter(method, type);
        if (known == null) {
          faults
              .add("no case for " + method + ": add " + method.getName() + ":" + Samples.nameOf(type) + " to Samples");
          continue;
        }
        var samples = new ArrayList<>(known);
        // Without a file, fromConfig would create the default directory in the source tree.
        boolean isFile = method.getName().equals("fromConfig") && type == Path.class;
        if (!isFile && !(type instanceof Class<?> plain && plain.isPrimitive())) {
          samples.add(Samples.of("null", _ -> null));
        }
        parameters.add(samples);
      }
      if (receivers == null) faults.add("no case for " + method + ": add its class to Samples");
      if (receivers == null || parameters.size() < method.getParameterCount()) continue;
      List<Sample> ordinary = parameters.stream().map(List::getFirst).toList();
      for (Sample receiver : receivers) {
        calls.add(new Call(method, receiver, ordinary, true));
        for (int i = 0; i < parameters.size(); i++) {
          for (Sample other : parameters.get(i).subList(1, parameters.get(i).size())) {
            var arguments = new ArrayList<>(ordinary);
            arguments.set(i, other);
            calls.add(new Call(method, receiver, arguments, false));
          }
        }
      }
    }
    return calls;
  }

  /** Leaves out the methods of enums and of {@link Object}, which the compiler writes. */
  private static List<Method> methods() throws IOException, ClassNotFoundException {
    var types = new ArrayList<Class<?>>();
    try (var files = Files.list(API)) {
      for (String name : files.map(file -> file.getFileName().toString()).toList()) {
        if (name.contains("-")) continue;
        types.addAll(List.of(Class.forName("nokv.api." + name.replace(".java", "")).getNestMembers()));
      }
    }
    return types.stream()
        .filter(type -> Modifier.isPublic(type.getModifiers()) && Modifier.isPublic(type.getNestHost().getModifiers()))
        .filter(type -> !type.isEnum()).flatMap(type -> Arrays.stream(type.getDeclaredMethods()))
        .filter(method -> Modifier.isPublic(method.getModifiers()) && !method.isSynthetic())
        .filter(method -> !Set.of("equals", "hashCode", "toString").contains(method.getName()))
        .sorted(Comparator.comparing(Method::toString)).toList();
  }

  private static Map<String, String> run(Form form, List<Call> calls) {
    var outcomes = new LinkedHashMap<String, String>();
    try (KvStore store = form.open()) {
      var scene = new Scene(form, store);
      for (Call call : calls) {
        outcomes.put(call.name(), outcome(scene, call, false));
        if (call.ordinary() && copiesArrays(call.method())) {
          outcomes.put(call.name() + REUSED, outcome(scene, call, true));
        }
      }
    }
    var prepared = new LinkedHashMap<Call, List<@Nullable Object>>();
    try (KvStore store = form.open()) {
      var scene = new Scene(form, store);
      for (Call call : calls) {
        boolean open = call.ordinary() && !call.receiver().name().startsWith("closed");
        if (open && usesStore(call.method())) prepared.put(call, call.prepare(scene));
      }
    }
    prepared.forEach(
        (call, values) -> outcomes.put(call.name() + " after close", Outcomes.of(() -> call.invoke(values))));
    return outcomes;
  }

  private static boolean usesStore(Method method) {
    return method.getDeclaringClass().isInterface();
  }

  /** Values such as a {@link WriteBatch} say that they keep their arrays. */
  private static boolean copiesArrays(Method method) {
    return usesStore(method) && method.toGenericString().matches(".*(byte\\[]|api\\.Entry).*");
  }

  private static String outcome(Scene scene, Call call, boolean reuse) {
    List<@Nullable Object> values = call.prepare(scene);
    var result = new AtomicReference<@Nullable Object>();
    String outcome = Outcomes.of(() -> {
      result.set(call.invoke(values));
      if (reuse) Outcomes.overwrite(values);
      return result.get();
    });
    if (reuse) {
      Outcomes.overwrite(result.get() instanceof CompletionStage<?> stage
          ? stage.toCompletableFuture().handle((value, _) -> value).join()
          : result.get());
    }
    // What the receiver shows next: its position, or arrays that it should not have shared.
    if (values.getFirst() instanceof Cursor cursor) {
      outcome += ", then " + Outcomes.of(cursor::entry) + Outcomes.describe(cursor);
    }
    if (values.getFirst() instanceof Reader reader && call.ordinary() && !call.method().getName().equals("close")) {
      outcome += ", then " + Outcomes.of(() -> reader.getEntry(FAMILY, bytes("a")));
    }
    return outcome + scene.finish(!READ_ONLY.contains(call.method().getDeclaringClass()));
  }

  @Test
  void theGuideListsExactlyTheKnownDifferences() throws IOException {
    var rows = Files.readAllLines(GUIDE).stream().dropWhile(line -> !line.equals("## Embedded and in a cluster"))
        .dropWhile(line -> !line.startsWith("|")).takeWhile(line -> line.startsWith("|")).skip(2)
        .map(line -> line.split("\\|", -1)[1].strip()).collect(Collectors.toSet());
    assertEquals(DIFFERENCES.keySet(), rows);
  }

  // What takes more than one call. These use a family of their own.

  private static final ColumnFamily OWN = ColumnFamily.of(16, "own");
  private static final byte[] KEY = {1};

  private static void inEachForm(Consumer<KvStore> test) {
    for (Form form : FORMS) {
      try (KvStore store = form.open()) {
        store.put(OWN, KEY, bytes("old"));
        test.accept(store);
      } catch (AssertionError e) {
        throw new AssertionError(form.name + ": " + e.getMessage(), e);
      }
    }
  }

  @Test
  void aReadInTheFutureHidesNoCommitAndLosesNoUpdate() {
    inEachForm(store -> {
      long ahead = Timestamp.of(store.now() + Scene.HOUR, 0);
      try (Transaction future = store.begin(TransactionOptions.managed(ahead))) {
        assertArrayEquals(bytes("old"), future.get(OWN, KEY));
        store.transact(transaction -> transaction.put(OWN, KEY, bytes("new")));
        assertArrayEquals(bytes("new"), store.compute(transaction -> transaction.get(OWN, KEY)));
        assertArrayEquals(bytes("old"), future.get(OWN, KEY));
        assertEquals(ahead, future.startTimestamp());
      }
    });
  }

  @Test
  void aCommitAtAVersionShortlyAheadIsInTheNextSnapshot() {
    inEachForm(store -> {
      try (Transaction managed = store.begin(TransactionOptions.managed(store.put(OWN, KEY, KEY)))) {
        managed.put(OWN, KEY, bytes("new"));
        Stages.await(managed.commitAt(Timestamp.of(store.now() + 300, 0)));
      }
      assertArrayEquals(bytes("new"), store.compute(transaction -> transaction.get(OWN, KEY)));
    });
  }

  @Test
  void noEntryIsAtVersionZeroAndEachValueHasItsOwnArray() {
    inEachForm(store -> {
      assertNull(store.getAt(OWN, KEY, 0));
      var values = store.multiGet(OWN, List.of(KEY, KEY));
      assertNotSame(values.getFirst(), values.getLast());
    });
  }

  @Test
  void anAsynchronousReadOfATransactionMissesItsLaterWrites() {
    inEachForm(store -> {
      for (int i = 0; i < 50; i++) {
        try (Transaction transaction = store.begin()) {
          var read = transaction.getAsync(OWN, KEY);
          transaction.delete(OWN, KEY);
          assertArrayEquals(bytes("old"), Stages.await(read));
        }
      }
    });
  }

  @Test
  void aTransactionKeepsItsPlaceAmongTheWritesOfItsThread() {
    inEachForm(store -> {
      var writes = new ArrayList<CompletionStage<Long>>();
      store.put(OWN, KEY, Codec.LONG.encode(0L));
      for (long i = 1; i <= 10; i++) writes.add(store.writeAsync(new WriteBatch().put(OWN, KEY, Codec.LONG.encode(i))));
      assertEquals(1010, store.increment(OWN, KEY, 1000));
      for (int i = 0; i < 3; i++) writes.add(store.writeAsync(new WriteBatch().deleteRange(OWN, KeyRange.ALL)));
      store.transact(transaction -> transaction.put(OWN, KEY, bytes("after the deletes")));
      writes.forEach(Stages::await);
      assertArrayEquals(bytes("after the deletes"), store.get(OWN, KEY));
      for (int i = 0; i < 5; i++) {
        try (Transaction large = store.begin()) {
          large.put(OWN, KEY, new byte[600 << 10]);
          var commit = large.commitAsync();
          var later = store.writeAsync(new WriteBatch().put(OWN, KEY, KEY));
          assertTrue(Stages.await(commit) < Stages.await(later));
        }
      }
    });
  }

  @Test
  void aReadThatBeganBeforeItsSnapshotWasClosedSucceeds() {
    inEachForm(store -> {
      for (int i = 0; i < 50; i++) {
        Snapshot snapshot = store.snapshot();
        var value = snapshot.getAsync(OWN, KEY);
        var entries = snapshot.scanAsync(OWN, KeyRange.prefix(KEY), Direction.FORWARD, 9);
        snapshot.close();
        assertArrayEquals(bytes("old"), Stages.await(value));
        assertEquals(1, Stages.await(entries).size());
        assertThrows(ClosedException.class, () -> Stages.await(snapshot.getAsync(OWN, KEY)));
      }
    });
  }

  @Test
  void aWaitForChangesEndsWithItsTimeOrWithItsFeed() {
    inEachForm(store -> {
      try (Feed feed = store.feed("idle", OWN, KeyRange.prefix(bytes("idle")))) {
        long start = System.nanoTime();
        for (int i = 0; i < 10; i++)
          assertEquals(List.of(), Stages.await(feed.nextAsync(Duration.ofMillis(5))).changes());
        assertTrue(System.nanoTime() - start < Duration.ofSeconds(5).toNanos(), "each call has waited for a second");
        var waiting = feed.nextAsync(Duration.ofHours(1)).toCompletableFuture();
        store.dropFeed("idle");
        Await.until("the wait has ended", waiting::isDone);
        assertInstanceOf(ClosedException.class, waiting.exceptionNow());
      }
    });
  }

  @Test
  void closingEndsEveryCallThatWaits() {
    inEachForm(store -> {
      var calls = new ArrayList<CompletableFuture<?>>();
      long version = store.put(OWN, KEY, KEY);
      for (int i = 0; i < 20; i++) {
        ChangeStream idle = store.changes(OWN, KeyRange.prefix(bytes("idle " + i)), version);
        Stages.await(idle.nextAsync(Duration.ZERO));
        calls.add(idle.nextAsync(Duration.ofDays(1)).toCompletableFuture());
      }
      store.put(OWN, KEY, KEY);
      for (int i = 0; i < 500; i++) {
        calls.add(store.writeAsync(new WriteBatch().put(OWN, bytes("closing"), KEY)).toCompletableFuture());
      }
      store.close();
      Await.until("all calls have ended", () -> calls.stream().allMatch(CompletableFuture::isDone));
      List<Throwable> others = calls.stream().filter(CompletableFuture::isCompletedExceptionally)
          .map(CompletableFuture::exceptionNow).filter(error -> !(error instanceof ClosedException)).toList();
      assertTrue(others.stream().allMatch(OutcomeUnknownException.class::isInstance), others::toString);
      assertTrue(others.stream().distinct().count() <= 1, "only one series of the key's writes may have been sent");
    });
  }

  @Test
  void theExceptionOfABlockingCallShowsItsCaller() {
    inEachForm(store -> {
      try (Transaction loser = store.begin()) {
        loser.put(OWN, KEY, KEY);
        store.put(OWN, KEY, KEY);
        var trace = new StringWriter();
        assertThrows(ConflictException.class, loser::commit).printStackTrace(new PrintWriter(trace));
        assertTrue(trace.toString().contains("ShowsItsCaller"), trace.toString());
      }
    });
  }

  @Test
  void aStreamNeedsAboutAsManyRequestsAsACursor() {
    var metrics = new MetricRegistry();
    ColumnFamily many = ColumnFamily.of(17, "many");
    try (KvStore store = NoKV.fromConfig(FORMS.get(1).file, metrics)) {
      store.load(many, IntStream.range(0, 10_000).mapToObj(i -> Map.entry(bytes("k" + i), KEY)).toList());
      LongSupplier requests = () -> ((Map<?, ?>) Objects.requireNonNull(metrics.getGauges()
          .get("transport.store_latency")).getValue()).values().stream().mapToLong(n -> ((Number) n).longValue()).sum();
      try (Snapshot snapshot = store.snapshot()) {
        long before = requests.getAsLong();
        try (Cursor cursor = snapshot.scan(many, KeyRange.ALL, Direction.FORWARD)) {
          while (cursor.next()) assertArrayEquals(KEY, cursor.value());
        }
        long ofCursor = requests.getAsLong() - before;
        assertEquals(10_000, snapshot.stream(many, KeyRange.ALL).count());
        long ofStream = requests.getAsLong() - before - ofCursor;
        assertTrue(ofStream <= 2 * ofCursor, ofStream + " requests, and " + ofCursor + " for a cursor");
      }
    }
  }
}
