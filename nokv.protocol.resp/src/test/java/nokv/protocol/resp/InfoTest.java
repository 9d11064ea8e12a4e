package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.testkit.Await;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: dashboards for Redis work with this server. Method: read the fields that redis-cli --stat, redis_exporter,
 * RedisInsight and Datadog's agent use, while clients are active.
 */
final class InfoTest {
  private static final List<String> READ_BY_DASHBOARDS = List.of("redis_version", "redis_mode", "os", "run_id",
      "process_id", "tcp_port", "uptime_in_seconds",
      "uptime_in_days", "connected_clients", "maxclients",
      "blocked_clients", "used_memory", "used_memory_human", "used_memory_rss", "used_memory_rss_human",
      "used_memory_peak", "used_memory_peak_human", "total_system_memory", "maxmemory",
      "maxmemory_human", "maxmemory_policy", "mem_fragmentation_ratio", "loading", "rdb_changes_since_last_save",
      "rdb_bgsave_in_progress", "rdb_last_save_time", "rdb_last_bgsave_status",
      "rdb_last_bgsave_time_sec", "aof_enabled", "aof_rewrite_in_progress", "aof_last_rewrite_time_sec",
      "aof_last_write_status", "total_connections_received", "total_commands_processed",
      "instantaneous_ops_per_sec", "total_net_input_bytes", "total_net_output_bytes", "instantaneous_input_kbps",
      "instantaneous_output_kbps", "rejected_connections", "expired_keys", "expired_subkeys",
      "evicted_keys",
      "keyspace_hits", "keyspace_misses", "pubsub_channels", "pubsub_patterns", "latest_fork_usec", "role",
      "connected_slaves", "master_repl_offset", "used_cpu_sys", "used_cpu_user", "cluster_enabled", "db0",
      "io_threads_active", "used_memory_peak_perc", "mem_fragmentation_bytes", "mem_clients_normal",
      "pubsubshard_channels", "total_reads_processed", "total_writes_processed");

  private static Map<String, String> info(RawClient client) throws IOException {
    var fields = new TreeMap<String, String>();
    client.call("INFO").lines().map(line -> line.split(":", 2)).filter(field -> field.length == 2)
        .forEach(field -> fields.put(field[0], field[1]));
    return fields;
  }

  private static long number(Map<String, String> fields, String name) {
    return Long.parseLong(fields.getOrDefault(name, ""));
  }

  /** Redis's own suite tells a Sentinel from a server by this field. */
  @Test
  void noSectionHasTheTiltOfASentinel() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      assertFalse(client.call("INFO everything sentinel").contains("sentinel_tilt"));
    }
  }

  @Test
  void fieldsReadByDashboardsExistAndChangeUnderLoad() throws IOException {
    try (var served = TestServer.inMemory("notify_keyspace_events", "Ex"); var client = served.client()) {
      client.call("SET k v");
      Map<String, String> before = info(client);
      assertEquals(List.of(), READ_BY_DASHBOARDS.stream().filter(name -> !before.containsKey(name)).toList());
      client.call("GET k");
      client.call("GET none");
      client.call("SET gone v PX 1");
      Map<String, String> after = Await.result("the key has expired and the rate is measured", () -> info(client),
          info -> number(info, "expired_keys") > 0 && number(info, "instantaneous_ops_per_sec") > 0);
      assertEquals(1, number(after, "expired_keys"));
      assertTrue(number(after, "total_reads_processed") >= number(before, "total_reads_processed") + 4);
      assertTrue(number(after, "total_writes_processed") >= number(before, "total_writes_processed") + 4);
      assertEquals(number(before, "keyspace_hits") + 1, number(after, "keyspace_hits"));
      assertEquals(number(before, "keyspace_misses") + 1, number(after, "keyspace_misses"));
      assertEquals("keys=1,expires=0,avg_ttl=0", after.get("db0"));
      assertTrue(number(after, "instantaneous_ops_per_sec") > 0);
      assertTrue(Double.parseDouble(after.getOrDefault("instantaneous_output_kbps", "")) > 0);
      assertTrue(number(after, "total_commands_processed") >= number(before, "total_commands_processed") + 4);
      assertTrue(number(after, "used_memory_peak") >= number(after, "used_memory"));
      assertTrue(number(after, "used_memory_rss") > 0);
    }
  }

  /** A small hash, and a large one with records of its own for the expiry. */
  @ParameterizedTest
  @ValueSource(ints = {1, 3000})
  void expiredFieldsOfAHashAreCountedOnce(int bytes) throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      client.call("HSET hash stays " + "v".repeat(bytes) + " a 1 b 2 c 3");
      client.call("HPEXPIRE hash 1 FIELDS 2 a b");
      Await.until("two fields have expired", () -> client.call("HLEN hash").equals(":2\r\n"));
      for (int i = 0; i < 2; i++) client.call("HINCRBY hash c 1");
      assertEquals(2, number(info(client), "expired_subkeys"));
      client.call("CONFIG RESETSTAT");
      assertEquals(0, number(info(client), "expired_subkeys"));
    }
  }

  @Test
  void scriptsAndFunctionsAreCounted() throws IOException {
    try (var served = TestServer.inMemory(); var client = served.client()) {
      served.frontend().ready().toCompletableFuture().join();
      assertTrue(number(info(client), "used_memory_vm_eval") > 0, "the first script need not load Lua");
      client.call("EVAL 'return 1' 0");
      client.call("FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() return 1 end)\"");
      Map<String, String> after = info(client);
      for (String name : List.of("number_of_cached_scripts", "number_of_functions", "number_of_libraries")) {
        assertEquals(1, number(after, name), name);
      }
      assertEquals("return 1".length(), number(after, "used_memory_scripts_eval"));
      assertEquals(number(after, "used_memory_vm_eval") + number(after, "used_memory_vm_functions"),
          number(after, "used_memory_vm_total"));
      assertTrue(number(after, "used_memory_functions") > 0 && number(after, "used_memory_lua") > 10_000);
    }
  }
}
