package nokv.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.spi.PluginRegistry;
import nokv.spi.Topology;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: a long list of regions means the same as to the HOCON library. Method: both read the same texts. */
@Tag("extended")
final class LongRegionListTest {
  private static final String PADDING = "# " + "-".repeat(32 << 10) + "\n";
  private static final String STORES = "stores = [{store_id = 1, listen_addr = \"h:1\"}]\n";
  private static final String HOCON = "{id = %s, start_key = \"%s\", end_key = \"%s\"\n epoch {version = 1}, "
      + "peers = [{store_id = 1, peer_id = %1$s}]}";
  private static final String JSON = "{\"id\": %s, \"start_key\": \"%s\", \"end_key\": \"%s\", "
      + "\"peers\": [{\"store_id\": 1, \"peer_id\": %1$s}]}";

  private final HoconTopologyReader reader = new HoconTopologyReader(name -> null, name -> null);
  @TempDir
  Path directory;

  private static String regions(String form, int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> form.formatted(i + 1, i == 0 ? "" : 10_000 + i, i == count - 1 ? "" : 10_001 + i))
        .collect(Collectors.joining(",\n", "regions = [", "]\n"));
  }

  private Path file(String text) throws IOException {
    return Files.writeString(directory.resolve("cluster.conf"), text);
  }

  @ParameterizedTest
  @ValueSource(strings = {HOCON, JSON})
  void whateverItReadsOfADamagedListTheLibraryReadsAlike(String form) {
    String whole = regions(form, 2);
    assertNotNull(LongRegionList.find(PADDING + whole));
    var random = new Random(43);
    String signs = "{}[],:=\"\\\n #/$+-.0179aeid\t\u00e4";
    int read = 0;
    for (int i = 0; i < 3_000; i++) {
      var damaged = new StringBuilder(whole);
      for (int edits = 1 + random.nextInt(2); edits > 0; edits--) {
        int at = random.nextInt("regions = [".length(), damaged.length() - 2);
        damaged.replace(at, at + random.nextInt(2), signs.substring(random.nextInt(signs.length())).substring(0, 1));
      }
      LongRegionList list = LongRegionList.find(damaged + PADDING);
      if (list == null || !list.rest().endsWith("\"\n" + PADDING)) continue;
      var errors = new ConfigErrors("test");
      var root = new ConfigSection(errors, "", ConfigFactory.parseString(STORES + damaged).root(),
          TopologyParser.NAMES);
      Topology expected = TopologyParser.read(root, TopologyParser.TSO, null);
      assertEquals(errors.errors().isEmpty(), list.isValid(expected.stores()), damaged + " " + errors.errors());
      if (errors.errors().isEmpty()) assertEquals(expected.regions(), list.regions(), "" + damaged);
      read++;
    }
    assertTrue(read > 100, read + " texts were read");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "regions = [{id = 7, peers = [{store_id = 1, peer_id = 1}]}]", "regions += 1",
      "workdir = ${regions}", "resp.requirepass = a#b", "max_retries = }"})
  void theRestOfTheFileHasItsUsualEffectsAndMessages(String last) throws IOException {
    var plugins = PluginRegistry.installed();
    String text = STORES + regions(HOCON, 3) + last + "\n";
    Path file = file(text);
    List<String> errors = reader.validate(file, Map.of(), plugins);
    List<String> warnings = reader.warnings(file, Map.of(), plugins);
    Object topology = errors.isEmpty() ? reader.read(file, Map.of(), plugins).topology() : null;
    file(text + PADDING);
    assertEquals(errors, reader.validate(file, Map.of(), plugins));
    assertEquals(warnings, reader.warnings(file, Map.of(), plugins));
    if (errors.isEmpty()) assertEquals(topology, reader.read(file, Map.of(), plugins).topology());
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', value = {"{id = 2,|{id = 1,", "peer_id = 2}|peer_id = 2}, {store_id = 1, peer_id = 9}",
      "{id = 2,|{id = 2, leader_store_id = 2,", "start_key = \"10002\"|start_key = \"10001\"",
      "end_key = \"\"|end_key = \"2\"", "start_key = \"\"|start_key = \"0\"", "end_key = \"10002\"|end_key = \"\""})
  void everyKindOfInconsistencyIsFound(String right, String wrong) throws IOException {
    var plugins = PluginRegistry.installed();
    String text = STORES + regions(HOCON, 3).replace(right, wrong);
    List<String> errors = reader.validate(file(text), Map.of(), plugins);
    assertFalse(errors.isEmpty());
    assertEquals(errors, reader.validate(file(text + PADDING), Map.of(), plugins));
  }

  @Test
  void aListInAnIncludedFileIsReadAndShown() throws IOException {
    var plugins = PluginRegistry.installed();
    Files.writeString(directory.resolve("regions.conf"), regions(JSON, 3) + PADDING);
    Path file = file(STORES + "include \"regions.conf\"\n");
    assertEquals(3, reader.read(file, Map.of(), plugins).topology().regions().size());
    assertTrue(reader.settings(file, Map.of(), plugins).toString().contains("10002"));
  }

  @Test
  void aMistakeInALongListIsNamedByItsPlace() throws IOException {
    Path file = file(STORES + regions(JSON, 1_000).replace("\"peer_id\": 700}", "\"peer_id\": 7}"));
    assertEquals(List.of(file + ": regions[699].peers[0].peer_id 7 is also the id at regions[6].peers[0].peer_id; "
        + "every peer needs its own"), reader.validate(file, Map.of(), PluginRegistry.installed()));
  }
}
