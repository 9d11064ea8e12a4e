package example;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Counts the words of the topic "lines", to which it also sends what you type. Kill it at any moment: the next start
 * continues with the right counts. Arguments are settings of Kafka Streams, such as bootstrap.servers=localhost:9092.
 */
public final class WordCount {
  private static final Logger KAFKA_LOG = Logger.getLogger("org.apache.kafka");

  public static void main(String[] args) throws InterruptedException {
    KAFKA_LOG.setLevel(Level.WARNING);
    var settings = new Properties();
    settings.put("dsl.store.suppliers.class", "nokv.kafka.NoKVStores");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("enable.transactional.statestores", "true");
    settings.put("application.id", "word-count");
    // After a kill, the next start need not wait until the broker has missed this member.
    settings.put("group.instance.id", "word-count");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    for (String argument : args) {
      String[] setting = argument.split("=", 2);
      if (setting.length < 2) exit("expected a setting such as bootstrap.servers=localhost:9092, not " + argument);
      settings.put(setting[0], setting[1]);
    }
    if (!settings.containsKey("bootstrap.servers")) exit("name a broker, as in bootstrap.servers=localhost:9092");
    var client = new Properties();
    client.put("bootstrap.servers", settings.get("bootstrap.servers"));
    createTopics(client, "lines", "counts");

    var builder = new StreamsBuilder();
    builder.<String, String>stream("lines")
        .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split("\\W+")))
        .filter((key, word) -> !word.isEmpty())
        .groupBy((key, word) -> word)
        .count(Materialized.as("words"))
        .toStream()
        .peek((word, count) -> IO.println(word + " " + count))
        .to("counts", Produced.with(Serdes.String(), Serdes.Long()));

    var streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
    try (var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
      for (String line; (line = IO.readln()) != null;) producer.send(new ProducerRecord<>("lines", line));
    }
  }

  private static void createTopics(Properties client, String... names) throws InterruptedException {
    try (Admin admin = Admin.create(client)) {
      for (String name : names) {
        try {
          admin.createTopics(List.of(new NewTopic(name, Optional.of(2), Optional.empty()))).all().get();
        } catch (ExecutionException e) {
          if (!(e.getCause() instanceof TopicExistsException)) exit("cannot create " + name + ": " + e.getMessage());
        }
      }
    }
  }

  private static void exit(String message) {
    System.err.println("word-count: " + message);
    System.exit(1);
  }
}
