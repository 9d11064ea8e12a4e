package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import nokv.conformance.ClockOracle;
import nokv.conformance.OracleContract;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.Oracle;
import nokv.spi.OracleProvider;
import nokv.spi.Replicator;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Goal: a wrong plugin fails, and the message names the broken promise. Method: run a contract on one. */
final class BrokenPluginTest {
  /** Takes timestamps from the clock alone: they repeat when the clock is set back during a restart. */
  public static final class ClockOracleProvider implements OracleProvider {
    @Override
    public String name() {
      return "clock";
    }

    @Override
    public Oracle open(Environment environment, Options options, NodeConfig config, Replicator replicator) {
      return new ClockOracle(environment.clock(), 0);
    }
  }

  static final class ClockOracleTest extends OracleContract {
    @Override
    protected OracleProvider provider() {
      return new ClockOracleProvider();
    }

    @Test
    void anotherTestOfTheAuthor() {
      fail("unchanged");
    }
  }

  /** Returns the messages of the failed tests by name. */
  private static Map<String, String> failures(Class<?> test) {
    var failures = new TreeMap<String, String>();
    LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request().selectors(selectClass(test)).build(),
        new TestExecutionListener() {
          @Override
          public void executionFinished(TestIdentifier identifier, TestExecutionResult result) {
            result.getThrowable()
                .ifPresent(failure -> failures.put(identifier.getDisplayName(), failure.getMessage()));
          }
        });
    return failures;
  }

  static final class SkippingTest extends OracleContract {
    @Override
    protected OracleProvider provider() {
      return new ClockOracleProvider();
    }

    @Test
    void theClockIsExact() {
      Assumptions.abort("no clock is attached");
    }
  }

  @Test
  void aSkippedTestPrintsItsReason() {
    PrintStream before = System.err;
    var printed = new ByteArrayOutputStream();
    System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      failures(SkippingTest.class);
    } finally {
      System.setErr(before);
    }
    String text = printed.toString(StandardCharsets.UTF_8);
    assertTrue(text.contains("SkippingTest skips: the clock is exact. Reason: no clock is attached"), text);
  }

  @Test
  void theMessageNamesThePluginAndThePromiseItBreaks() {
    Map<String, String> failures = failures(ClockOracleTest.class);
    failures.replaceAll((test, message) -> message.replaceAll("\\d{10,}", "N"));
    String contract = "plugin \"clock\" does not keep the contract of Oracle: ";
    assertEquals(Map.of(
        "anotherTestOfTheAuthor()", "unchanged",
        "aRealStoreRunsOnIt()",
        "Assumption failed: add nokv:nokv-embedded with the scope test, to run a real store on the plugin",
        "storeTimeKeepsASteadyRateWhileTheClockIsSet()", contract
            + "store time keeps a steady rate while the clock is set. Instead: the time jumped when the clock was set "
            + "by 1 hours; take it from nokv.spi.txn.OracleClock",
        "theProcessesOfAClusterGetTimestampsInOneOrder()", contract
            + "the processes of a cluster get timestamps in one order. Instead: N follows N of another process. An "
            + "oracle that serves only one process must throw a ConfigException unless config.topology().embedded()",
        "theFirstTimestampIsAboveTheNewestVersionOfTheReplicator()", contract
            + "the first timestamp is above the newest version of the replicator. Instead: N is not above N",
        "timestampsGrowThroughRestartsWhileTheClockIsSetForwardAndBack()", contract
            + "timestamps grow through restarts while the clock is set forward and back. Instead: N follows N after "
            + "the clock was set by -60 minutes; keep a ceiling in a register of the replicator"),
        failures);
  }
}
