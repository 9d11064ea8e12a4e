package example;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import nokv.api.Codec;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;

/**
 * Small warehouse in an embedded store: two maps, a record as a value, a loop over a range, a transaction, and an entry
 * that expires.
 */
public final class Embedded {
  private record Session(String user, boolean admin) {}

  public static void main(String[] arguments) throws InterruptedException {
    Path directory = Path.of(arguments.length > 0 ? arguments[0] : "warehouse");
    try (KvStore store = NoKV.options().directory(directory).set("engine.sync", "always").open()) {
      NamedMap<String, Long> stock = store.map("stock", Codec.TEXT, Codec.LONG);
      stock.put("apples", 10L);
      stock.asMap().putAll(Map.of("pears", 7L, "plums", 0L));

      // If another transaction has changed one of the keys meanwhile, the store runs the work again.
      store.transact(transaction -> move(stock.in(transaction), "apples", "plums", 4));
      for (var entry : stock.entries(KeyRange.ALL)) System.out.println(entry.getKey() + " = " + entry.getValue());

      NamedMap<String, Session> sessions = store.map("sessions", Codec.TEXT, Codec.record(Session.class));
      sessions.put("token", new Session("alice", false), Duration.ofSeconds(1));
      System.out.println("session is there: " + sessions.contains("token"));
      Thread.sleep(1100);
      System.out.println("session is there after its time: " + sessions.contains("token"));
    }
    try (KvStore again = NoKV.open(directory)) {
      System.out.println("after reopening, plums = " + again.map("stock", Codec.TEXT, Codec.LONG).get("plums"));
    }
  }

  private static void move(NamedMap<String, Long> stock, String from, String to, long count) {
    // An exception rolls the transaction back.
    if (stock.increment(from, -count) < 0) throw new IllegalStateException("not enough " + from);
    stock.increment(to, count);
  }
}
