package nokv.protocol.resp.server.execution;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.SequencedMap;
import java.util.SplittableRandom;
import nokv.protocol.resp.commands.limit.Plan;
import nokv.protocol.resp.server.execution.WriteQueue.Batch;
import nokv.protocol.resp.wire.ByteString;
import nokv.spi.Environment;
import nokv.testkit.ManualClock;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: no job waits without bound behind later ones. Method: random clients repeat one request each without a pause.
 * The oldest job must always end within a bound, so every job does. As in the executor, a batch may hand jobs back
 * unexecuted, and a long request of a node commits as the writer.
 */
@Tag("extended")
final class WriteQueueFairnessTest {
  private static final int MAX_STAGE_TICKS = 10;
  private static final int TICKS = 3000;
  private static final List<Plan> PLANS = List.of(Plan.values());

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theOldestJobEndsWithinABoundAndSharesNoKeyWithAnotherBatch(boolean isCluster) {
    Environment environment = new ManualClock().environment();
    for (long seed = 0; seed < 200; seed++) new Model(environment, seed, isCluster).run();
  }

  private record Client(Plan plan, List<ByteString> keys, int group, int slots) {}

  private record Event(int tick, Runnable action) {}

  private static final class Model {
    private final String name;
    private final boolean isCluster;
    private final SplittableRandom random;
    private final WriteQueue queue;
    private final PriorityQueue<Event> events = new PriorityQueue<>(Comparator.comparingInt(Event::tick));
    private final SequencedMap<WriteJob, Client> unanswered = new LinkedHashMap<>();
    /** The long requests of a node, by the jobs that commit them. */
    private final Map<WriteJob, Batch> committing = new HashMap<>();
    private final List<Batch> running = new ArrayList<>();
    private int now;
    private int oldestSince;

    Model(Environment environment, long seed, boolean isCluster) {
      this.name = "seed " + seed;
      this.isCluster = isCluster;
      this.random = new SplittableRandom(seed);
      this.queue = new WriteQueue(environment, () -> false, Long.MAX_VALUE, this::start);
    }

    void run() {
      int clients = random.nextInt(3, 16);
      int keys = random.nextInt(2, 12);
      // A mix of all plans would drain the queue now and then, and so hide starvation.
      Plan usual = random.nextBoolean() ? Plan.ALONE : Plan.BATCH;
      for (int i = 0; i < clients; i++) {
        send(i % 8 == 2
            ? newClient(PLANS.get(random.nextInt(PLANS.size())), random.nextInt(5), keys)
            : newClient(usual, random.nextInt(1, 3), keys));
      }
      // The oldest job waits for its keys, then for a slot, and then runs. Each time, a commit may queue behind all.
      int bound = 3 * MAX_STAGE_TICKS * (isCluster ? 2 : clients + 1);
      for (Event event; (event = events.poll()) != null;) {
        now = event.tick;
        assertTrue(now - oldestSince <= bound, () -> name + ": starved " + unanswered.firstEntry());
        event.action.run();
      }
      assertEquals(Map.of(), unanswered, name);
    }

    private Client newClient(Plan plan, int count, int keys) {
      var own = random.ints(count, 0, keys).mapToObj(key -> new ByteString(new byte[] {(byte) key})).toList();
      int slots = random.nextInt(20) == 0 ? WriteQueue.LARGE_SLOTS : random.nextInt(2);
      return new Client(plan, own, random.nextInt(2), plan == Plan.ALONE ? slots : 0);
    }

    private void send(Client client) {
      var job = new WriteJob(null, client.plan, client.keys, isCluster ? Locations.CLUSTER : Locations.NODE);
      if (client.plan.isShared()) job.group = client.group;
      job.slots = client.slots;
      unanswered.put(job, client);
      start(queue.add(job));
    }

    private void start(List<Batch> batches) {
      running.addAll(batches);
      for (Batch batch : batches) events.add(new Event(now + 1, () -> execute(batch)));
    }

    private void execute(Batch batch) {
      queue.fill(batch, job -> batch.first().plan != Plan.LOOP || job.plan == Plan.LOOP);
      checkExclusion();
      events.add(new Event(now + random.nextInt(MAX_STAGE_TICKS), () -> commit(batch)));
    }

    private void checkExclusion() {
      var owned = new HashSet<ByteString>();
      for (Batch batch : running) {
        if (batch.first().plan == Plan.EXCLUSIVE) assertEquals(1, running.size(), name);
        var own = new HashSet<ByteString>();
        for (WriteJob job : batch.jobs) own.addAll(job.declaredKeys());
        for (ByteString key : own) assertTrue(owned.add(key), name);
      }
      assertTrue(running.stream().filter(batch -> batch.first().isWriter()).count() <= 1, name);
    }

    private void commit(Batch batch) {
      if (!isCluster && batch.first().plan == Plan.ALONE) {
        var writer = new WriteJob(null, Plan.BATCH, List.of(), Locations.NODE);
        committing.put(writer, batch);
        start(queue.add(writer));
      } else if (committing.remove(batch.first()) instanceof Batch committed) {
        finish(batch, List.of());
        answer(committed);
      } else {
        answer(batch);
      }
    }

    /** Group 0 stands for slow scripts: the first one uses up the time of its batch. */
    private void answer(Batch batch) {
      int executed = Objects.equals(batch.first().group, 0) ? 1 : batch.jobs.size();
      finish(batch, batch.jobs.subList(executed, batch.jobs.size()));
      for (WriteJob job : batch.jobs.subList(0, executed)) {
        if (job.equals(unanswered.sequencedKeySet().getFirst())) oldestSince = now;
        Client client = Objects.requireNonNull(unanswered.remove(job), name);
        if (now < TICKS) send(client);
      }
    }

    private void finish(Batch batch, List<WriteJob> unexecuted) {
      running.remove(batch);
      start(queue.finish(batch, unexecuted, List.of()));
    }
  }
}
