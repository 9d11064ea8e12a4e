package nokv.spi;

import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Memory limit that all caches, buffers and memtables of a store share, and all stores that are opened with the same
 * budget:
 * <pre>{@code
 * var memory = new MemoryBudget(100L << 20);
 * KvStore users = NoKV.options().directory(Path.of("users")).memory(memory).open();
 * KvStore orders = NoKV.options().directory(Path.of("orders")).memory(memory).open();
 * }</pre>
 *
 * <p>A part claims its memory when it opens and releases it when it closes. Thread-safe.
 */
public final class MemoryBudget {
  private static final MemoryBudget OF_PROCESS = new MemoryBudget(new Ledger(
      Math.min(ProcessMemory.CURRENT.defaultBudget(false), ProcessMemory.CURRENT.maxBudget(false)), true));

  private final Ledger ledger;
  /** The least that the claims made through this object take. Guarded by the ledger. */
  private long ownBytes;
  private volatile @Nullable LongConsumer readLimiter;

  /** The part of a budget that several stores have in common. Changes hold its lock. */
  private static final class Ledger {
    final long limitBytes;
    /** True if the stores have not asked to share it, so that the claims of one must not keep another from opening. */
    final boolean implicit;
    final Map<String, Long> claims = new ConcurrentHashMap<>();
    final Set<String> heapOwners = ConcurrentHashMap.newKeySet();
    final Map<Claim, FlexibleClaim> flexible = new IdentityHashMap<>();
    final Map<Class<?>, Object> sharedParts = new ConcurrentHashMap<>();

    Ledger(long limitBytes, boolean implicit) {
      this.limitBytes = limitBytes;
      this.implicit = implicit;
    }

    long claimedBytes() {
      long sum = 0;
      for (long bytes : claims.values()) sum += bytes;
      return sum;
    }

    void add(String owner, long bytes) {
      long sum = claims.getOrDefault(owner, 0L) + bytes;
      if (sum <= 0) claims.remove(owner);
      else claims.put(owner, sum);
    }

    /** What is left if all flexible claims have their minimum. */
    long freeBytes() {
      long free = limitBytes - claimedBytes();
      for (FlexibleClaim claim : flexible.values()) free += claim.bytes - claim.minBytes;
      return free;
    }

    /** Divides what other claims leave among the flexible ones, in proportion to what they can use. */
    void divide() {
      double usable = 0;
      for (var entry : flexible.entrySet()) usable += entry.getKey().bytes - entry.getValue().minBytes;
      double part = Math.clamp(freeBytes() / Math.max(1, usable), 0, 1);
      for (var entry : flexible.entrySet()) {
        FlexibleClaim claim = entry.getValue();
        long bytes = claim.minBytes + (long) (part * (entry.getKey().bytes - claim.minBytes));
        if (bytes != claim.bytes) resize(entry.getKey().owner, claim, bytes);
      }
    }

    void resize(String owner, FlexibleClaim claim, long bytes) {
      long change = bytes - claim.bytes;
      claim.bytes = bytes;
      add(owner, change);
      claim.onResize.accept(change);
    }
  }

  /** The present size of a claim that gives way to others. */
  private static final class FlexibleClaim {
    final long minBytes;
    final LongConsumer onResize;
    long bytes;

    FlexibleClaim(long minBytes, LongConsumer onResize) {
      this.minBytes = minBytes;
      this.onResize = onResize;
    }
  }

  /**
   * Creates a budget without claims.
   *
   * @param limitBytes limit for the sum of all claims
   */
  public MemoryBudget(long limitBytes) {
    this(new Ledger(limitBytes, false));
  }

  private MemoryBudget(Ledger ledger) {
    this.ledger = ledger;
  }

  /**
   * Returns a budget for one more store, which has its limit and its claims in common with this one, but not the read
   * limiter.
   *
   * @return the budget for the store's environment
   */
  public MemoryBudget forStore() {
    return new MemoryBudget(ledger);
  }

