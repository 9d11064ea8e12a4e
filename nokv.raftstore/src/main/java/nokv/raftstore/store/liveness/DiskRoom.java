package nokv.raftstore.store.liveness;

import nokv.raftstore.proto.RaftMessage;
import nokv.spi.EngineLog;

/**
 * The space that a store has above the floors of its disk, as its heartbeats report it. Each store subtracts its own
 * floors, because they depend on the size of its disk.
 *
 * @param dataBytes for new data; {@link #PLENTY} if the space is not scarce, or the store's release does not say
 * @param removalBytes for the log records of removals; {@link #PLENTY} unless the disk is full
 */
public record DiskRoom(long dataBytes, long removalBytes) {
  public static final long PLENTY = Long.MAX_VALUE;
  public static final DiskRoom AMPLE = new DiskRoom(PLENTY, PLENTY);
  /** The room of a store that is full and absent. */
  static final DiskRoom NONE = new DiskRoom(0, 0);

  /** Returns the room of this store's engine. */
  public static DiskRoom of(EngineLog log) {
    if (log.space() != EngineLog.Space.ENOUGH) return new DiskRoom(0, log.removalBytes());
    long room = log.roomBytes();
    return room == PLENTY ? AMPLE : new DiskRoom(Math.max(0, room), PLENTY);
  }

  static DiskRoom decode(RaftMessage heartbeat) {
    if (heartbeat.hasRemovalBytes()) return new DiskRoom(0, heartbeat.getRemovalBytes());
    return heartbeat.hasDataBytes() ? new DiskRoom(heartbeat.getDataBytes(), PLENTY) : AMPLE;
  }

  RaftMessage.Builder addTo(RaftMessage.Builder heartbeat) {
    if (isFull()) return heartbeat.setRemovalBytes(removalBytes);
    return dataBytes == PLENTY ? heartbeat : heartbeat.setDataBytes(dataBytes);
  }

  public boolean isFull() {
    return removalBytes != PLENTY;
  }

  boolean isScarce() {
    return dataBytes != PLENTY;
  }
}
