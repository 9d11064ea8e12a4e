package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import nokv.launcher.cli.Members;
import nokv.spi.PluginRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("extended")
final class CliTest {
  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  private int run(String... arguments) {
    return Cli.run(PluginRegistry.installed(), new PrintWriter(out), new PrintWriter(err), arguments);
  }

  @Test
  void aPluginsCommandIsOfferedByNameWithItsOptions() {
    assertEquals(0, run("probe", "--workdir", "d", "-Dplugins.engine=probe", "--from", "7", "--deep", "--json"),
        err::toString);
    assertEquals("""
        {
          "ok": true,
          "directory": "d",
          "from": 7,
          "deep": true,
          "read_only": true,
          "source": {
            "directory": "%s"
          }
        }
        """.formatted(Path.of("d").toAbsolutePath()), out.toString());
  }

  @Test
  void withoutJsonTheResultIsATable() {
    assertEquals(0, run("mend", "-Dplugins.engine=probe"), err::toString);
    assertEquals("read_only  false\n", out.toString());
  }

  @Test
  void aCommandOfTwoWordsIsOneOfAGroup() {
    assertEquals(0, run("probe-group", "look", "-Dplugins.engine=probe"), err::toString);
    assertEquals("seen  true\n", out.toString());
    out.getBuffer().setLength(0);
    assertUsageError("nokv: missing command; expected one of look\n", "probe-group");
    assertUsageError("nokv: \"lok\" is not a command; did you mean \"look\"?\n", "probe-group", "lok");
  }

  @Test
  void aResultThatIsNotOkHasExitCodeOne() {
    assertEquals(1, run("probe", "-Dplugins.engine=probe", "--outcome", "bad"));
    assertTrue(out.toString().startsWith("ok         false\n"), out.toString());
    assertEquals("nokv: used the store in " + Path.of("nokv-data").toAbsolutePath() + "\n", err.toString());
  }

  @Test
  void aFailureIsOneLineWithExitCodeOne() {
    assertEquals(1, run("probe", "-Dplugins.engine=probe", "--outcome", "corrupt"));
    assertEquals("nokv: sst/000007.sst is damaged at offset 12\n", err.toString());
  }

  @Test
  void aDefectIsOneLineWithItsPosition() {
    assertEquals(1, run("probe", "-Dplugins.engine=probe", "--outcome", "defect"));
    assertTrue(err.toString()
        .matches("nokv: defect: IllegalStateException: this cannot be at nokv\\S+ProbeEngineProvider.*; set "
            + "NOKV_TRACE=1 for a stack trace\n"),
        err.toString());
  }

  @Test
  void anInvalidArgumentIsOneLineWithExitCodeTwo() {
    assertUsageError("nokv: probe.from is \"x\", expected a whole number\n", "probe", "-Dplugins.engine=probe",
        "--from",
        "x");
    assertUsageError(
        "nokv: probe.outcome is \"god\", expected one of good, bad, corrupt, defect; did you mean \"good\"?\n",
        "probe", "-Dplugins.engine=probe", "--outcome", "god");
    assertUsageError("nokv: \"--form\" is not an option of nokv-launcher probe; did you mean \"--from\"?\n", "probe",
        "--form", "1");
    assertUsageError("nokv: \"prob\" is not a command; did you mean \"probe\"?\n", "prob");
    assertUsageError("nokv: \"extra\" is an unexpected argument of nokv-launcher probe\n", "probe", "extra");
    assertUsageError("nokv: missing KEY; see \"nokv-launcher get --help\"\n", "get");
    assertTrue(InProcessLauncher.fail(2, "stats", "-Djail.root=/srv")
        .contains("-Djail.root is not a key, nor the block of an installed plugin"));
    assertUsageError("nokv: -Dengin.sync is not a key; did you mean \"engine\"?\n", "probe", "-Dengin.sync=none");
  }

  @Test
  void clusterCommandsNameMissingOptions() {
    String example = "../raft_config.example.json";
    assertUsageError("nokv: " + example
        + ": lists stores; select one with --store-id, one of [1, 2, 3], or start all of them with nokv-launcher "
        + "cluster --config "
        + example + "\n", "serve", "--config", example);
    assertUsageError("nokv: --store-id does not apply to cluster, which starts all stores; remove it\n", "cluster",
        "--config", example, "--store-id", "1");
    String taken = "nokv: resp.listen_addr of %s is 127.0.0.1:%d, but cluster gives that port to the admin endpoint of "
        + "%s, by metrics.listen_addr; expected another port\n";
    assertUsageError(taken.formatted("gateway", 9101, "tso"), "cluster", "--config", example,
        "-Dresp.listen_addr=127.0.0.1:9101");
    assertUsageError(taken.formatted("gateway", 9104, "store-3"), "cluster", "--config", example,
        "-Dresp.listen_addr=127.0.0.1:9104");
    assertUsageError(taken.formatted("store-3", 9100, "store-1"), "cluster", "--config", example,
        "-Dresp.listen_addr=127.0.0.1:9098", "-Dresp.in_stores=true");
    assertUsageError(
        "nokv: options: lists no stores; pass a file with stores, such as --config raft_config.example.json\n",
        "cluster");
    assertUsageError("nokv: options: lists no stores; pass the file of a cluster with --config FILE, or its "
        + "--members\n", "gateway");
    assertUsageError("nokv: options: tso is missing, expected a block with listen_addr, such as 127.0.0.1:20160\n",
        "tso",
        "-Dmetrics.listen_addr=127.0.0.1:0");
  }

  private void assertUsageError(String expected, String... arguments) {
    err.getBuffer().setLength(0);
    assertEquals(2, run(arguments), err::toString);
    assertEquals(expected, err.toString());
    assertEquals("", out.toString());
  }

  @Test
  void aPluginsRoleIsOfferedByNameAndItsFailureIsOneLine() {
    assertUsageError("nokv: options: nothing to watch\n", "watcher", "-Dplugins.engine=probe",
        "-Dmetrics.listen_addr=127.0.0.1:0");
  }

  @Test
  void helpListsTheCommandsOfPluginsBesideTheLaunchersOwn() {
    assertEquals(0, run("--help"));
    for (String name : new String[] {"serve", "gateway", "cluster", "tso", "stats", "config", "probe", "mend",
        "watcher"}) {
      assertTrue(out.toString().contains("  " + name + " "), name + ": " + out);
    }
    assertEquals(0, run("probe", "--help"));
    assertTrue(out.toString().contains("--outcome=ENUM"), out.toString());
  }

  @Test
  void everyChildHasAnAdminEndpointOfItsOwn() {
    assertEquals("127.0.0.1:9102", Members.shiftPort("127.0.0.1:9100", 2));
    assertEquals("127.0.0.1:0", Members.shiftPort("127.0.0.1:0", 2));
  }
}
