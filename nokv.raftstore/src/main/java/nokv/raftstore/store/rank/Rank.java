package nokv.raftstore.store.rank;

import java.util.Locale;
import nokv.raftstore.proto.StoreRank;

/** How fit a store is to lead regions. The best comes first. */
public enum Rank {
  SOUND(StoreRank.RANK_SOUND), SLOW(StoreRank.RANK_SLOW), CANNOT_WRITE(StoreRank.RANK_CANNOT_WRITE);

  private final StoreRank encoded;

  Rank(StoreRank encoded) {
    this.encoded = encoded;
  }

  /** A store counts as sound until it has reported. */
  public static Rank decode(StoreRank encoded) {
    return switch (encoded) {
      case RANK_NOT_SET, RANK_SOUND -> SOUND;
      case RANK_SLOW -> SLOW;
      case RANK_CANNOT_WRITE, UNRECOGNIZED -> CANNOT_WRITE;
    };
  }

  public StoreRank encode() {
    return encoded;
  }

  public boolean isWorseThan(Rank other) {
    return compareTo(other) > 0;
  }

  Rank worse(Rank other) {
    return isWorseThan(other) ? this : other;
  }

  /** Returns the words that operators see. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
