package nokv.spi.internal;

import nokv.spi.txn.FamilyKey;
import org.jspecify.annotations.Nullable;

/** A transaction whose conflicts name keys as its application does. The store knows only their bytes. */
public interface KeyNames {
  /** Knows the keys of one map. */
  interface Source {
    /** Returns a key with the name of its map, for a message; null = it is not of this map. */
    @Nullable
    String describe(FamilyKey key);
  }

  /** Adds a map that the transaction uses, unless it is known. */
  void register(Source map);
}
