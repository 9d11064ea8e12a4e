package nokv.launcher.it;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import nokv.api.Codec;
import nokv.testkit.Archives;
import nokv.testkit.ServerProcess;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import redis.clients.jedis.Jedis;

/**
 * Goal: the Bloom and cuckoo filters of a release keep every bit, and can grow. Method: the release's archive has a
 * killed store with filters of several layers and pages, and the release's own DUMP of each.
 */
@Tag("extended")
final class ReleasedFiltersIT {
  static final List<String> RELEASES = List.of("17d8e2e", "bf414e6", "7b64813", "368caef", "73bfd20");
  /** The prefix of a filter's commands, which is also its key. */
  private static final List<String> FILTERS = List.of("BF", "CF");
  private static final String CAPACITY = "500";
  private static final int ITEMS = 2000;

  @TempDir
  Path directory;

  @Tag("slow")
  @ParameterizedTest
  @FieldSource("RELEASES")
  void filtersAreUnchangedAndKeepTheirItemsWhenTheyGrow(String release) throws Exception {
    Archives.unpack(archive(release), directory);
    try (var server = start(ServerProcess.DISTRIBUTION); Jedis client = RedisClients.connect(server)) {
      for (String filter : FILTERS) {
        byte[] dump = Files.readAllBytes(directory.resolve(filter + ".dump"));
        assertArrayEquals(dump, client.dump(filter), filter);
        client.restore("copy of " + filter, 0, dump);
        for (String key : List.of(filter, "copy of " + filter)) {
          call(client, filter + ".INSERT", withItems(ITEMS, 2 * ITEMS, key, "NOCREATE", "ITEMS"));
          assertEquals(Collections.nCopies(2 * ITEMS, 1L),
              call(client, filter + ".MEXISTS", withItems(0, 2 * ITEMS, key)), key);
        }
      }
    }
  }

  @Test
  @EnabledIfSystemProperty(named = ReleasedDataIT.RECORD, matches = ".+")
  void recordsTheArchiveOfARelease() throws Exception {
    try (var server = start(Path.of(System.getProperty(ReleasedDataIT.RELEASE)));
        Jedis client = RedisClients.connect(server)) {
      call(client, "BF.RESERVE", "BF", "0.001", CAPACITY, "EXPANSION", "3");
      call(client, "CF.RESERVE", "CF", CAPACITY, "BUCKETSIZE", "4", "MAXITERATIONS", "30", "EXPANSION", "2");
      call(client, "CF.ADD", "CF", "deleted");
      call(client, "CF.DEL", "CF", "deleted");
      for (String filter : FILTERS) {
        call(client, filter + ".INSERT", withItems(0, ITEMS, filter, "NOCREATE", "ITEMS"));
        Files.write(directory.resolve(filter + ".dump"), client.dump(filter));
      }
      server.kill();
    }
    Archives.pack(directory, archive(System.getProperty(ReleasedDataIT.RECORD)));
  }

  private static String[] withItems(int from, int to, String... first) {
    var arguments = new ArrayList<>(List.of(first));
    for (int i = from; i < to; i++) arguments.add("item " + i);
    return arguments.toArray(String[]::new);
  }

  private static Object call(Jedis client, String command, String... arguments) {
    return client.sendCommand(() -> Codec.TEXT.encode(command), arguments);
  }

  private ServerProcess start(Path distribution) throws IOException {
    return ServerProcess.start(distribution, Map.of(), directory.resolve("data"), "-Dengine.wal_segment_size=256KiB");
  }

  private static Path archive(String release) {
    return ReleasedDataIT.ARCHIVES.resolve(release + "-filters.zip");
  }
}
