package nokv.kafka;

/** What is stored with each value. Kafka has an enum with these names only in its newer versions. */
enum ValueFormat {
  PLAIN, TIMESTAMPED, HEADERS
}
