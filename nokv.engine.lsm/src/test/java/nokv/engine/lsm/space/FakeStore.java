package nokv.engine.lsm.space;

/** An engine whose sizes a test sets. */
public final class FakeStore implements DiskLedger.Store {
  long dataBytes;
  long memtableBytes;
  long obsoleteBytes;
  long fileLimit;
  boolean hasTimer;

  @Override
  public long dataBytes() {
    return dataBytes;
  }

  @Override
  public long logBytes() {
    return 0;
  }

  @Override
  public long memtableBytes() {
    return memtableBytes;
  }

  @Override
  public long obsoleteBytes() {
    return obsoleteBytes;
  }

  @Override
  public void startTimer() {
    hasTimer = true;
  }

  @Override
  public void limitFiles(long bytes) {
    fileLimit = bytes;
  }
}
