package nokv.raftstore.log;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.spi.EngineLog;
import nokv.spi.StorageEngine;

/** An engine's log with a segment for each record, so that it can begin and end at any of them. */
final class MemoryLog implements EngineLog {
  private final TreeMap<Position, EngineLog.Record> records = new TreeMap<>();
  private Position released = new Position(0, 0);
  private long segments;

  RaftLogs open() {
    var engine = (StorageEngine) Proxy.newProxyInstance(StorageEngine.class.getClassLoader(),
        new Class<?>[] {StorageEngine.class}, (proxy, method, arguments) -> this);
    return RaftLogs.open(() -> engine, 256);
  }

  /** Deletes up to so many of the released segments. */
  void deleteOldest(int count) {
    for (int i = 0; i < count; i++) records.headMap(released, false).pollFirstEntry();
  }

  void tearOff(int count) {
    for (int i = 0; i < count; i++) records.pollLastEntry();
  }

  @Override
  public CompletionStage<List<Position>> append(List<EngineLog.Record> appended) {
    var positions = new ArrayList<Position>();
    for (EngineLog.Record record : appended) {
      positions.add(new Position(segments++, 0));
      records.put(positions.getLast(), record);
    }
    return CompletableFuture.completedFuture(positions);
  }

  @Override
  public EngineLog.Record read(Position position) {
    return records.get(position);
  }

  @Override
  public void replay(Replay visitor) {
    records.forEach(visitor::record);
  }

  @Override
  public void release(Position position) {
    released = position;
  }

  @Override
  public long pinnedBytes() {
    return 0;
  }
}
