package nokv.kafka;

/** What an application expects of writes that were not committed when its store was closed or killed. */
enum Guarantee {
  /** They may stay; Kafka processes their records again. */
  AT_LEAST_ONCE,
  /** They must go. Kafka hardly ever commits the store, so it is rebuilt from its changelog. */
  EXACTLY_ONCE,
  /** They must go. Kafka commits the store with each transaction, so they are rolled back. */
  TRANSACTIONAL
}
