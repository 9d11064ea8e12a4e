package nokv.protocol.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.Consumer;
import io.lettuce.core.KeyValue;
import io.lettuce.core.LettuceFutures;
import io.lettuce.core.Range;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.XGroupCreateArgs;
import io.lettuce.core.XReadArgs;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Goal: Lettuce works unchanged; it speaks RESP3 and pipelines all requests. Method: typical operations of
 * applications, over a real socket.
 */
@Tag("extended")
final class LettuceTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final TestServer served = TestServer.inMemory();
  private final RedisClient client = RedisClient.create(RedisURI.builder().withHost("127.0.0.1")
      .withPort(((InetSocketAddress) served.address()).getPort()).withTimeout(TIMEOUT).build());

  @AfterEach
  void close() {
    client.shutdown(Duration.ZERO, TIMEOUT);
    served.close();
  }

  @Test
  void aPipelineOfAThousandIsAnsweredInOrder() {
    try (var connection = client.connect()) {
      var commands = connection.async();
      connection.setAutoFlushCommands(false);
      var replies = new ArrayList<RedisFuture<?>>();
      for (int i = 0; i < 1000; i++) {
        replies.add(commands.set("k" + i % 10, "v" + i));
        replies.add(commands.get("k" + i % 10));
      }
      connection.flushCommands();
      assertTrue(LettuceFutures.awaitAll(TIMEOUT, replies.toArray(RedisFuture[]::new)));
      for (int i = 0; i < 1000; i++) assertEquals("v" + i, replies.get(2 * i + 1).resultNow());
    }
  }

  @Test
  void resp3RepliesHaveTheirTypes() {
    try (var connection = client.connect()) {
      var commands = connection.sync();
      assertEquals("OK", commands.set("k", "v", SetArgs.Builder.nx().ex(100)));
      assertTrue(commands.ttl("k") > 90);
      commands.hset("h", Map.of("a", "1", "b", "2"));
      assertEquals(Map.of("a", "1", "b", "2"), commands.hgetall("h"));
      commands.zadd("z", 1.5, "m");
      assertEquals(1.5, commands.zscore("z", "m"));
      commands.sadd("s", "x", "y");
      assertEquals(Set.of("x", "y"), commands.smembers("s"));
      assertEquals(List.of(KeyValue.just("k", "v"), KeyValue.empty("none")), commands.mget("k", "none"));
      assertEquals(2L, commands.xlen(stream(commands)));
      assertEquals(List.of("1", "2"),
          commands.xrange("stream", Range.unbounded()).stream().map(message -> message.getBody().get("n")).toList());
    }
  }

  private static String stream(RedisCommands<String, String> commands) {
    commands.xadd("stream", Map.of("n", "1"));
    commands.xadd("stream", Map.of("n", "2"));
    return "stream";
  }

  @Test
  void aTransactionWhoseKeyWasChangedIsDiscarded() {
    try (var connection = client.connect(); var other = client.connect()) {
      var commands = connection.sync();
      commands.watch("k");
      other.sync().set("k", "changed");
      commands.multi();
      commands.set("k", "mine");
      assertTrue(commands.exec().wasDiscarded());
      commands.multi();
      commands.incr("n");
      commands.incr("n");
      var done = commands.exec();
      assertEquals(1L, done.<Long>get(0));
      assertEquals(2L, done.<Long>get(1));
      assertEquals("changed", commands.get("k"));
    }
  }

  @Test
  void messagesArriveBesideReplies() throws Exception {
    try (var listening = client.connectPubSub(); var speaking = client.connect()) {
      var heard = new CompletableFuture<String>();
      listening.addListener(new RedisPubSubAdapter<>() {
        @Override
        public void message(String channel, String message) {
          heard.complete(channel + " " + message);
        }
      });
      listening.sync().subscribe("news");
      assertEquals("PONG", listening.sync().ping(), "RESP3 lets who listens ask as well");
      assertEquals(1L, speaking.sync().publish("news", "hello"));
      assertEquals("news hello", heard.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
    }
  }

  @Test
  void aBlockedPopReturnsAPushedItem() throws Exception {
    try (var waiting = client.connect(); var pushing = client.connect()) {
      var popped = waiting.async().blpop(TIMEOUT.toSeconds(), "queue");
      pushing.sync().rpush("queue", "a", "b");
      assertEquals(KeyValue.just("queue", "a"), popped.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
      assertEquals(List.of("b"), pushing.sync().lrange("queue", 0, -1));
    }
  }

  @Test
  @SuppressWarnings("unchecked") // the client's methods take generic varargs
  void theChangesOfKeysAreAStream() throws Exception {
    String name = "__keychanges@0__:user:*";
    try (var waiting = client.connect(); var writing = client.connect()) {
      var commands = writing.sync();
      commands.xgroupCreate(XReadArgs.StreamOffset.from(name, "$"), "g", XGroupCreateArgs.Builder.mkstream());
      commands.set("user:1", "Ada");
      var first = commands.xreadgroup(Consumer.from("g", "a"), XReadArgs.StreamOffset.lastConsumed(name)).getFirst();
      assertEquals(Map.of("op", "set", "key", "user:1", "type", "string", "value", "Ada"), first.getBody());
      assertEquals(1L, commands.xack(name, "g", first.getId()));
      var next = waiting.async().xread(XReadArgs.Builder.block(TIMEOUT), XReadArgs.StreamOffset.from(name,
          first.getId()));
      commands.del("user:1");
      assertEquals(Map.of("op", "del", "key", "user:1"), next.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS).getFirst()
          .getBody());
    }
  }

  @Test
  void aScriptIsLoadedOnceAndCalledByItsHash() {
    try (var connection = client.connect()) {
      var commands = connection.sync();
      String digest = commands.scriptLoad("return {redis.call('INCRBY', KEYS[1], ARGV[1]), KEYS[1]}");
      assertEquals(List.of(5L, "n"), commands.evalsha(digest, ScriptOutputType.MULTI, new String[] {"n"}, "5"));
      assertEquals(List.of(8L, "n"), commands.evalsha(digest, ScriptOutputType.MULTI, new String[] {"n"}, "3"));
    }
  }
}