  /**
   * Returns the default budget, which all stores of this process share unless they set the size of their memory. Its
   * limit is the default of {@link #bytes(Options)}. It refuses a claim only if the claims of that store alone exceed
   * the limit. Preview.
   *
   * @param engine the engine's options
   * @return the budget; empty if the options set {@code memory_budget}, {@code memtable_size} or
   *     {@code block_cache_size}
   */
  public static Optional<MemoryBudget> ofProcess(Options engine) {
    return engine.hasIfDeclared("memory_budget") || isSized(engine) ? Optional.empty() : Optional.of(OF_PROCESS);
  }

  private static boolean isSized(Options engine) {
    return engine.hasIfDeclared("memtable_size") || engine.hasIfDeclared("block_cache_size");
  }

  /**
   * Returns the memory budget of a node: the engine option {@code memory_budget}, or by default a quarter of the JVM's
   * maximum heap size, but at least 512 MiB or, if that is less, the heap size. A budget that does not fit into the
   * memory of the process is lowered; if the option is set, with a warning.
   *
   * @param engine the engine's options
   * @return bytes
   */
  public static long bytes(Options engine) {
    return bytes(engine, ProcessMemory.CURRENT);
  }

  /**
   * Like {@link #bytes(Options)}, for a server, which shares its heap with no application: the default is the heap less
   * a reserve, if that is more. Preview.
   *
   * @param engine the engine's options
   * @param reserveBytes the part of the heap that is left to requests alone
   * @return bytes
   */
  public static long serverBytes(Options engine, long reserveBytes) {
    return serverBytes(engine, reserveBytes, ProcessMemory.CURRENT);
  }

  static long serverBytes(Options engine, long reserveBytes, ProcessMemory process) {
    long bytes = bytes(engine, process);
    // A heap that leaves no room for the memtables must not fill up.
    return engine.hasIfDeclared("memory_budget") || !process.holdsFullHeap()
        ? bytes
        : Math.max(bytes, process.heapBytes() - reserveBytes);
  }

  /**
   * Returns the memory that the machine or container leaves beside the heap and the JVM itself, for memtables and
   * native libraries. Preview.
   *
   * @return bytes; very many if no limit is known
   */
  public static long nativeBytes() {
    return ProcessMemory.CURRENT.outsideBytes();
  }

  static long bytes(Options engine, ProcessMemory process) {
    boolean sized = isSized(engine);
    long fitting = process.maxBudget(sized);
    if (!engine.hasIfDeclared("memory_budget")) return Math.min(process.defaultBudget(sized), fitting);
    long wanted = engine.size("memory_budget");
    if (wanted <= fitting) return wanted;
    LoggerFactory.getLogger("nokv.memory").warn("engine.memory_budget of {} MiB is lowered to {} MiB, because the "
        + "process has a heap of {} MiB{}; lower the option, or give it more memory (-Xmx, the container's limit)",
        wanted >> 20, fitting >> 20, process.heapBytes() >> 20,
        process.limitBytes() == Long.MAX_VALUE ? "" : " and " + (process.limitBytes() >> 20) + " MiB in all");
    return fitting;
  }

  /**
   * Returns the limit for the sum of all claims.
   *
   * @return bytes
   */
  public long limitBytes() {
    return ledger.limitBytes;
  }

  /**
   * Claims memory for a part.
   *
   * @param owner name of the part, for messages and statistics; several claims of one owner are added up
   * @param bytes the size of the claim
   * @return the claim; close it to release the memory
   * @throws ConfigException if the claims exceed the limit; the message lists all claims
   */
  public Claim claim(String owner, long bytes) {
    synchronized (ledger) {
      reserve(owner, bytes);
      ledger.add(owner, bytes);
      ledger.divide();
    }
    return new Claim(this, owner, bytes);
  }

  private void reserve(String owner, long bytes) {
    if (bytes > (ledger.implicit ? ledger.limitBytes - ownBytes : ledger.freeBytes())) {
      throw new ConfigException("memory budget of " + ledger.limitBytes + " bytes cannot hold " + owner + " (" + bytes
          + " bytes) in addition to " + claims()
          + "; raise engine.memory_budget, or the limit of the MemoryBudget that "
          + "several stores share, or lower one of them");
    }
    ownBytes += bytes;
  }

