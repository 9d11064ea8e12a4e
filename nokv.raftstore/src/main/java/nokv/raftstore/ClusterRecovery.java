package nokv.raftstore;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.Timestamp;
import nokv.changes.ClusterHistory;
import nokv.raftstore.admin.ClusterId;
import nokv.raftstore.admin.RegionIdAllocator;
import nokv.raftstore.proto.Epoch;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.store.apply.RaftLogReplay;
import nokv.raftstore.store.identity.Bootstrap;
import nokv.raftstore.store.region.RegionState;
import nokv.runtime.Node;
import nokv.runtime.fence.UnfinishedMark;
import nokv.runtime.text.Keys;
import nokv.spi.Command;
import nokv.spi.EngineBatch;
import nokv.spi.Environment;
import nokv.spi.NodeConfig;
import nokv.spi.StorageEngine;
import nokv.spi.Version;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/*
 * Why the complete log is applied first
 *
 * Without a majority, it is unknown which of the last entries in a log are committed. Some may have been acknowledged,
 * and this store has them because it confirmed them. None of them can contradict an acknowledged write, because no
 * other store remains that could disagree. So all entries are applied. Only then does each region get this store's peer
 * as its only one: if an entry that changes peers were applied later, it would restore the lost ones.
 *
 * The cluster gets a new id. A lost store that returns would otherwise continue with its own view of what was
 * committed; with the new id, it is refused.
 */
/** Turns the last remaining store into a new cluster, after a majority of the stores was lost for good. */
public final class ClusterRecovery {
  private static final String DOC = "Forces a new cluster from a stopped store, after the quorum was lost "
      + "permanently. Keeps all data that the store has applied or logged; later writes are lost. Other stores "
      + "join with empty directories.";

  static final List<Command> COMMANDS = List
      .of(new Command("recover", DOC, false, List.of(), ClusterRecovery::run).onStoppedNode());

  private ClusterRecovery() {}

  private static Map<String, Object> run(Command.Context context) {
    NodeConfig config = context.node();
    try (Node node = Node.assemble(config, context.environment(), context.plugins())) {
      String directory = config.directory();
      Long store = config.storeId();
      if (!node.vfs().exists(directory)) {
        throw new ConfigException("there is no directory " + directory + "; set --workdir DIR");
      }
      if (config.topology().embedded()) {
        throw new ConfigException(config.source()
            + ": lists no stores; give the --members or --config of the cluster to which " + directory
            + " belongs");
      }
      if (store == null) {
        throw new ConfigException("--store-id is missing, expected the id of the store in " + directory);
      }
      UnfinishedMark mark = node.openFor(UnfinishedMark.Operation.RECOVER);
      check(node.engine(), config, store);
      mark.set();
      Map<String, Object> result = recover(context.environment(), node.engine(), config, store);
      mark.clear();
      return result;
    }
  }

  private static void check(StorageEngine engine, NodeConfig config, long store) {
    if (RegionState.loadAll(engine).isEmpty()) {
      throw new ConfigException(config.directory()
          + " contains no region of a cluster, so there is nothing to recover; "
          + "use the directory of another store");
    }
    Bootstrap.requireOwn(engine, config, store);
  }

  /**
   * Recovers the directory. Blocks the caller.
   *
   * @throws ConfigException if the directory belongs to another store or contains no region
   */
  public static Map<String, Object> recover(Environment environment, StorageEngine engine, NodeConfig config,
      long store) {
    check(engine, config, store);
    var before = new LinkedHashMap<Long, RaftLogReplay.ApplyProgress>();
    var replay = new RaftLogReplay(environment, engine, config);
    for (RaftLogReplay.ApplyProgress each : replay.progress()) before.put(each.region().getId(), each);
    var states = new ArrayList<>(Stages.await(replay.apply(true)));
    var rows = states.stream().map(state -> describe(state, before.get(state.region().getId()))).toList();
    var gaps = uncoveredRanges(states);
    long directory = environment.random().getAsLong() | 1;
    long cluster = environment.random().getAsLong() | 1;
    long next = LongStream.concat(LongStream.of(readRegister(engine, RegionIdAllocator.REGISTER)),
        states.stream().flatMapToLong(ClusterRecovery::allIds)).max().orElse(0) + 1;
    for (Region gap : gaps) {
      long id = next;
      next += 2;
      states.add(RegionState.initial(gap.toBuilder().setId(id)
          .setEpoch(Epoch.newBuilder().setVersion(1).setConfVersion(1)).build(), id + 1));
    }
    var batch = new EngineBatch();
    for (RegionState state : states) withOnlyPeer(state, store, directory).addTo(batch);
    writeRegister(engine, batch, ClusterId.REGISTER, cluster);
    writeRegister(engine, batch, RegionIdAllocator.REGISTER, next);
    // Any region may lack writes, also below the newest version of another.
    long end = Math.max(engine.maxVersion(), Timestamp.of(environment.clock().millis(), 0));
    writeRegister(engine, batch, ClusterHistory.START, end);
    writeRegister(engine, batch, EmbeddedStorePromotion.NEWEST_VERSION_REGISTER, end);
    Bootstrap.startNewCluster(engine, batch, store, directory, cluster);
    engine.write(batch);
    Stages.await(engine.flush());
    var result = new LinkedHashMap<String, Object>();
    result.put("ok", true);
    result.put("store", store);
    result.put("cluster", Long.toHexString(cluster));
    result.put("regions", rows);
    result.put("empty_ranges", gaps.stream().map(gap -> text(gap.getStartKey()) + " … " + text(gap.getEndKey()))
        .toList());
    result.put("may_be_missing",
        "writes that the lost stores had acknowledged and this one had not received when it stopped"
            + (gaps.isEmpty() ? "" : "; and all keys in the empty ranges, of which this store had no replica"));
    return result;
  }

