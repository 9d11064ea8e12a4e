package nokv.kafka;

import static org.apache.kafka.streams.DslStoreFormat.PLAIN;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Map;
import java.util.Properties;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.processor.api.InternalFixedKeyRecordFactory;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.internals.metrics.StreamsMetricsImpl;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.state.Stores;

/**
 * One run of {@link StoreBench}, which prints {@code row=figure}. The topologies are those of the DSL, without broker,
 * changelog and cache, so that each record reaches the store. A processor turns each input into 10,000 records, because
 * the driver commits after each input.
 */
final class StoreLoad {
  private static final int RECORDS_PER_COMMIT = 10_000;
  private static final int RESTORE_BATCH = 1000;
  private static final int MEMORY_STORES = 32;
  private static final String BUDGET = "256MiB";
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final double MIB = 1 << 20;

  private final boolean nokv;
  private final Path directory;
  private final SplittableRandom random = new SplittableRandom(1);
  private boolean warm;

  private StoreLoad(boolean nokv, Path directory) {
    this.nokv = nokv;
    this.directory = directory;
  }

  /** Takes the engine, the part, and a directory. */
  public static void main(String[] args) throws IOException {
    Applications.silenceLog();
    var load = new StoreLoad(args[0].equals("nokv"), Path.of(args[2], "state"));
    if (args[1].equals("memory")) {
      load.memory();
      return;
    }
    load.speed(4);
    load.warm = true;
    load.speed(1);
  }

