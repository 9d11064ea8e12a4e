package nokv.raftstore.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.LongStream;
import nokv.raftstore.placement.ClusterView.State;
import nokv.raftstore.placement.ClusterView.StoreView;
import nokv.raftstore.proto.DiskReads;
import nokv.raftstore.proto.DiskReport;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionStatus;
import nokv.raftstore.proto.StoreRank;
import nokv.raftstore.raft.Transcript;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Goal: the decisions of placement are correct and come to an end. Method: cluster states with the expected decisions
 * in {@code src/test/data/placement.txt} (rewritten with {@code -Dnokv.rewrite=true}), and random clusters to which the
 * decisions are applied until there are none.
 */
final class PlacementPlannerTest {
  private static final Path FILE = Path.of("src/test/data/placement.txt");
  private static final DiskReport NO_DISK = DiskReport.getDefaultInstance();

  @Test
  void theDecisionsOfEachStateAreThoseOfTheFile() throws IOException {
    var commands = Transcript.read(FILE).commands();
    if (Boolean.getBoolean("nokv.rewrite")) {
      rewrite(commands);
      return;
    }
    for (var command : commands) assertEquals(command.expected(), decide(command), FILE + ":" + command.line());
  }

  private static void rewrite(List<Transcript.Command> commands) throws IOException {
    var lines = Files.readAllLines(FILE);
    var written = new ArrayList<String>();
    int at = 0;
    for (var command : commands) {
      int begin = command.line() - 1;
      // Copy the comments and blank lines before the command.
      while (at < begin) written.add(lines.get(at++));
      while (!lines.get(at).equals("----")) written.add(lines.get(at++));
      written.add(lines.get(at++));
      written.addAll(decide(command).lines().toList());
      while (at < lines.size() && !lines.get(at).isBlank()) at++;
    }
    written.addAll(lines.subList(at, lines.size()));
    Files.write(FILE, written);
  }

  private static String decide(Transcript.Command command) {
    var stores = new ArrayList<StoreView>();
    var regions = new ArrayList<RegionStatus>();
    var underWay = new ArrayList<Operator>();
    for (String line : command.input()) {
      var words = line.split("\\s+");
      var options = new HashMap<String, String>();
      for (String word : words) {
        if (word.contains("=")) {
          options.put(word.substring(0, word.indexOf('=')), word.substring(word.indexOf('=') + 1));
        }
      }
      switch (words[0]) {
        case "stores" -> {
          for (String word : Arrays.copyOfRange(words, 1, words.length)) {
            var parts = word.split(":");
            boolean draining = parts[1].equals("draining");
            stores.add(new StoreView(Long.parseLong(parts[0]),
                draining ? State.STEADY : State.valueOf(parts[1].toUpperCase(java.util.Locale.ROOT)), 0,
                parts.length > 2 ? parts[2] : "", draining, NO_DISK));
          }
        }
        case "disks" -> stores.replaceAll(store -> List.of(words[1].split(",")).contains(String.valueOf(store.id()))
            ? new StoreView(store.id(), store.state(), 0, store.zone(), store.draining(), disk(options))
            : store);
        case "region" -> {
          var status = region(Long.parseLong(words[1]), options.get("peers").split(","),
              Long.parseLong(options.get("leader"))).toBuilder().setSmall(List.of(words).contains("small"))
              .setApproximateBytes(number(options, "size") << 20)
              .setReadsPerSecond(Long.parseLong(options.getOrDefault("load", "0")));
          status.getRegionBuilder().setAutomaticId(Long.parseLong(options.getOrDefault("automatic", "0")));
          if (List.of(words).contains("placement")) status.getRegionBuilder().clearEndKey();
          regions.add(status.build());
        }
        case "adding" -> underWay.add(new Operator.AddPeer(Long.parseLong(words[1]), Epoch.getDefaultInstance(),
            Long.parseLong(options.get("store")), Long.parseLong(options.getOrDefault("from", "0")), ""));
        default -> throw new IllegalArgumentException(line);
      }
    }
    if (command.options().containsKey("drain")) {
      return view(stores, regions, underWay).drainObstacle(number(command.options(), "drain"), 3) + "\n";
    }
    var text = new StringBuilder();
    for (Operator operator : PlacementPlanner.plan(view(stores, regions, underWay),
        Integer.parseInt(command.options().get("replicas")), !"together".equals(command.options().get("leaders")))) {
      text.append("region ").append(operator.regionId()).append(": ").append(operator).append(", since ")
          .append(operator.reason()).append('\n');
    }
    return text.isEmpty() ? "nothing\n" : text.toString();
  }

