/** Rounds of changes, holds on old versions, and the history of a cluster. */
module nokv.changes {
  requires transitive nokv.spi;

  exports nokv.changes;
}
