package nokv.config;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigUtil;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.metrics.MetricsOptions;
import nokv.runtime.text.Keys;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.ProtocolFrontendProvider;
import nokv.spi.VfsProvider;
import nokv.testkit.AwkwardText;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class HoconTopologyReaderTest {
  private static final PluginRegistry PLUGINS = PluginRegistry.installed();
  private static final Path EXAMPLE = Path.of("..", "raft_config.example.json");

  private final HoconTopologyReader reader = new HoconTopologyReader(name -> null, name -> null);
  @TempDir
  Path directory;

  private Path file(String text) throws IOException {
    return Files.writeString(directory.resolve("raft_config.json"), text);
  }

  @Test
  void theExampleFileIsValid() {
    assertEquals(List.of(), reader.validate(EXAMPLE, Map.of(), PLUGINS));
    NodeConfig node = reader.read(EXAMPLE, Map.of(), PLUGINS);
    assertEquals(List.of(1L, 2L, 3L), node.topology().stores().stream().map(store -> store.storeId()).toList());
    assertEquals("127.0.0.1:20160", node.topology().tso().listenAddr());
    var regions = node.topology().regions();
    assertArrayEquals(new byte[0], regions.get(0).range().start());
    assertArrayEquals(new byte[] {'m'}, regions.get(0).range().end());
    assertEquals(null, regions.get(1).range().end());
    assertEquals(2, regions.get(1).leaderStoreId());
    assertEquals("raft", node.plugins().replicator());
    assertEquals("tso", node.plugins().oracle());
  }

  @Test
  void aClusterWithoutATimestampServiceHasThoseOfItsStores() throws IOException {
    Path file = file(
        "stores = [{ store_id = 1, listen_addr = \"h:1\" }], regions = [{ id = 1, peers = [{ store_id = 1, peer_id = "
            + "1 }] }], tso { lease = 2s }");
    NodeConfig node = reader.read(file, Map.of(), PLUGINS);
    assertEquals(null, node.topology().tso());
    assertEquals("tso", node.plugins().oracle());
    assertEquals("2s", node.blocks().get("tso").get("lease"));
  }

  @Test
  void withoutRegionsOneBeginsOnTheFirstThreeStoresWhateverOthersAreListed() throws IOException {
    Path file = file(Stream.of(7, 3, 2, 1).map(id -> "{ store_id = %1$s, listen_addr = \"h:%1$s\" }".formatted(id))
        .collect(Collectors.joining(", ", "stores = [", "]")));
    var regions = reader.read(file, Map.of(), PLUGINS).topology().regions();
    assertEquals(List.of(KeyRange.ALL), regions.stream().map(region -> region.range()).toList());
    assertEquals(List.of(1L, 2L, 3L), regions.getFirst().peers().stream().map(peer -> peer.storeId()).toList());
  }

  @Test
  void aFileIsNotNeeded() {
    NodeConfig node = reader.defaults(Map.of(), PLUGINS);
    assertEquals("nokv-data", node.directory());
    assertEquals(List.of("resp"), node.plugins().frontends());
    assertEquals("local", node.plugins().replicator());
    assertTrue(node.topology().embedded());
  }

  @Test
  void optionsOverridePropertiesOverrideVariablesOverrideTheFile() throws IOException {
    Path file = file(
        "max_retries = 1, workdir = fromFile, metrics { listen_addr = \"127.0.0.1:1\", csv_interval = 1s, "
            + "log_interval = 1s }");
    var properties = Map.of("nokv.metrics.listen_addr", "127.0.0.1:3", "nokv.metrics.csv_interval", "3s");
    var variables = Map.of("NOKV_METRICS_LISTEN_ADDR", "127.0.0.1:2", "NOKV_METRICS_CSV_INTERVAL", "2s",
        "NOKV_METRICS_LOG_INTERVAL", "2s", "NOKV_SERVICE_HOST", "10.0.0.1");
    NodeConfig node = new HoconTopologyReader(properties::get, variables::get)
        .read(file, Map.of("metrics.listen_addr", "127.0.0.1:4"), PLUGINS);
    assertEquals(Map.of("listen_addr", "127.0.0.1:4", "csv_interval", "3s", "log_interval", "2s"),
        node.blocks().get("metrics"));
    assertEquals("fromFile", node.directory());
    assertEquals(1, node.topology().maxRetries());
  }

  @Test
  void anOptionOfTxnUnderRaftIsRefusedAsAVariableAndAsAProperty() {
    for (var given : List.of(new HoconTopologyReader(_ -> null, Map.of("NOKV_RAFT_KEEP_VERSIONS", "25h")::get),
        new HoconTopologyReader(Map.of("nokv.raft.keep_versions", "25h")::get, _ -> null))) {
      String message = assertThrows(ConfigException.class, () -> given.defaults(Map.of(), PLUGINS)).getMessage();
      assertTrue(message.matches("(?is).*raft.keep_versions is not an option.*"), message);
    }
  }

  @Test
  void anOverrideMayBeAListOrABlock() {
    NodeConfig node = reader.defaults(Map.of("plugins.frontends", "[]", "fault.rules",
        "[{ op = sync, path = \"*.wal\", nth = 500, action = power-cut }]"), PLUGINS);
    assertEquals(List.of(), node.plugins().frontends());
    assertEquals(List.of(Map.of("op", "sync", "path", "*.wal", "nth", 500, "action", "power-cut")),
        node.blocks().get("fault").get("rules"));
  }

  @Test
  void anIncludedFileAddsItsValuesAndIsNamedInMessages() throws IOException {
    Files.writeString(directory.resolve("secrets.conf"), "metrics.csv_dir = hidden, include \"more\"");
    Files.writeString(directory.resolve("more.json"), "{ \"metrics\": { \"jmx\": \"maybe\" } }");
    Path file = file("include \"secrets.conf\", include required(file(\"" + directory.resolve("secrets") + "\"))");
    assertEquals(List.of(directory.resolve("more.json") + ": metrics.jmx is \"maybe\", expected true or false"),
        reader.validate(file, Map.of(), PLUGINS));
    assertEquals("hidden",
        reader.read(file, Map.of("metrics.jmx", "true"), PLUGINS).blocks().get("metrics").get("csv_dir"));
  }

  @Test
  void aFileThatIncludesItselfIsRefused() throws IOException {
    Files.writeString(directory.resolve("other.conf"), "include \"raft_config.json\"");
    var problems = reader.validate(file("include \"other.conf\""), Map.of(), PLUGINS);
    assertEquals(1, problems.size(), problems::toString);
    assertTrue(problems.getFirst().endsWith("which includes this file"), problems::toString);
  }

  @Test
  void aFileIsReadWithAByteOrderMarkAndWithEveryLineEndOfAnEditor() throws IOException {
    for (String mark : new String[] {"", "\uFEFF"}) {
      for (String end : new String[] {"\n", "\r\n", "\r"}) {
        Path file = file(mark + "# comment" + end + "workdir = \"dätä\"" + end);
        assertEquals("dätä", reader.read(file, Map.of(), PLUGINS).directory());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"ISO-8859-1", "UTF-16", "UTF-16LE", "UTF-16BE"})
  void aFileInAnotherEncodingThanUtf8IsRefusedWithTheCause(String encoding) throws IOException {
    for (String text : List.of("resp.requirepass = dätä", encoding.startsWith("UTF") ? "workdir = d" : "# für")) {
      Path file = Files.writeString(directory.resolve("f.conf"), text, Charset.forName(encoding));
      assertEquals(List.of(file + ": cannot be read: the text is not UTF-8; save it as UTF-8"),
          reader.validate(file, Map.of(), PLUGINS));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\n \n", "# engine.sync = none\n", "{}"})
  void aFileThatSetsNothingIsValidWithAWarning(String text) throws IOException {
    Path file = file(text);
    assertEquals(List.of(), reader.validate(file, Map.of(), PLUGINS));
    assertEquals(List.of(file + ": sets nothing, so every option has its default"),
        reader.warnings(file, Map.of(), PLUGINS));
    assertEquals(List.of(), reader.warnings(file("workdir = d"), Map.of(), PLUGINS));
  }

  @ParameterizedTest
  @ValueSource(strings = {"resp.requirepass = ab#xyz", "resp {\n requirepass = ab//xyz\n}", "resp.masterauth = xyz#",
      "resp.requirepass = ab#xyz # really", "resp.requirepass = ab# xyz", "resp.requirepass = ab,#xyz",
      "resp.requirepass = ab/#xyz", "resp.requirepass = #xyz\n other", "resp.requirepass=#xyz", "standby.password = 1#",
      "resp.users = [\n  app on >ab#xyz\n]", "workdir = /data//xyz"})
  void aValueThatACommentWouldCutIsRefusedWithoutShowingIt(String text) throws IOException {
    List<String> problems = reader.validate(file(text), Map.of(), PLUGINS);
    assertEquals(1, problems.size(), problems::toString);
    assertTrue(problems.getFirst().contains("begins a comment") && !problems.getFirst().contains("xyz"),
        problems::toString);
  }

  @Test
  void anOverrideIsTakenWholeOrRefused() {
    var variables = new HoconTopologyReader(name -> null, Map.of("NOKV_RESP_MASTERAUTH", "c//d#")::get);
    Options whole = resp(variables.defaults(Map.of("resp.requirepass", "a#b", "resp.users", "app on >e#f"), PLUGINS));
    assertEquals("a#b", whole.text("requirepass"));
    assertEquals("c//d#", whole.text("masterauth"));
    assertEquals(List.of("app on >e#f"), whole.list("users"));
    Map.of("resp", "{requirepass = a#b\n}", "resp.users", "[app on >a#\n]").forEach((key, text) -> {
      String message = assertThrows(ConfigException.class, () -> reader.defaults(Map.of(key, text), PLUGINS))
          .getMessage();
      assertTrue(message.startsWith("-D" + key + ": line 1: \"#\" begins a comment"), message);
    });
  }

  private static Options resp(NodeConfig config) {
    return config.options(PLUGINS.get(ProtocolFrontendProvider.class, "resp"));
  }

  @ParameterizedTest
  @CsvSource({"2 minutes, PT2M, 64 megabytes, 64000000, on", "1.5 hours, PT1H30M, 2Gi, 2147483648, yes",
      "1 day, PT24H, 1TB, 1000000000000, TRUE", "5min, PT5M, 64mib, 67108864, true"})
  void theSpellingsOfHoconAreReadInTheFileAndInOverrides(String time, Duration duration, String size, long bytes,
      String flag) throws IOException {
    Map<String, String> values = Map.of("resp.idle_timeout", time, "resp.maxmemory", size, "resp.always_master", flag,
        "resp.max_connections", "8.0", "max_retries", "9.0", "resp.maxmemory_policy", "AllKeys-LRU",
        "plugins.frontends", "[RESP, resp]", "plugins.engine", "LSM");
    Path file = file(values.entrySet().stream().map(String::valueOf).collect(Collectors.joining("\n")));
    for (NodeConfig config : List.of(reader.read(file, Map.of(), PLUGINS), reader.defaults(values, PLUGINS))) {
      Options options = resp(config);
      assertEquals(duration, options.duration("idle_timeout"));
      assertEquals(bytes, options.size("maxmemory"));
      assertTrue(options.bool("always_master"));
      assertEquals(8, options.integer("max_connections"));
      assertEquals("allkeys-lru", options.text("maxmemory_policy"));
      assertEquals(9, config.topology().maxRetries());
      assertEquals(List.of("resp"), config.plugins().frontends());
      assertEquals("lsm", config.plugins().engine());
    }
  }

  @ParameterizedTest
  @CsvSource({"resp.max_request, 2gb, write 2GiB", "resp.max_bulk, 1 Mb, ambiguous",
      "resp.idle_timeout, 30, such as 30s",
      "resp.idle_timeout, -2 minutes, -2 minutes", "resp.in_flight, 2 gigabytes, 2 gigabytes", "max_retries, 8.5, 8.5"})
  void anAmbiguousOrInvalidAmountIsRefusedAsItWasWritten(String key, String value, String words) throws IOException {
    List<String> problems = reader.validate(file(key + " = " + value), Map.of(), PLUGINS);
    assertTrue(problems.size() == 1 && problems.getFirst().contains(words), problems::toString);
  }

  @ParameterizedTest
  @CsvSource({"2GB, 1", "2gb, 1", "2g, 1", "2GiB, 0", "2000, 0"})
  void aMaxmemoryThatRedisReadsDifferentlyIsRefused(String size, int errors) throws IOException {
    assertEquals(errors, reader.validate(file("resp.maxmemory = " + size), Map.of(), PLUGINS).size());
  }

  @Test
  void anEmptySecretInTheFileIsRefused() throws IOException {
    for (String key : List.of("resp.requirepass", "metrics.password", "standby.password")) {
      List<String> problems = reader.validate(file(key + " = \"\""), Map.of(), PLUGINS);
      assertTrue(problems.size() == 1 && problems.getFirst().contains(key + " is empty"), problems::toString);
    }
  }

  @Test
  void aByteOrderMarkIsNoPartOfAPassword() {
    NodeConfig config = reader.defaults(Map.of("metrics.password", "\uFEFFs3cret\r"), PLUGINS);
    assertEquals("s3cret", MetricsOptions.password(config));
  }

  @Test
  void aCommentThatCutsNoValueIsAccepted() throws IOException {
    for (String whole : List.of("resp.requirepass = \"pass#word\"", "workdir = d # a comment#s", "workdir = d #",
        "workdir = a/b", "workdir = d\n# resp.requirepass = pass#word", "workdir = \"d\"#comment",
        "workdir = d\nresp {}#comment", "resp.requirepass = word #comment", "resp.requirepass = \"word\",//comment",
        "max_retries = 8# comment", "max_retries = 8,#comment", "resp.requirepass = # comment\n word")) {
      assertEquals(List.of(), reader.validate(file(whole), Map.of(), PLUGINS), whole);
      assertEquals(List.of(), reader.warnings(file(whole), Map.of(), PLUGINS), whole);
    }
  }

  @Test
  void aSubstitutionSeesTheOverridesAndTheDefaultDirectory() throws IOException {
    Path file = file("metrics.csv_dir = ${workdir}/csv");
    assertEquals("nokv-data/csv", csvDirectory(reader.read(file, Map.of(), PLUGINS)));
    assertEquals("x/csv", csvDirectory(reader.read(file, Map.of("workdir", "x"), PLUGINS)));
    var variables = Map.of("NOKV_WORKDIR", "y");
    assertEquals("y/csv",
        csvDirectory(new HoconTopologyReader(name -> null, variables::get).read(file, Map.of(), PLUGINS)));
  }

  private static Object csvDirectory(NodeConfig config) {
    return config.blocks().get("metrics").get("csv_dir");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " \n"})
  void anEmptyOverrideRemovesNoPassword(String empty) throws IOException {
    Path file = file("workdir = d, resp.requirepass = one, resp.requirepass = ${?PASSWORD}, resp.users = [u], "
        + "metrics.password = two");
    var reader = new HoconTopologyReader(name -> empty, name -> name.equals("workdir") ? null : empty);
    var options = Map.of("resp.requirepass", empty, "resp.users", empty, "metrics.password", empty);
    assertEquals(this.reader.read(file, Map.of(), PLUGINS), reader.read(file, options, PLUGINS));
    String warnings = reader.warnings(file, options, PLUGINS).toString();
    for (String name : List.of("NOKV_WORKDIR", "-Dnokv.metrics.password", "-Dresp.users", " PASSWORD")) {
      assertTrue(warnings.contains(name + " is empty and is ignored"), name);
    }
  }

  @Test
  void overridesTakeEveryTextThatTheFileTakes() throws IOException {
    var texts = new AwkwardText(3);
    for (int i = 0; i < 100; i++) {
      String text = texts.next() + "." + texts.next() + (i % 2 == 0 ? " " : "");
      var expected = reader.read(file("resp.requirepass = " + ConfigUtil.quoteString(text)), Map.of(), PLUGINS)
          .blocks();
      assertEquals(Map.of("resp", Map.of("requirepass", text)), expected);
      assertEquals(expected, reader.defaults(Map.of("resp.requirepass", text), PLUGINS).blocks());
      var variables = new HoconTopologyReader(name -> null, Map.of("NOKV_RESP_REQUIREPASS", text)::get);
      assertEquals(expected, variables.defaults(Map.of(), PLUGINS).blocks());
    }
  }

  @Test
  void aTickMayBeAsLongAsInTheFirstRelease() {
    assertEquals("2m", reader.defaults(Map.of("raft.tick", "2m"), PLUGINS).blocks().get("raft").get("tick"));
  }

  @Test
  void aSecretKeepsItsBlanksButNoLineEnd() {
    for (Option option : PLUGINS.all().stream().flatMap(provider -> provider.options().stream()).toList()) {
      if (!option.secret() || option.type() != Option.Type.TEXT) continue;
      assertEquals(" a b\t ",
          Options.parse("", List.of(option), Map.of(option.name(), " a b\t \r\n")).text(option.name()));
    }
    var variables = new HoconTopologyReader(name -> null, Map.of("NOKV_METRICS_PASSWORD", "ends \n")::get);
    assertEquals("ends ", MetricsOptions.password(variables.defaults(Map.of(), PLUGINS)));
  }

  @Test
  void variablesTakeAddressesListsAndTheTopology() {
    var variables = Map.of("NOKV_RESP_LISTEN_ADDR", "[::1]:6380", "NOKV_ENGINE_COMPRESSION", "none, lz4",
        "NOKV_RESP_USERS", "a on >x,y +@all\nb off", "NOKV_WORKDIR", "[data]",
        "NOKV_STORES", "[{ store_id = 1, listen_addr = \"shop_store:1\" }]",
        "NOKV_REGIONS", "[{ id = 1, peers = [{ store_id = 1, peer_id = 1 }] }]");
    NodeConfig node = new HoconTopologyReader(name -> null, variables::get).defaults(Map.of(), PLUGINS);
    assertEquals(Map.of("engine", Map.of("compression", List.of("none", "lz4")), "resp",
        Map.of("listen_addr", "[::1]:6380", "users", List.of("a on >x,y +@all", "b off"))), node.blocks());
    assertEquals("[data]", node.directory());
    assertEquals("shop_store:1", node.topology().stores().getFirst().addr());
  }

  @Test
  void longListsAndAHundredAppendsAreReadAndMoreAppendsAreRefused() throws IOException {
    List<String> users = IntStream.range(0, 1000).mapToObj(i -> "\"u" + i + " on #abc ~a+=:*\"").toList();
    var all = reader.read(file("resp.users = " + users), Map.of(), PLUGINS).blocks();
    assertEquals(1000, ((List<?>) all.get("resp").get("users")).size());
    var expected = reader.read(file("resp.users = " + users.subList(0, 100)), Map.of(), PLUGINS).blocks();
    for (String form : List.of("resp.users += %s # it's +=\n", "resp { users += %s }, ")) {
      Path file = file(users.stream().limit(100).map(form::formatted).collect(Collectors.joining()));
      assertEquals(expected, reader.read(file, Map.of(), PLUGINS).blocks());
      file(users.stream().map(form::formatted).collect(Collectors.joining()));
      assertEquals(List.of(file + ": has \"+=\" more than 100 times, which takes too long to resolve; write the values "
          + "as one list: key = [a, b]"), reader.validate(file, Map.of(), PLUGINS));
    }
  }

  @Test
  void inputThatIsNestedTooDeeplyOrTooLargeIsRefusedInOneLine() throws IOException {
    String refusal = ": has blocks, lists or substitutions that are nested too deeply";
    for (int depth : new int[] {100, 5000, 200_000}) {
      for (String value : List.of("[".repeat(depth) + "]".repeat(depth),
          "{a ".repeat(depth) + "{}" + "}".repeat(depth))) {
        Path file = file("a = " + value);
        assertEquals(List.of(file + refusal), reader.validate(file, Map.of(), PLUGINS));
      }
    }
    Path file = file(" ".repeat(17 << 20));
    assertEquals(List.of(file + ": is larger than 16 MiB, expected a config file"),
        reader.validate(file, Map.of(), PLUGINS));
  }

  @Test
  void aMistakeInALongListOfRegionsIsNamedByItsPlace() throws IOException {
    String region = "{id = %s, start_key = \"%s\", end_key = \"%s\", peers = [{store_id = 1, peer_id = %1$s}]}";
    String text = IntStream.range(0, 1000)
        .mapToObj(i -> region.formatted(i + 1, i == 0 ? "" : 10_000 + i, i == 999 ? "" : 10_001 + i))
        .collect(Collectors.joining(",\n", "stores = [{store_id = 1, listen_addr = \"h:1\"}]\nregions = [", "]"));
    assertEquals(1000, reader.read(file(text), Map.of(), PLUGINS).topology().regions().size());
    Path file = file(text.replace("peer_id = 700}", "peer_id = 7}"));
    assertEquals(List.of(file + ": regions[699].peers[0].peer_id 7 is also the id at regions[6].peers[0].peer_id; "
        + "every peer needs its own"), reader.validate(file, Map.of(), PLUGINS));
  }

  @Test
  void aTextOfDigitsStaysAsWritten() throws IOException {
    NodeConfig node = reader.read(file("workdir = 007, metrics.csv_dir = 0012"), Map.of(), PLUGINS);
    assertEquals("007", node.directory());
    assertEquals("0012", csvDirectory(node));
  }

  @Test
  void everyValueIsShownWithItsOrigin() throws IOException {
    Files.writeString(directory.resolve("other.conf"), "\nmetrics.jmx = true");
    Path file = file("workdir = d\nstores = [{ store_id = 1, listen_addr = \"h:1\" }]\nmetrics.csv_interval = 1s\n"
        + "regions = [{ id = 1, peers = [{ store_id = 1, peer_id = 7 }] }]\ninclude \"other.conf\"");
    var shown = new HashMap<Object, String>();
    for (var setting : new HoconTopologyReader(name -> null, Map.of("NOKV_MAX_RETRIES", "3")::get)
        .settings(file, Map.of("metrics.csv_dir", "x"), PLUGINS)) {
      shown.put(setting.get("key"), setting.get("value") + " from " + setting.get("from"));
    }
    assertEquals("d from " + file + ": 1", shown.get("workdir"));
    assertEquals("7 from " + file + ": 4", shown.get("regions[0].peers[0].peer_id"));
    assertEquals("1s from " + file + ": 3", shown.get("metrics.csv_interval"));
    assertEquals("true from " + directory.resolve("other.conf") + ": 2", shown.get("metrics.jmx"));
    assertEquals("x from -Dmetrics.csv_dir", shown.get("metrics.csv_dir"));
    assertEquals("3 from NOKV_MAX_RETRIES", shown.get("max_retries"));
    assertEquals("0s from default", shown.get("metrics.log_interval"));
    assertEquals("raft from default", shown.get("plugins.replicator"));
  }

  @Test
  void theBoundOfARegionInBareBase64MeansWhatItsClusterHasStored() {
    assertArrayEquals("k1".getBytes(), TopologyParser.key("azE="));
    assertArrayEquals("k1=".getBytes(), TopologyParser.key("k1="));
    assertArrayEquals("azE=".getBytes(), TopologyParser.key(Keys.format("azE=".getBytes())));
  }

  @Test
  void keysArePlainTextHexOrBase64() {
    assertArrayEquals("user".getBytes(), Keys.parse("user"));
    assertArrayEquals(new byte[] {(byte) 0xff, 0}, Keys.parse("hex:ff00"));
    assertArrayEquals("azE=".getBytes(), Keys.parse("azE="));
    assertArrayEquals("user".getBytes(), Keys.parse("base64:dXNlcg=="));
    assertArrayEquals("a=b=".getBytes(), Keys.parse("a=b="));
    for (byte[] key : List.of("user".getBytes(), new byte[] {0, 1}, "azE=".getBytes(), "hex:".getBytes(),
        "-".getBytes())) {
      assertArrayEquals(key, Keys.parse(Keys.format(key)), Keys.format(key));
    }
  }

  @Test
  void theFirstErrorIsThrownAndValidateReturnsAll() throws IOException {
    Path file = file("max_retries = many, plugins.vfs = oss, metrics.listen_addr = nowhere");
    assertEquals(3, reader.validate(file, Map.of(), PLUGINS).size());
    var thrown = assertThrows(ConfigException.class, () -> reader.read(file, Map.of(), PLUGINS));
    assertEquals(reader.validate(file, Map.of(), PLUGINS).getFirst(), thrown.getMessage());
  }

  @Test
  void anUnknownPluginIsReportedWithTheKnownNames() {
    var thrown = assertThrows(ConfigException.class, () -> reader.defaults(Map.of("plugins.vfs", "oss"), PLUGINS));
    assertEquals("-Dplugins.vfs is \"oss\", expected one of " + String.join(", ", PLUGINS.names(VfsProvider.class))
        + "; did you mean \"os\"?", thrown.getMessage());
  }

  /**
   * Runs the cases of {@code mistakes.txt}: the text of a file, {@code ----}, and the expected messages. {@code BASE}
   * stands for two stores; lines that begin with {@code -D} or {@code NOKV_} are overrides. With
   * {@code -Dnokv.rewrite=true} the file is rewritten with the current messages.
   */
  @Test
  void everyErrorIsOneLineWithPositionAndExpectation() throws IOException {
    Path cases = Path.of("src/test/resources/mistakes.txt");
    var actual = new StringBuilder();
    String expected = Files.readString(cases);
    for (String one : expected.split("\n\n")) {
      String input = one.split("\n----\n", 2)[0];
      actual.append(input).append("\n----\n").append(problems(input)).append("\n\n");
    }
    String text = actual.toString().stripTrailing() + "\n";
    if (Boolean.getBoolean("nokv.rewrite")) Files.writeString(cases, text);
    else assertEquals(expected, text);
  }

  private String problems(String input) throws IOException {
    var body = new StringBuilder();
    var options = new LinkedHashMap<String, String>();
    var variables = new HashMap<String, String>();
    for (String line : input.lines().toList()) {
      String[] parts = line.split("=", 2);
      if (line.startsWith("-D")) options.put(parts[0].substring(2), parts[1]);
      else if (line.startsWith("NOKV_")) variables.put(parts[0], parts[1]);
      else body.append(line).append('\n');
    }
    String stores = "stores = [{ store_id = 1, listen_addr = \"h:1\" }, { store_id = 2, listen_addr = \"h:2\" }]";
    Path file = file(body.toString().replace("BASE", stores));
    var found = new HoconTopologyReader(name -> null, variables::get).validate(file, options, PLUGINS);
    return String.join("\n", found).replace(file.toString(), "raft_config.json").replace(directory + "/", "");
  }
}