  private static long number(Map<String, String> options, String name) {
    return Long.parseLong(options.getOrDefault(name, "0"));
  }

  private static DiskReport disk(Map<String, String> options) {
    return DiskReport.newBuilder().setFreeBytes(number(options, "free") << 20)
        .setCapacityBytes(number(options, "capacity") << 20)
        .setRank(StoreRank.valueOf("RANK_" + options.getOrDefault("rank", "NOT_SET")))
        .setSaturated("now".equals(options.get("saturated"))).setSaturatedLately(options.containsKey("saturated"))
        .setReads(DiskReads.newBuilder().setPerSecond((double) number(options, "reads"))).build();
  }

  private static ClusterView view(List<StoreView> stores, List<RegionStatus> regions, List<Operator> underWay) {
    var totals = new HashMap<Long, ClusterView.Totals>();
    for (RegionStatus region : regions) ClusterView.Totals.add(totals, region, 1);
    return new ClusterView(stores, totals, regions, underWay);
  }

  /**
   * Returns a region that ends where the one with the next id begins.
   *
   * @param peers store ids; the suffix l marks a learner, p a learner to be promoted
   */
  private static RegionStatus region(long id, String[] peers, long leader) {
    var region = Region.newBuilder().setId(id).setEpoch(Epoch.newBuilder().setVersion(1).setConfVersion(1))
        .setStartKey(ByteString.copyFromUtf8("k%019d".formatted(id)))
        .setEndKey(ByteString.copyFromUtf8("k%019d".formatted(id + 1)));
    for (String peer : peers) {
      long store = Long.parseLong(peer.replaceAll("[lp]", ""));
      region.addPeers(Peer.newBuilder().setStoreId(store).setPeerId(id * 100 + store).setLearner(!peer.matches("\\d+"))
          .setPromote(peer.endsWith("p")));
    }
    return RegionStatus.newBuilder().setRegion(region).setLeader(Peer.newBuilder().setStoreId(leader)).build();
  }

