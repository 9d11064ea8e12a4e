package nokv.engine.lsm.read;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import nokv.api.KeyRange;
import nokv.engine.lsm.manifest.KeyBound;
import nokv.spi.Kind;

/** A cursor over live entries in ascending order. The iterator stays on the cursor's current entry. */
public final class ForwardCursor extends LiveEntryCursor {
  private byte[] seekKey;
  private boolean sought;
  /** True if the cursor is positioned on an entry. */
  private boolean returned;

  public ForwardCursor(PointReader reader, PinnedSuperVersion pin, int family, KeyRange range, long readTimestamp) {
    super(reader, pin, family, range, readTimestamp, true);
    this.seekKey = rangeStart;
  }

  @Override
  public void seek(byte[] key) {
    seekKey = Arrays.compareUnsigned(key, range.start()) < 0 ? rangeStart : beforeKey(key);
    sought = false;
    returned = false;
  }

  @Override
  boolean advanceToLive() {
    if (!sought) {
      sought = true;
      afterMove(iterator.seek(seekKey));
    } else if (returned) {
      returned = false;
      skipKey();
    }
    // True if an entry was skipped that only later readers see. It may belong to the next key, which is then not part
    // of an empty run.
    boolean hidden = false;
    for (int unseen = 0; positioned && !isPastRange();) {
      if (isLongRun()) {
        skipRun();
        continue;
      }
      if (!isVisible()) {
        if (isTooNew()) {
          hidden = true;
          if (isInRun()) {
            rememberKey();
            endRun();
          }
        }
        boolean jump = ++unseen % STEPS_BEFORE_JUMP == 0 && entry.version() > readTimestamp;
        afterMove(jump ? iterator.seek(atVersion(entry.userKey(), readTimestamp)) : iterator.next());
        continue;
      }
      rememberKey();
      if (isLive(entry.version(), entry.sequence(), header.kind(), header.expiryMillis(), hidden)) {
        endRun();
        returned = true;
        return true;
      }
      hidden = false;
      skipKey();
    }
    endRunWithRange();
    return false;
  }

  @Override
  void seekBound(KeyBound bound) {
    afterMove(bound.family() < 256 && iterator.seek(beforeKey(bound)));
  }

  /** Moves to the first entry of the next key. The iterator is positioned on the remembered key. */
  private void skipKey() {
    for (int steps = 0; steps < STEPS_BEFORE_JUMP; steps++)
      if (!afterMove(iterator.next()) || !isAtRememberedKey()) return;
    afterMove(iterator.seek(afterKey(rememberedKey())));
    while (positioned && isAtRememberedKey()) afterMove(iterator.next());
  }

  @Override
  public byte[] key() {
    return entry.userKey();
  }

  @Override
  public byte[] value() {
    return header.isPointer() ? readValue(header.pointer(), true) : header.value();
  }

  @Override
  public MemorySegment valueView() {
    return header.isPointer() ? MemorySegment.ofArray(value()).asReadOnly() : header.view();
  }

  @Override
  public long version() {
    return entry.version();
  }

  @Override
  public Kind kind() {
    return header.kind();
  }

  @Override
  public long startTimestamp() {
    return header.startTimestamp();
  }

  @Override
  public long expiryMillis() {
    return header.expiryMillis();
  }
}
