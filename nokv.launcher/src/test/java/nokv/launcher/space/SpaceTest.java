package nokv.launcher.space;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.history.FullDiskProperty;
import nokv.launcher.space.Deployment.Form;
import nokv.launcher.space.History.Step;
import nokv.launcher.space.Requests.Type;
import nokv.launcher.space.Requests.Wrapping;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.LongRun;
import nokv.testkit.Seeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Goal: once background work rests, a store holds about the records and bytes of a fresh store with the same data, and
 * every request was answered in time. Method: a random {@link History}, then a {@link SpaceCheck}. Removals also free
 * full disks, see {@link SmallDisks}.
 */
@Tag("extended")
final class SpaceTest {
  @TempDir
  Path directory;

  @ParameterizedTest
  @Seeds({1, 2, 3})
  void aNodeKeepsNoGarbage(long seed) throws IOException {
    check(Form.NODE, seed, "", History::takeAllSteps);
  }

  @Test
  void aDeletedListReturnsItsSpaceWithoutFurtherWrites() throws IOException {
    check(Form.NODE, 1, "", history -> history.endHugeValue(Ending.DEL, Type.LIST));
  }

  @Test
  void aListThatTransactionsCapKeepsItsSize() throws IOException {
    check(Form.NODE, 1, "", history -> history.capLog(Type.LIST, Wrapping.MULTI));
  }

  @Test
  void largeStringsReturnTheirSpaceWhenTheyAreOverwrittenOrExpire() throws IOException {
    check(Form.NODE, 1, "", History::endLargeStrings);
  }

  @Test
  void evictedKeysLeaveNoElements() throws IOException {
    check(Form.NODE, 1, "", history -> history.take(Step.EVICTION));
  }

  @ParameterizedTest
  @EnumSource
  void everyEndOfAValueReturnsItsSpace(Ending ending) throws IOException {
    check(Form.NODE, LongRun.choose((long) ending.ordinal(), LongRun.seed() + ending.ordinal()), "",
        history -> history.endHugeValue(ending));
  }

  @Test
  void aFormerReplicaAndItsStandbyKeepNoGarbage() throws IOException {
    checkWithFollowers(Form.NODE, 4, 1);
  }

  @Test
  @Timeout(900)
  void aClusterKeepsNoGarbage() throws IOException {
    check(Form.PRIMARY, 5, "", History::takeAllSteps);
  }

  @ParameterizedTest
  @EnumSource
  void halfOfTheDataCanBeRemovedFromAFullNode(FullDiskProperty.Load load) throws IOException {
    fillDisks(Form.NODE, load, load.ordinal());
  }

  @ParameterizedTest
  @CsvSource("PRIMARY, LARGE_VALUES, 1")
  @Timeout(900)
  void halfOfTheDataCanBeRemovedFromAFullCluster(Form form, FullDiskProperty.Load load, long seed) throws IOException {
    fillDisks(form, load, seed);
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource
  void halfOfTheDataCanBeRemovedFromFullDisksForManySeeds(Form form) {
    FullDiskProperty.Load[] loads = FullDiskProperty.Load.values();
    LongRun.forSeeds(10, seed -> fillDisks(form, loads[Math.floorMod(seed, loads.length)], seed));
  }

  private void fillDisks(Form form, FullDiskProperty.Load load, long seed) throws IOException {
    try (var deployment = new Deployment(form, Files.createTempDirectory(directory, "seed"), seed)) {
      new SmallDisks(deployment, seed).check(load);
    }
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource
  void noFormKeepsGarbageForManySeeds(Form form) {
    LongRun.forSeeds(10, seed -> checkWithFollowers(form, seed, 2));
  }

  /** Redis sends its commands, whereas NoKV sends their effects. */
  @Tag("long")
  @ParameterizedTest
  @EnumSource(names = {"NODE", "PRIMARY"})
  void aReplicaOfRedisKeepsNoGarbageForManySeeds(Form form) {
    String program = System.getenv("NOKV_REDIS_SERVER");
    assumeTrue(program != null, "needs redis-server 8.8 in NOKV_REDIS_SERVER");
    LongRun.forSeeds(10, seed -> {
      int port = FreePorts.free();
      Path files = Files.createTempDirectory(directory, "redis");
      Path log = files.resolve("log");
      Process redis = new ProcessBuilder(program, "--port", "" + port, "--bind", "127.0.0.1", "--save", "", "--dir",
          files.toString(), "--repl-diskless-sync-delay", "0").redirectOutput(log.toFile()).start();
      try {
        Await.result("Redis is ready", () -> Files.readString(log), text -> text.contains("Ready to accept"));
        check(form, seed, "", history -> history.follow(port, Type.WITHOUT_MODULES));
      } finally {
        redis.destroyForcibly().waitFor();
      }
    });
  }

  private void checkWithFollowers(Form form, long seed, int rounds) throws IOException {
    String series = "backup_series { directory = \"" + directory.resolve("series-" + seed) + "\", interval = 30s }";
    check(form, seed, series, history -> {
      history.addStandby();
      history.take(Step.COMMANDS);
      history.followAnotherNode(); // early, because it deletes all keys with their garbage
      for (int round = 1; round <= rounds; round++) {
        history.takeAllSteps();
        if (round < rounds) history.check();
      }
    });
  }

  private void check(Form form, long seed, String settings, ThrowingConsumer<History> steps) throws IOException {
    try (var deployment = new Deployment(form, Files.createTempDirectory(directory, "seed"), seed)) {
      var history = new History(deployment, seed);
      try {
        deployment.start(settings);
        steps.accept(history);
        history.check();
      } catch (Throwable e) {
        throw new AssertionError(form + ", seed " + seed + ": " + e.getMessage() + "\nhistory: " + history, e);
      }
    }
  }
}
