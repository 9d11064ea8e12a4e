package nokv.simulation;

import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import nokv.api.KvStore;
import nokv.history.FullDiskProperty;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedDisk;
import nokv.simulation.world.SimulatedProcess;
import nokv.simulation.world.World;
import org.jspecify.annotations.Nullable;

/**
 * Checks {@link FullDiskProperty} on small disks of equal size. Unless another program takes their space, no file
 * operation may find a disk full.
 */
final class FullDisks implements FullDiskProperty.Rig {
  /** A process with its store. */
  record Caller(SimulatedProcess process, KvStore store) {}

  private record Outcome<T>(@Nullable T result, @Nullable RuntimeException failure) {}

  private final World world;
  private final List<SimulatedDisk> disks;
  private final Supplier<Caller> caller;
  private final Supplier<Runnable> outage;
  private final long freeBytes;
  private final boolean hasOtherProgram;
  private final boolean restarts;
  private boolean isTaken;
  private Runnable comeBack = () -> {};
  /** Called once the disks are full, if no store will restart. */
  Runnable onCalm = () -> {};

  /** @param outage stops one store, and returns what starts it again */
  FullDisks(World world, List<SimulatedDisk> disks, Supplier<Caller> caller, Supplier<Runnable> outage) {
    this.world = world;
    this.disks = disks;
    this.caller = caller;
    this.outage = outage;
    freeBytes = world.between(4300 << 10, 5000 << 10);
    hasOtherProgram = world.oneIn(4);
    restarts = !world.oneIn(3);
  }

  void check() {
    var load = FullDiskProperty.Load.values()[world.random.nextInt(FullDiskProperty.Load.values().length)];
    world.note("history", load + " fills " + freeBytes + " bytes" + (hasOtherProgram ? " beside another program" : ""));
    long capacity = freeBytes + disks.stream().mapToLong(SimulatedDisk::usedBytes).max().orElseThrow();
    disks.forEach(disk -> disk.limit(capacity - disk.usedBytes()));
    // The ballast has had time to grow.
    call(store -> store.put(FullDiskProperty.FAMILY, new byte[1], new byte[1]));
    pass(Duration.ofSeconds(5));
    if (!hasOtherProgram) {
      disks.forEach(disk -> disk.onNoSpace = refusal -> world.fail(load + " fills a disk to its end", refusal));
    }
    try {
      new FullDiskProperty(this, load, world.random.nextLong()).check();
    } catch (AssertionError e) {
      world.fail(e.getMessage() + (hasOtherProgram ? ", beside another program" : ""));
    }
  }

  @Override
  public <T> T call(Function<KvStore, T> work) {
    Caller now = caller.get();
    var done = new CompletableFuture<Outcome<T>>();
    now.process.start(Fiber.Kind.PLATFORM, () -> {
      try {
        done.complete(new Outcome<>(work.apply(now.store), null));
      } catch (RuntimeException e) {
        done.complete(new Outcome<>(null, e));
      }
    });
    Outcome<T> outcome = Fiber.await(done);
    if (outcome.failure != null) throw outcome.failure;
    return outcome.result;
  }

  @Override
  public void pass(Duration time) {
    Fiber.sleep(time.toNanos() + MILLI);
  }

  @Override
  public void onFilled(long bytes) {
    // Half of the data must clearly exceed the floor of new data, or removing it cannot end the full disk.
    if (!hasOtherProgram || isTaken || bytes < freeBytes / 2) return;
    isTaken = true;
    world.note("history", "another program fills the disks");
    // It takes the same amount of each disk, so that they stay equal: all that the fullest one has left.
    long capacity = disks.stream().mapToLong(SimulatedDisk::usedBytes).max().orElseThrow();
    disks.forEach(disk -> disk.limit(capacity - disk.usedBytes()));
  }

  @Override
  public void onFull() {
    world.note("history", "the disks are full");
    if (!restarts) onCalm.run();
  }

  @Override
  public void onRemoving(boolean isFirst) {
    if (!isFirst) {
      endOutage();
    } else if (restarts) {
      comeBack = outage.get();
      world.after(world.between(SECOND, 40 * SECOND), this::endOutage);
    }
  }

  private void endOutage() {
    Runnable once = comeBack;
    comeBack = () -> {};
    once.run();
  }
}