  private void speed(int divisor) throws IOException {
    topology("aggregate of 100 B, 200,000 keys", 400_000 / divisor, 200_000, 100,
        events -> events.groupByKey().reduce((old, value) -> value, plain()));
    topology("count in windows", 200_000 / divisor, 50_000, 0,
        events -> events.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(MINUTE, MINUTE)).count(plain()));
    topology("count in sessions", 80_000 / divisor, 20_000, 0, events -> events.groupByKey()
        .windowedBy(SessionWindows.ofInactivityGapAndGrace(Duration.ofSeconds(10), MINUTE)).count(plain()));
    topology("join of two streams", 120_000 / divisor, 50_000, 100,
        events -> events.filter((key, value) -> value.charAt(0) < '5')
            .join(events.filter((key, value) -> value.charAt(0) >= '5'), (a, b) -> a,
                JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(30), MINUTE),
                StreamJoined.<String, String, String>with(null, null, null).withLoggingDisabled()));
    restore(600_000 / divisor);
  }

  private static <V, S extends StateStore> Materialized<String, V, S> plain() {
    return Materialized.<String, V, S>with(null, null).withCachingDisabled().withLoggingDisabled();
  }

  private void topology(String row, int records, int keys, int valueBytes, Consumer<KStream<String, String>> operator)
      throws IOException {
    try (TopologyTestDriver driver = driver(keys, valueBytes, operator)) {
      measure(row, records, () -> pipe(driver, records));
    }
  }

  private TopologyTestDriver driver(int keys, int valueBytes, Consumer<KStream<String, String>> operator) {
    var builder = new StreamsBuilder();
    operator.accept(builder.<String, String>stream("input").processValues(() -> new Generator(keys, valueBytes)));
    return new TopologyTestDriver(builder.build(), properties());
  }

  private static void pipe(TopologyTestDriver driver, int records) {
    var input = driver.createInputTopic("input", new StringSerializer(), new StringSerializer());
    for (int done = 0; done < records; done += RECORDS_PER_COMMIT) input.pipeInput("", "", done);
  }

  private Properties properties() {
    Properties properties = Applications.properties(directory);
    properties.put("dsl.store.suppliers.class",
        nokv ? NoKVStores.class : BuiltInDslStoreSuppliers.RocksDBDslStoreSuppliers.class);
    properties.put("nokv.engine.memory_budget", BUDGET);
    return properties;
  }

  /** Restores a key-value store by batches of the size that Kafka uses, and closes it, which flushes it. */
  private void restore(int records) throws IOException {
    var metrics = new StreamsMetricsImpl(new Metrics(), "bench", Time.SYSTEM);
    var task = new TestTask(StoreHost.ofProcess(), Guarantee.AT_LEAST_ONCE, directory.toFile(), metrics);
    task.configs
        .putAll(Map.of("nokv.engine.memory_budget", BUDGET, StreamsConfig.METRICS_RECORDING_LEVEL_CONFIG, "INFO"));
    StateStore store = task.open((nokv ? NoKVStores.keyValue("s", PLAIN) : Stores.persistentKeyValueStore("s")).get());
    measure("restore", records, () -> {
      for (int offset = 0; offset < records;) {
        var batch = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        while (batch.size() < RESTORE_BATCH) {
          var value = new byte[100];
          random.nextBytes(value);
          batch.add(TestTask.record(offset++, Utils.utf8("user-" + random.nextInt(records)), value));
        }
        task.restore(batch);
      }
      store.close();
    });
    Utils.delete(directory.toFile());
  }

  private void measure(String row, int records, Runnable work) throws IOException {
    long cpu = cpuNanos();
    long start = System.nanoTime();
    work.run();
    if (!warm) return;
    System.out.println(row + ": records / s=" + records * 1e9 / (System.nanoTime() - start));
    System.out.println(row + ": records / processor second=" + records * 1e9 / (cpuNanos() - cpu));
  }

  /** Of all threads but the JVM's compilers, which an application that runs for days does not need. */
  private static long cpuNanos() throws IOException {
    long nanos = ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
    try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
      for (Path thread : threads) {
        try {
          if (Files.readString(thread.resolve("comm")).contains("Compiler"))
            nanos -= Long.parseLong(Files.readString(thread.resolve("schedstat")).split(" ")[0]);
        } catch (IOException e) {
          if (Files.exists(thread)) throw e;
        }
      }
    }
    return nanos;
  }

  /** The heap has a fixed size, so memory is what is live in it plus what the process has gained beside it. */
  private void memory() throws IOException {
    try (TopologyTestDriver driver = driver(1_000_000, 1000, events -> {
      for (int i = 0; i < MEMORY_STORES; i++) {
        int store = i;
        events.filter((key, value) -> Math.floorMod(key.hashCode(), MEMORY_STORES) == store).groupByKey()
            .reduce((old, value) -> value, plain());
      }
    })) {
      long before = memoryBytes();
      long peak = 0;
      for (int step = 0; step < 8; step++) {
        pipe(driver, 100_000);
        peak = Math.max(peak, memoryBytes() - before);
      }
      System.out.println(MEMORY_STORES + " stores, 800 MB written, budget " + BUDGET + ": MiB of memory=" + peak / MIB);
    }
  }

  private static long memoryBytes() throws IOException {
    System.gc();
    String resident = Files.readAllLines(Path.of("/proc/self/status")).stream()
        .filter(line -> line.startsWith("RssAnon:")).findFirst().orElseThrow();
    return Long.parseLong(resident.replaceAll("\\D", "")) * 1024
        + ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  /** Forwards records with random keys, one for each millisecond of stream time. */
  private final class Generator extends ContextualFixedKeyProcessor<String, String, String> {
    private final int keys;
    private final String padding;

    Generator(int keys, int valueBytes) {
      this.keys = keys;
      padding = "x".repeat(valueBytes);
    }

    /** Keys are changed behind the back of the DSL, which would otherwise send the records through a topic. */
    @Override
    public void process(FixedKeyRecord<String, String> input) {
      for (int i = 0; i < RECORDS_PER_COMMIT; i++) {
        context().forward(InternalFixedKeyRecordFactory.create(
            new Record<>("user-" + random.nextInt(keys), random.nextInt(10) + padding, input.timestamp() + i)));
      }
    }
  }
}
