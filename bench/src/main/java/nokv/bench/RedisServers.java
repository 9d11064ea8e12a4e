package nokv.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Starts servers for Redis clients: NoKV's distribution, or another server with the same durability. */
final class RedisServers {
  static final List<String> ENGINES = List.of("nokv", "redis");

  private RedisServers() {}

  /**
   * Starts a server and waits until it accepts commands.
   *
   * @param policy {@code none}, {@code interval} or {@code always}: when the log is synced
   * @param home NoKV's distribution
   * @param redis command of the other server: redis-server, or valkey-server
   * @param work directory for the server's data and log
   */
  static ServerProcesses start(String engine, String policy, Path home, String redis, int port, Path work)
      throws IOException,
      InterruptedException {
    return start(engine, command(engine, policy, home, redis, port, work), work);
  }

  static ServerProcesses start(String engine, ProcessBuilder command, Path work)
      throws IOException, InterruptedException {
    var processes = new ServerProcesses(work);
    try {
      processes.start(engine, command);
      processes.await(engine, isNoKv(engine) ? "ready in" : "Ready to accept connections");
      return processes;
    } catch (Throwable e) {
      processes.close();
      throw e;
    }
  }

  static boolean isNoKv(String engine) {
    return engine.equals("nokv") || engine.equals(Baseline.ENGINE);
  }

  static ProcessBuilder command(String engine, String policy, Path home, String redis, int port, Path work) {
    String data = work.resolve("data").toString();
    boolean syncs = policy.equals("always");
    return switch (engine) {
      case "redis" -> new ProcessBuilder(redis, "--bind", "127.0.0.1", "--port", "" + port, "--dir", work.toString(),
          "--save", "", "--appendonly", policy.equals("none") ? "no" : "yes", "--appendfsync",
          syncs ? "always" : "everysec", "--maxclients", "20000");
      case "kvrocks" -> new ProcessBuilder("kvrocks", "--bind", "127.0.0.1", "--port", "" + port, "--dir", data,
          "--rocksdb.block_cache_size", "384", "--rocksdb.write_options.sync", syncs ? "yes" : "no", "--log-dir",
          "stdout", "--pidfile", data + ".pid");
      default -> new ProcessBuilder(home.resolve("bin/nokv-launcher").toAbsolutePath().toString(), "serve",
          "--workdir", data, "-Dengine.sync=" + policy, "-Dresp.listen_addr=127.0.0.1:" + port,
          "-Dresp.max_connections=20000", "-Dmetrics.listen_addr=127.0.0.1:0");
    };
  }
}
