package nokv.kafka;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import nokv.testkit.Await;
import nokv.testkit.FreePorts;
import nokv.testkit.Program;
import org.apache.kafka.common.Uuid;

/** A Kafka cluster of one process on the loopback address. Its classes come with the profile {@code broker}. */
record Broker(Process process, String address) implements AutoCloseable {
  static Broker start(Path directory) throws IOException, InterruptedException {
    String address = "127.0.0.1:" + FreePorts.free();
    String controller = "127.0.0.1:" + FreePorts.free();
    Path config = Files.writeString(directory.resolve("broker.properties"), """
        process.roles=broker,controller
        node.id=1
        listeners=PLAINTEXT://%s,CONTROLLER://%s
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@%2$s
        log.dirs=%s
        log.cleaner.dedupe.buffer.size=4194304
        offsets.topic.replication.factor=1
        offsets.topic.num.partitions=1
        transaction.state.log.replication.factor=1
        transaction.state.log.min.isr=1
        transaction.state.log.num.partitions=1
        group.initial.rebalance.delay.ms=0
        """.formatted(address, controller, directory.resolve("broker")));
    Program.run(java("kafka.tools.StorageTool", "format", "--cluster-id=" + Uuid.randomUuid(), "--config=" + config))
        .successfulOutput();
    Path log = directory.resolve("broker.log");
    var broker = new Broker(
        java("kafka.Kafka", config.toString()).redirectErrorStream(true).redirectOutput(log.toFile()).start(), address);
    try {
      Await.until("the broker has started", () -> {
        if (!broker.process.isAlive()) throw new AssertionError(Files.readString(log));
        return Files.readString(log).contains("Kafka Server started");
      });
      return broker;
    } catch (IOException | AssertionError e) {
      broker.close();
      throw e;
    }
  }

  /** Returns the command for a class or source file that has the libraries of the tests. */
  static ProcessBuilder java(String... arguments) {
    var command = new ArrayList<>(List.of(Program.jdkTool("java"), "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
        "-Xmx768m", "--enable-native-access=ALL-UNNAMED", "-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command);
  }

  Properties client() {
    var properties = new Properties();
    properties.put("bootstrap.servers", address);
    return properties;
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