  /**
   * Claims memory for a part that gives way to other claims: it shrinks when they need the memory, and grows again when
   * they release it.
   *
   * @param owner name of the part
   * @param heap true if the memory is on the JVM heap and stays in use once it is filled, such as a cache
   * @param minBytes the size that the part always keeps
   * @param maxBytes its size if there is enough memory
   * @param onResize receives each change of the size in bytes, first the initial size, and its negative on close. Must
   *     return quickly and must not claim memory
   * @return the claim; close it to release the memory
   * @throws ConfigException if the claims exceed the limit even with the minimum; the message lists all claims
   */
  public Claim claimFlexible(String owner, boolean heap, long minBytes, long maxBytes, LongConsumer onResize) {
    var claim = new Claim(this, owner, maxBytes);
    synchronized (ledger) {
      reserve(owner, minBytes);
      if (heap) ledger.heapOwners.add(owner);
      var size = new FlexibleClaim(minBytes, onResize);
      ledger.flexible.put(claim, size);
      ledger.resize(owner, size, minBytes);
      ledger.divide();
    }
    return claim;
  }

  /**
   * Counts memory that a part uses, without a claim that could be refused. Flexible claims give way; if they cannot,
   * the limit is exceeded. For memory that is small, or in use only for a moment.
   *
   * @param owner name of the part, for statistics
   * @param bytes the change of what it uses; negative = released
   */
  public void use(String owner, long bytes) {
    synchronized (ledger) {
      ledger.add(owner, bytes);
      ledger.divide();
    }
  }

  /**
   * Returns an object that all stores with this budget use together, such as a cache. The first call creates it.
   *
   * @param type the object's class
   * @param factory creates the object
   * @param <T> the object's class
   * @return the object
   */
  public <T> T shared(Class<T> type, Supplier<T> factory) {
    return type.cast(ledger.sharedParts.computeIfAbsent(type, absent -> factory.get()));
  }

  /**
   * Returns the heap memory claimed by {@link #claimFlexible}. The rest of the heap is available to requests.
   *
   * @return bytes
   */
  public long claimedHeapBytes() {
    return ledger.heapOwners.stream().mapToLong(owner -> ledger.claims.getOrDefault(owner, 0L)).sum();
  }

  /**
   * Sets the limiter that {@link #beforeRead} calls. On a thread that reads for a client, the limiter may throw a
   * {@link nokv.api.NoKVException}, which fails the read. On other threads it must return normally.
   *
   * @param limit receives the size of each stored value in bytes before it is read
   */
  public void setReadLimiter(LongConsumer limit) {
    readLimiter = limit;
  }

  /**
   * Calls the read limiter. Storage code calls this method before it reads a stored value into memory.
   *
   * @param bytes size of the value
   * @throws nokv.api.NoKVException if there is not enough memory for the value now
   */
  public void beforeRead(long bytes) {
    LongConsumer limiter = readLimiter;
    if (limiter != null) limiter.accept(bytes);
  }

  /**
   * Returns the sum of all claims.
   *
   * @return bytes
   */
  public long claimedBytes() {
    return ledger.claimedBytes();
  }

  /**
   * Returns all claims, for statistics.
   *
   * @return bytes by owner; a copy
   */
  public Map<String, Long> claims() {
    return new TreeMap<>(ledger.claims);
  }

  /**
   * A part's share of the budget. Closing it releases the memory.
   *
   * @param budget the budget
   * @param owner name of the part
   * @param bytes the size of the claim
   */
  public record Claim(MemoryBudget budget, String owner, long bytes) implements AutoCloseable {
    @Override
    public void close() {
      Ledger ledger = budget.ledger;
      synchronized (ledger) {
        FlexibleClaim flexible = ledger.flexible.remove(this);
        budget.ownBytes -= flexible == null ? bytes : flexible.minBytes;
        if (flexible == null) ledger.add(owner, -bytes);
        else ledger.resize(owner, flexible, 0);
        ledger.divide();
      }
    }
  }
}