  private static Map<String, Object> describe(RegionState state, RaftLogReplay.@Nullable ApplyProgress before) {
    var row = new LinkedHashMap<String, Object>();
    row.put("id", state.region().getId());
    row.put("start", text(state.region().getStartKey()));
    row.put("end", text(state.region().getEndKey()));
    row.put("applied", before == null ? 0 : before.applied());
    row.put("from_log", state.appliedIndex() - (before == null ? 0 : before.applied()));
    row.put("not_known_to_be_committed", before == null ? 0 : before.last() - before.committed());
    return row;
  }

  private static String text(ByteString key) {
    return key.isEmpty() ? "-" : Keys.format(key.toByteArray());
  }

  private static LongStream allIds(RegionState state) {
    return LongStream.concat(LongStream.of(state.region().getId()),
        state.region().getPeersList().stream().mapToLong(Peer::getPeerId));
  }

  /**
   * Makes this store's peer the only one of the region and ends any merge, because the other region of the merge is
   * also here.
   */
  private static RegionState withOnlyPeer(RegionState state, long store, long directory) {
    Region region = state.region();
    var epoch = region.getEpoch().toBuilder().setVersion(region.getEpoch().getVersion() + 1)
        .setConfVersion(region.getEpoch().getConfVersion() + 1);
    var peer = Peer.newBuilder().setStoreId(store).setPeerId(state.peerId()).setDirectoryId(directory);
    return new RegionState(region.toBuilder().clearMerge().setEpoch(epoch).clearPeers().addPeers(peer).build(),
        state.peerId(), state.status(), state.appliedIndex(), state.appliedTerm());
  }

  /** Returns the key ranges that no region on this store covers. */
  private static List<Region> uncoveredRanges(List<RegionState> states) {
    var regions = states.stream().map(RegionState::region)
        .sorted(Comparator.comparing(Region::getStartKey, ByteString.unsignedLexicographicalComparator())).toList();
    var gaps = new ArrayList<Region>();
    ByteString from = ByteString.EMPTY;
    for (Region region : regions) {
      if (!region.getStartKey().equals(from)) {
        gaps.add(Region.newBuilder().setStartKey(from).setEndKey(region.getStartKey()).build());
      }
      from = region.getEndKey();
      if (from.isEmpty()) return gaps;
    }
    gaps.add(Region.newBuilder().setStartKey(from).build());
    return gaps;
  }

  // Registers, written directly because the region has no leader now

  private static long readRegister(StorageEngine engine, String name) {
    Version newest = engine.find(ColumnFamily.REGISTER.id(), name.getBytes(StandardCharsets.UTF_8), Timestamp.MAX);
    return newest == null ? 0 : ByteBuffer.wrap(newest.value()).order(ByteOrder.LITTLE_ENDIAN).getLong();
  }

  private static void writeRegister(StorageEngine engine, EngineBatch batch, String name, long value) {
    byte[] key = name.getBytes(StandardCharsets.UTF_8);
    Version newest = engine.find(ColumnFamily.REGISTER.id(), key, Timestamp.MAX);
    byte[] number = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(value).array();
    batch.put(ColumnFamily.REGISTER.id(), key, newest == null ? 1 : newest.version() + 1, 0, 0, number);
  }
}
