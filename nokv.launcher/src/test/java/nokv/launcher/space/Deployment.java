package nokv.launcher.space;

import static org.junit.jupiter.api.Assertions.assertAll;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import jdk.management.VirtualThreadSchedulerMXBean;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.vfs.MemVfs;

/** The servers of one history, and their time. */
final class Deployment implements AutoCloseable {
  private static final int STORES = 3;
  /** The launcher gives each process four, because a script that waits for a store keeps its carrier. */
  private static final int CARRIERS = 4 * STORES;
  private static final String CLUSTER = """
      resp.in_stores = true
      raft { log_keep = 128KiB, log_limit = 1MiB, region_max_size = 8MiB, safe_point_interval = 10s }
      raft { request_deadline = 1m }
      tso { lease = 3s, timeout = 1m }
      """;

  enum Form {
    NODE,
    /** Three stores, of which one leads all regions. */
    PRIMARY,
    /** Three stores that all lead regions. */
    SPREAD
  }

  final Form form;
  final SkippingClock clock;
  /** The node, or the stores. */
  final List<Server> servers = new ArrayList<>();
  /** The size of the disk of each server that starts from now on; 0 = the real disk. */
  long diskBytes;
  private final Deque<Server> created = new ArrayDeque<>();
  private final Path directory;
  private final Random seeds;
  private final VirtualThreadSchedulerMXBean scheduler = ManagementFactory
      .getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
  private final int formerCarriers = scheduler.getParallelism();
  private int paths;

  Deployment(Form form, Path directory, long seed) {
    this.form = form;
    this.directory = directory;
    this.seeds = new Random(seed);
    this.clock = new SkippingClock(form == Form.NODE ? 1000 : 20);
    scheduler.setParallelism(Math.max(CARRIERS, formerCarriers));
  }

  /** @param settings lines for the config file of each server */
  void start(String settings) throws IOException {
    if (form == Form.NODE) {
      servers.add(startNode(newPath("node"), settings));
      return;
    }
    String stores = IntStream.rangeClosed(1, STORES)
        .mapToObj(id -> "{ store_id = " + id + ", listen_addr = \"127.0.0.1:" + FreePorts.free() + "\" }")
        .collect(Collectors.joining(", ", "stores = [", "]\n"));
    String leaders = "raft.leaders = " + (form == Form.PRIMARY ? "together" : "spread") + "\n";
    for (long id = 1; id <= STORES; id++) {
      servers.add(create(directory.resolve("store-" + id), id, CLUSTER + stores + leaders + settings));
    }
    Server.start(servers);
    awaitService();
  }

  /** Starts a further node, which is closed with the others at the latest. */
  Server startNode(Path workdir, String settings) throws IOException {
    Server node = create(workdir, null, settings);
    Server.start(List.of(node));
    return node;
  }

  private Server create(Path workdir, Long storeId, String settings) throws IOException {
    created.push(new Server(workdir, storeId, settings, clock, seeds.nextLong()));
    if (diskBytes > 0) {
      created.getFirst().smallDisk = MemVfs.plain();
      created.getFirst().smallDisk.capacity(diskBytes);
    }
    return created.getFirst();
  }

  Path newPath(String purpose) {
    return directory.resolve(purpose + "-" + ++paths);
  }

  /** Returns when each server reaches all regions. */
  void awaitService() throws IOException {
    for (Server server : servers) {
      Await.result(server + " serves", () -> {
        try (var client = new Client(server.port)) {
          return client.attempt("KEYS", "*");
        }
      }, reply -> reply.startsWith("*"));
    }
  }

  @Override
  public void close() {
    try (clock) {
      assertAll(created.stream().map(server -> server::close));
    } finally {
      scheduler.setParallelism(formerCarriers);
    }
  }
}
