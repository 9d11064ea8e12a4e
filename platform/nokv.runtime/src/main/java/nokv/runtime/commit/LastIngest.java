package nokv.runtime.commit;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;
import nokv.api.ColumnFamily;
import nokv.api.SnapshotTooOldException;
import nokv.spi.EngineBatch;
import nokv.spi.StorageEngine;
import nokv.spi.txn.Stages;

/** Ends the chains of backups at an ingest. Its entries keep their versions, so an incremental backup may miss them. */
public final class LastIngest {
  /** Metadata name for the first version after the ingest, 8 bytes, big-endian. */
  private static final String NAME = "backup.last_ingest";

  private LastIngest() {}

  /** Call it after an ingest into a store that had data, while nothing else writes. Blocks. */
  public static void record(StorageEngine engine) {
    long version = engine.maxVersion() + 1;
    // A backup ends with the newest version. Without a write, one from before the ingest would look like one after it.
    engine.write(new EngineBatch().delete(ColumnFamily.STANDBY.id(), NAME.getBytes(US_ASCII), version, 0));
    Stages.await(engine.flush());
    Stages.await(engine.putMetadata(NAME, ByteBuffer.allocate(Long.BYTES).putLong(version).array()));
  }

  /**
   * Refuses to continue a backup that was taken before an ingest.
   *
   * @param end the last version of that backup
   */
  public static void requireNoneAfter(StorageEngine engine, long end) {
    if (engine.metadata(NAME) instanceof byte[] stored && ByteBuffer.wrap(stored).getLong() > end) {
      throw new SnapshotTooOldException("tables were ingested after the previous backup, and an incremental backup "
          + "would miss their entries; take a full backup");
    }
  }
}
