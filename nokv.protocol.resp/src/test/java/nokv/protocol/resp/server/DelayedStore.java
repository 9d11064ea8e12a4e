package nokv.protocol.resp.server;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.KvStore;
import nokv.api.Reader;
import nokv.api.Snapshot;
import nokv.api.Transaction;
import nokv.api.TransactionOptions;
import nokv.api.WriteBatch;
import nokv.spi.ForwardingKvStore;
import nokv.spi.txn.BatchReader;
import nokv.spi.txn.RegionLookup;
import nokv.spi.txn.Stages;

/**
 * Behaves like a cluster's client: every answer comes later and on another thread, and blocking methods wait for it. The
 * first byte of a key is its region. The region {@code s} answers no read until {@link #leader} completes, except for
 * its cached keys, which begin with {@code S}.
 */
final class DelayedStore extends ForwardingKvStore implements BatchReader, RegionLookup {
  final CompletableFuture<Void> leader = new CompletableFuture<>();
  final AtomicInteger stalledReads = new AtomicInteger();
  /** The transactions that were begun without blocking, and have not ended. */
  final Set<Transaction> unfinished = ConcurrentHashMap.newKeySet();
  private final Random random = new Random(1);

  DelayedStore(KvStore store) {
    super(store);
  }

  private <T> CompletableFuture<T> later(Supplier<T> answer) {
    return Stages.on(CompletableFuture.delayedExecutor(random.nextInt(500), TimeUnit.MICROSECONDS,
        Thread::startVirtualThread), answer).toCompletableFuture();
  }

  /** Reads each key once. */
  private final class Reads {
    private final Reader source;
    private final Map<ByteBuffer, CompletableFuture<Entry>> answers = new ConcurrentHashMap<>();

    Reads(Reader source) {
      this.source = source;
    }

    /** Announced keys arrive together. */
    void announce(ColumnFamily family, List<byte[]> keys) {
      boolean stalls = family.equals(ColumnFamily.REDIS) && keys.stream().anyMatch(key -> key[0] == 's');
      if (stalls) stalledReads.incrementAndGet();
      CompletableFuture<?> arrived = stalls ? leader : later(() -> true);
      for (byte[] key : keys) {
        Entry entry = source.getEntry(family, key);
        answers.putIfAbsent(ByteBuffer.wrap(key), arrived.thenApply(done -> entry));
      }
    }

    CompletableFuture<Entry> get(ColumnFamily family, byte[] key) {
      if (!answers.containsKey(ByteBuffer.wrap(key))) announce(family, List.of(key));
      return answers.get(ByteBuffer.wrap(key));
    }

    /** Returns a reader of the given type that waits for the answers before it asks its source. */
    <R extends Reader> R as(Class<R> type) {
      return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, given) -> {
        switch (method.getName()) {
          case "prefetch" -> announce((ColumnFamily) given[0], keys(given[1]));
          case "get", "getEntry", "multiGet" -> {
            for (byte[] key : keys(given[1])) Stages.await(get((ColumnFamily) given[0], key));
          }
          case "getEntryAsync" -> {
            return get((ColumnFamily) given[0], (byte[]) given[1]);
          }
          case "scan" -> Stages.await(later(() -> true));
          case "commitAsync" -> {
            unfinished.remove(source);
            return later(((Transaction) source)::commit);
          }
          case "commit", "rollback", "close" -> unfinished.remove(source);
          default -> {}
        }
        try {
          return method.invoke(source, given);
        } catch (InvocationTargetException e) {
          throw e.getCause();
        }
      }));
    }

    private static List<byte[]> keys(Object given) {
      return given instanceof List<?> list ? list.stream().map(byte[].class::cast).toList() : List.of((byte[]) given);
    }
  }

  @Override
  public long regionOf(byte[] key) {
    return key[0] == 'S' ? 's' : key[0];
  }

  @Override
  public List<CompletionStage<byte[]>> getEach(ColumnFamily family, List<byte[]> keys) {
    return keys.stream().<CompletionStage<byte[]>>map(key -> later(() -> inner.get(family, key))).toList();
  }

  @Override
  public List<byte[]> multiGet(ColumnFamily family, List<byte[]> keys) {
    try (Snapshot state = snapshot()) {
      return state.multiGet(family, keys);
    }
  }

  @Override
  public CompletionStage<Long> writeAsync(WriteBatch batch) {
    return later(() -> inner.write(batch));
  }

  @Override
  public Transaction begin(TransactionOptions options) {
    return new Reads(Stages.await(later(() -> inner.begin(options)))).as(Transaction.class);
  }

  @Override
  public CompletionStage<Transaction> beginAsync(TransactionOptions options) {
    return later(() -> {
      Transaction begun = inner.begin(options);
      unfinished.add(begun);
      return new Reads(begun).as(Transaction.class);
    });
  }

  @Override
  public Snapshot snapshot() {
    return Stages.await(snapshotAsync());
  }

  @Override
  public CompletionStage<Snapshot> snapshotAsync() {
    return later(() -> new Reads(inner.snapshot()).as(Snapshot.class));
  }
}