  /** Odd seeds have zones of different sizes. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 13, 15, 17, 19, 21})
  void decisionsComeToAnEnd(long seed) {
    var random = new Random(seed);
    int count = 3 + random.nextInt(5);
    var stores = new ArrayList<StoreView>();
    boolean zoned = seed % 2 == 1;
    for (long id = 1; id <= count; id++) {
      boolean leaves = id > 3 && random.nextInt(4) == 0;
      boolean drains = leaves && random.nextBoolean();
      stores.add(new StoreView(id, leaves && !drains ? State.GONE : State.STEADY, 0,
          zoned ? "zone" + Math.min(id, 1 + random.nextInt(4)) : "", drains, NO_DISK));
    }
    Map<Long, RegionStatus> regions = new HashMap<>();
    for (long id = 1; id <= 40; id++) {
      var all = new ArrayList<String>();
      for (int store = 1; store <= count; store++) all.add(String.valueOf(store));
      java.util.Collections.shuffle(all, random);
      String[] peers = all.subList(0, 3).toArray(String[]::new);
      long leader = Arrays.stream(peers).mapToLong(Long::parseLong).filter(store -> stores.get((int) store - 1).isUp())
          .min().orElse(0);
      long load = random.nextInt(4) == 0 ? random.nextInt(20_000) : random.nextInt(200);
      if (leader != 0) regions.put(id, region(id, peers, leader).toBuilder().setWritesPerSecond(load).build());
    }
    int rounds = 0;
    for (var decided = decide(stores, regions); !decided.isEmpty(); decided = decide(stores, regions)) {
      assertTrue(rounds++ < 400, "the decisions do not end, seed " + seed);
      for (Operator operator : decided) {
        regions.compute(operator.regionId(), (id, region) -> carriedOut(operator, region));
      }
    }
    long zones = stores.stream().filter(StoreView::keepsPeers).map(StoreView::zone).distinct().count();
    for (RegionStatus region : regions.values()) {
      var holders = region.getRegion().getPeersList().stream().map(peer -> stores.get((int) peer.getStoreId() - 1))
          .toList();
      assertEquals(3, holders.size(), "seed " + seed);
      assertTrue(holders.stream().allMatch(StoreView::keepsPeers), "seed " + seed);
      if (zoned) {
        assertEquals(Math.min(3, zones), holders.stream().map(StoreView::zone).distinct().count(), "seed " + seed);
      }
    }
    var leaders = new ArrayList<Long>();
    var peers = new ArrayList<Long>();
    for (StoreView store : stores) {
      if (!store.keepsPeers()) continue;
      leaders.add(regions.values().stream().filter(region -> region.getLeader().getStoreId() == store.id()).count());
      peers.add(regions.values().stream()
          .filter(region -> region.getRegion().getPeersList().stream()
              .anyMatch(peer -> peer.getStoreId() == store.id()))
          .count());
    }
    if (zoned) return;
    assertEven(leaders, 2, "leaders", seed);
    assertEven(peers, 2, "peers", seed);
  }

  @ParameterizedTest
  @CsvSource({"1000, 1, 8", "1000, 200, 2", "40, 1, 2"})
  void aNewStoreReceivesMoreRegionsAtATimeIfTheyAreManyAndLight(int count, long mebibytes, long expected) {
    var stores = LongStream.rangeClosed(1, 4).mapToObj(id -> new StoreView(id, State.STEADY, 0, "", false, NO_DISK))
        .toList();
    Map<Long, RegionStatus> regions = new HashMap<>();
    for (long id = 1; id <= count; id++) {
      regions.put(id,
          region(id, "1,2,3".split(","), 1 + id % 3).toBuilder().setApproximateBytes(mebibytes << 20).build());
    }
    assertEquals(expected, decide(stores, regions).stream().filter(Operator.AddPeer.class::isInstance).count());
  }

  private static List<Operator> decide(List<StoreView> stores, Map<Long, RegionStatus> regions) {
    return PlacementPlanner.plan(view(stores,
        regions.values().stream().sorted(Comparator.comparingLong(region -> region.getRegion().getId())).toList(),
        List.of()), 3, true);
  }

  static RegionStatus carriedOut(Operator operator, RegionStatus status) {
    var region = status.getRegion().toBuilder();
    var changed = status.toBuilder();
    switch (operator) {
      case Operator.AddPeer add -> region.addPeers(Peer.newBuilder().setStoreId(add.store())
          .setPeerId(1000 + add.store()));
      case Operator.RemovePeer remove -> {
        region.clearPeers().addAllPeers(status.getRegion().getPeersList().stream()
            .filter(peer -> peer.getPeerId() != remove.peer().getPeerId()).toList());
        // A leader transfers its leadership first.
        if (status.getLeader().getStoreId() == remove.peer().getStoreId()) changed.setLeader(region.getPeers(0));
      }
      case Operator.TransferLeader transfer -> changed.setLeader(transfer.to());
      case Operator.Merge merge -> throw new AssertionError("no region is small: " + merge);
    }
    return changed.setRegion(region).build();
  }

  private static void assertEven(List<Long> counts, long tolerance, String what, long seed) {
    long most = counts.stream().max(Comparator.naturalOrder()).orElseThrow();
    long least = counts.stream().min(Comparator.naturalOrder()).orElseThrow();
    assertTrue(most - least <= tolerance, what + " " + counts + ", seed " + seed);
  }
}
