package nokv.bench;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import nokv.api.Codec;
import nokv.api.KeyRange;
import nokv.api.Tuple;
import nokv.bench.OltpStore.Relation;
import nokv.bench.OltpStore.Rows;
import nokv.bench.OltpStore.Session;
import org.jspecify.annotations.Nullable;

/**
 * A workload after TPC-C: its five transactions in the standard mix, on 4 warehouses with a tenth of the items,
 * customers and orders. There are no think times, so the results are not comparable with tpmC. Thread-safe.
 */
final class OltpWorkload {
  private static final int WAREHOUSES = 4;
  private static final int DISTRICTS = 10;
  private static final int CUSTOMERS = 300;
  private static final int ITEMS = 10_000;
  private static final int LAST_NAMES = 100;
  private static final int DELIVERED_AT_LOAD = 210;
  private static final long FIRST_PAYMENT = 1000;
  private static final List<String> SYLLABLES = List.of("BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY",
      "ATION", "EING");

  // Amounts are in cents, and rates in hundredths of a percent.
  record Site(String name, String address, int tax) {}

  record Item(String name, long price, String data) {}

  record Stock(int quantity, long sold, int orders, String districtInfo, String data) {}

  record Customer(String first, String last, boolean badCredit, int discount, long balance, long paid, int payments,
      int deliveries, String data) {}

  record Order(int customer, long entered, int carrier, int lines) {}

  record Line(int item, int supplier, int quantity, long amount, long delivered, String districtInfo) {}

  record Payment(int warehouse, int district, long amount, String data) {}

  // The comments show the keys: w = warehouse, d = district, c = customer, o = order. The running totals have tables of
  // their own, so that a payment does not conflict with an order that only reads the tax rate.
  /** w, or w d */
  private static final Relation<Site> SITES = new Relation<>("sites", Codec.record(Site.class));
  /** w, or w d */
  private static final Relation<Long> REVENUE = new Relation<>("revenue", Codec.LONG);
  /** w d */
  private static final Relation<Long> LAST_ORDER = new Relation<>("last-order", Codec.LONG);
  /** item */
  private static final Relation<Item> CATALOG = new Relation<>("catalog", Codec.record(Item.class));
  /** w item */
  private static final Relation<Stock> STOCK = new Relation<>("stock", Codec.record(Stock.class));
  /** w d c */
  private static final Relation<Customer> ACCOUNTS = new Relation<>("accounts", Codec.record(Customer.class));
  /** w d last first c */
  private static final Relation<Long> CUSTOMERS_BY_NAME = new Relation<>("customers-by-name", Codec.LONG);
  /** w d o */
  private static final Relation<Order> ORDERS = new Relation<>("orders", Codec.record(Order.class));
  /** w d c o */
  private static final Relation<Long> ORDERS_BY_CUSTOMER = new Relation<>("orders-by-customer", Codec.LONG);
  /** w d o */
  private static final Relation<Long> UNDELIVERED = new Relation<>("undelivered", Codec.LONG);
  /** w d o number */
  private static final Relation<Line> LINES = new Relation<>("lines", Codec.record(Line.class));
  /** w d c number */
  private static final Relation<Payment> HISTORY = new Relation<>("history", Codec.record(Payment.class));
  /** 0 */
  private static final Relation<Long> COUNTER = new Relation<>("counter", Codec.LONG);

  /** What a commit adds, for the check that exactly the acknowledged transactions are stored. */
  enum Effect {
    ORDER, PAYMENT, INCREMENT, OTHER
  }

  /** A transaction with its input. */
  record Request(Effect effect, Consumer<Session> work) {}

  private final OltpStore store;
  /** By effect. */
  private final AtomicLongArray acknowledged = new AtomicLongArray(Effect.values().length);

  private OltpWorkload(OltpStore store) {
    this.store = store;
  }

  /** Fills an empty store. */
  static OltpWorkload load(OltpStore store) {
    var workload = new OltpWorkload(store);
    var random = new Random(1);
    var itemRows = new Batch<>(CATALOG);
    for (int i = 1; i <= ITEMS; i++) {
      itemRows.add(new Item(text(random, 20), random.nextInt(100, 10_001), text(random, 40)), i);
    }
    itemRows.load(store);
    for (int w = 1; w <= WAREHOUSES; w++) workload.loadWarehouse(w, random);
    store.load(COUNTER, List.of(Map.entry(Tuple.of(0), 0L)));
    return workload;
  }

  /** Draws the next transaction of a terminal, which belongs to one warehouse. */
  Request draw(Random random, int terminal) {
    int w = terminal % WAREHOUSES + 1;
    int d = random.nextInt(1, DISTRICTS + 1);
    int roll = random.nextInt(100);
    if (roll < 45) return new Request(Effect.ORDER, newOrder(random, w, d));
    if (roll < 88) return new Request(Effect.PAYMENT, payment(random, w, d));
    if (roll < 92) return new Request(Effect.OTHER, orderStatus(random, w, d));
    return new Request(Effect.OTHER, roll < 96 ? delivery(random, w) : stockLevel(random, w, d));
  }

  /** Returns a transaction that increments the same key for all terminals. */
  Request increment() {
    return new Request(Effect.INCREMENT, t -> increment(COUNTER.in(t), Tuple.of(0)));
  }

  void run(Request request, Runnable onAttempt) {
    try {
      store.transact(session -> {
        onAttempt.run();
        request.work.accept(session);
      });
      acknowledged.incrementAndGet(request.effect.ordinal());
    } catch (UnknownItem e) {
      // The rollback is the expected result.
    }
  }

  /** @throws IllegalStateException if the data are inconsistent, or differ from what was acknowledged */
  void check() {
    store.transact(session -> {
      var check = new Check(session);
      check.conditions();
      int loaded = WAREHOUSES * DISTRICTS * CUSTOMERS;
      check.require("acknowledged orders",
          ORDERS.in(session).list(KeyRange.ALL).size() == loaded + count(Effect.ORDER));
      check.require("acknowledged payments",
          HISTORY.in(session).list(KeyRange.ALL).size() == loaded + count(Effect.PAYMENT));
      check.require("acknowledged increments", COUNTER.in(session).get(Tuple.of(0)) == count(Effect.INCREMENT));
      if (!check.violated.isEmpty()) throw new IllegalStateException("violated conditions: " + check.violated);
    });
  }

  private long count(Effect effect) {
    return acknowledged.get(effect.ordinal());
  }

  private static long increment(Rows<Long> counters, Tuple key) {
    long next = counters.get(key) + 1;
    counters.put(key, next);
    return next;
  }

  // The data

  /** Collects the rows of a table. */
  private record Batch<V>(Relation<V> relation, List<Map.Entry<Tuple, V>> rows) {
    Batch(Relation<V> relation) {
      this(relation, new ArrayList<>());
    }

    void add(V value, Object... key) {
      rows.add(Map.entry(Tuple.of(key), value));
    }

    void load(OltpStore store) {
      store.load(relation, rows);
    }
  }

  private void loadWarehouse(int w, Random random) {
    var siteRows = new Batch<>(SITES);
    var stockRows = new Batch<>(STOCK);
    var customerRows = new Batch<>(ACCOUNTS);
    var nameRows = new Batch<>(CUSTOMERS_BY_NAME);
    var historyRows = new Batch<>(HISTORY);
    var orderRows = new Batch<>(ORDERS);
    var orderIndexRows = new Batch<>(ORDERS_BY_CUSTOMER);
    var undeliveredRows = new Batch<>(UNDELIVERED);
    var lineRows = new Batch<>(LINES);
    var lastOrderRows = new Batch<>(LAST_ORDER);
    var revenueRows = new Batch<>(REVENUE);
    siteRows.add(new Site(text(random, 8), text(random, 56), random.nextInt(2001)), w);
    revenueRows.add(DISTRICTS * CUSTOMERS * FIRST_PAYMENT, w);
    for (int i = 1; i <= ITEMS; i++) {
      stockRows.add(new Stock(random.nextInt(10, 101), 0, 0, text(random, 24 * DISTRICTS), text(random, 40)), w, i);
    }
    for (int d = 1; d <= DISTRICTS; d++) {
      siteRows.add(new Site(text(random, 8), text(random, 56), random.nextInt(2001)), w, d);
      revenueRows.add(CUSTOMERS * FIRST_PAYMENT, w, d);
      lastOrderRows.add((long) CUSTOMERS, w, d);
      for (int c = 1; c <= CUSTOMERS; c++) {
        String first = text(random, 12);
        String last = lastName(c <= LAST_NAMES ? c - 1 : skewed(random, 31, LAST_NAMES));
        customerRows.add(new Customer(first, last, random.nextInt(10) == 0, random.nextInt(5001), -FIRST_PAYMENT,
            FIRST_PAYMENT, 1, 0, text(random, 400)), w, d, c);
        nameRows.add((long) c, w, d, last, first, c);
        historyRows.add(new Payment(w, d, FIRST_PAYMENT, text(random, 18)), w, d, c, 1);
        int o = c;
        boolean delivered = o <= DELIVERED_AT_LOAD;
        int count = random.nextInt(5, 16);
        orderRows.add(new Order(c, 1, delivered ? random.nextInt(1, 11) : 0, count), w, d, o);
        orderIndexRows.add((long) o, w, d, c, o);
        if (!delivered) undeliveredRows.add((long) o, w, d, o);
        for (int n = 1; n <= count; n++) {
          lineRows.add(new Line(random.nextInt(1, ITEMS + 1), w, 5, delivered ? 0 : random.nextInt(1, 1_000_000),
              delivered ? 1 : 0, text(random, 24)), w, d, o, n);
        }
      }
    }
    for (Batch<?> rows : List.of(siteRows, stockRows, customerRows, nameRows, historyRows, orderRows, orderIndexRows,
        undeliveredRows, lineRows, lastOrderRows, revenueRows)) {
      rows.load(store);
    }
  }

  private static String text(Random random, int length) {
    var letters = new char[length];
    for (int i = 0; i < length; i++) letters[i] = (char) ('a' + random.nextInt(26));
    return new String(letters);
  }

  private static String lastName(int number) {
    return SYLLABLES.get(number / 100) + SYLLABLES.get(number / 10 % 10) + SYLLABLES.get(number % 10);
  }

  /** Returns a number below {@code bound}, distributed like TPC-C's NURand. */
  private static int skewed(Random random, int mask, int bound) {
    return (random.nextInt(mask + 1) | random.nextInt(bound)) % bound;
  }

  // The transactions. Each method draws the input once, and returns the work, which may run several times.

  /** Rolls an order back, as TPC-C demands for one in a hundred. */
  private static final class UnknownItem extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private static Consumer<Session> newOrder(Random random, int w, int d) {
    int c = 1 + skewed(random, 127, CUSTOMERS);
    int count = random.nextInt(5, 16);
    int[] ids = IntStream.generate(() -> 1 + skewed(random, 1023, ITEMS)).distinct().limit(count).toArray();
    if (random.nextInt(100) == 0) ids[count - 1] = ITEMS + 1;
    int[] quantities = random.ints(count, 1, 11).toArray();
    List<Tuple> itemKeys = Arrays.stream(ids).mapToObj(id -> Tuple.of(id)).toList();
    List<Tuple> stockKeys = Arrays.stream(ids)
        .mapToObj(id -> Tuple.of(random.nextInt(100) == 0 ? other(random, w) : w, id)).toList();
    return t -> {
      SITES.in(t).multiGet(List.of(Tuple.of(w), Tuple.of(w, d)));
      ACCOUNTS.in(t).get(Tuple.of(w, d, c));
      long o = increment(LAST_ORDER.in(t), Tuple.of(w, d));
      ORDERS.in(t).put(Tuple.of(w, d, o), new Order(c, System.currentTimeMillis(), 0, count));
      ORDERS_BY_CUSTOMER.in(t).put(Tuple.of(w, d, c, o), o);
      UNDELIVERED.in(t).put(Tuple.of(w, d, o), o);
      List<@Nullable Item> ordered = CATALOG.in(t).multiGet(itemKeys);
      List<@Nullable Stock> stocked = STOCK.in(t).multiGet(stockKeys);
      for (int n = 0; n < count; n++) {
        Item item = ordered.get(n);
        if (item == null) throw new UnknownItem();
        Stock s = requireNonNull(stocked.get(n));
        int left = s.quantity - quantities[n];
        STOCK.in(t).put(stockKeys.get(n),
            new Stock(left < 10 ? left + 91 : left, s.sold + quantities[n], s.orders + 1, s.districtInfo, s.data));
        LINES.in(t).put(Tuple.of(w, d, o, n + 1), new Line(ids[n], (int) stockKeys.get(n).integer(0), quantities[n],
            quantities[n] * item.price, 0, s.districtInfo.substring(24 * (d - 1), 24 * d)));
      }
    };
  }

  private static Consumer<Session> payment(Random random, int w, int d) {
    boolean remote = random.nextInt(100) < 15;
    var payer = Caller.draw(random, remote ? other(random, w) : w, remote ? random.nextInt(1, DISTRICTS + 1) : d);
    long amount = random.nextInt(100, 500_001);
    return t -> {
      List<@Nullable Site> site = SITES.in(t).multiGet(List.of(Tuple.of(w), Tuple.of(w, d)));
      REVENUE.in(t).add(Tuple.of(w), amount);
      REVENUE.in(t).add(Tuple.of(w, d), amount);
      long id = find(t, payer);
      Tuple key = Tuple.of(payer.w, payer.d, id);
      Customer c = ACCOUNTS.in(t).get(key);
      String data = c.badCredit ? (w + " " + d + " " + amount + " " + c.data).substring(0, c.data.length()) : c.data;
      ACCOUNTS.in(t).put(key, new Customer(c.first, c.last, c.badCredit, c.discount, c.balance - amount,
          c.paid + amount, c.payments + 1, c.deliveries, data));
      HISTORY.in(t).put(Tuple.of(payer.w, payer.d, id, c.payments + 1),
          new Payment(w, d, amount, requireNonNull(site.get(0)).name + "    " + requireNonNull(site.get(1)).name));
    };
  }

  private static Consumer<Session> orderStatus(Random random, int w, int d) {
    var caller = Caller.draw(random, w, d);
    return t -> {
      long c = find(t, caller);
      ACCOUNTS.in(t).get(Tuple.of(w, d, c));
      long o = ORDERS_BY_CUSTOMER.in(t).last(Tuple.of(w, d, c).range());
      Order order = ORDERS.in(t).get(Tuple.of(w, d, o));
      int found = LINES.in(t).list(Tuple.of(w, d, o).range()).size();
      if (found != order.lines)
        throw new IllegalStateException("order " + Tuple.of(w, d, o) + " shows " + found + " lines");
    };
  }

  private static Consumer<Session> delivery(Random random, int w) {
    int carrier = random.nextInt(1, 11);
    return t -> {
      for (int d = 1; d <= DISTRICTS; d++) {
        Tuple orderKey = UNDELIVERED.in(t).firstKey(Tuple.of(w, d), Tuple.of(w, d + 1));
        if (orderKey == null) continue;
        UNDELIVERED.in(t).delete(orderKey);
        Order order = ORDERS.in(t).get(orderKey);
        ORDERS.in(t).put(orderKey, new Order(order.customer, order.entered, carrier, order.lines));
        long total = 0;
        for (var entry : LINES.in(t).list(orderKey.range())) {
          Line l = entry.getValue();
          total += l.amount;
          LINES.in(t).put(entry.getKey(),
              new Line(l.item, l.supplier, l.quantity, l.amount, System.currentTimeMillis(), l.districtInfo));
        }
        Tuple key = Tuple.of(w, d, order.customer);
        Customer c = ACCOUNTS.in(t).get(key);
        ACCOUNTS.in(t).put(key, new Customer(c.first, c.last, c.badCredit, c.discount, c.balance + total, c.paid,
            c.payments, c.deliveries + 1, c.data));
      }
    };
  }

  private static Consumer<Session> stockLevel(Random random, int w, int d) {
    int threshold = random.nextInt(10, 21);
    return t -> {
      long last = LAST_ORDER.in(t).get(Tuple.of(w, d));
      KeyRange recent = new KeyRange(Codec.TUPLE.encode(Tuple.of(w, d, last - 19)),
          Codec.TUPLE.encode(Tuple.of(w, d, last + 1)));
      List<Tuple> keys = LINES.in(t).list(recent).stream().map(e -> Tuple.of(w, e.getValue().item)).distinct().toList();
      var _ = STOCK.in(t).multiGet(keys).stream().filter(s -> s != null && s.quantity < threshold).count();
    };
  }

  /** A customer who gives a last name or, if that is null, a number. */
  private record Caller(int w, int d, @Nullable String last, int number) {
    static Caller draw(Random random, int w, int d) {
      String last = random.nextInt(100) < 60 ? lastName(skewed(random, 31, LAST_NAMES)) : null;
      return new Caller(w, d, last, 1 + skewed(random, 127, CUSTOMERS));
    }
  }

  private static long find(Session t, Caller caller) {
    if (caller.last == null) return caller.number;
    var namesakes = CUSTOMERS_BY_NAME.in(t).list(Tuple.of(caller.w, caller.d, caller.last).range());
    return namesakes.get((namesakes.size() - 1) / 2).getValue();
  }

  private static int other(Random random, int w) {
    return (w + random.nextInt(WAREHOUSES - 1)) % WAREHOUSES + 1;
  }

  // The consistency conditions, numbered as in clause 3.3.2 of TPC-C

  private static final class Check {
    final Set<String> violated = new TreeSet<>();
    private final Session snapshot;
    private final Map<Tuple, Long> paidAtSite = new HashMap<>();
    private final Map<Tuple, Long> paidByCustomer = new HashMap<>();
    private final Map<Tuple, Long> deliveredToCustomer = new HashMap<>();
    private final Map<Tuple, Long> soldFromStock = new HashMap<>();

    Check(Session snapshot) {
      this.snapshot = snapshot;
    }

    void conditions() {
      read(HISTORY, KeyRange.ALL).forEach((key, payment) -> {
        paidAtSite.merge(Tuple.of(payment.warehouse), payment.amount, Long::sum);
        paidAtSite.merge(Tuple.of(payment.warehouse, payment.district), payment.amount, Long::sum);
        paidByCustomer.merge(Tuple.of(key.integer(0), key.integer(1), key.integer(2)), payment.amount, Long::sum);
      });
      Map<Tuple, Long> revenues = read(REVENUE, KeyRange.ALL);
      for (int w = 1; w <= WAREHOUSES; w++) {
        long ofDistricts = 0;
        for (int d = 1; d <= DISTRICTS; d++) {
          long ofDistrict = revenues.getOrDefault(Tuple.of(w, d), 0L);
          ofDistricts += ofDistrict;
          require("9: district revenue", ofDistrict == paidAtSite.getOrDefault(Tuple.of(w, d), 0L));
          district(w, d);
        }
        require("1: sum of districts", revenues.getOrDefault(Tuple.of(w), 0L) == ofDistricts);
        require("8: warehouse revenue", ofDistricts == paidAtSite.getOrDefault(Tuple.of(w), 0L));
      }
      for (var entry : STOCK.in(snapshot).list(KeyRange.ALL)) {
        require("stock sold", entry.getValue().sold == soldFromStock.getOrDefault(entry.getKey(), 0L));
      }
    }

    private void district(int w, int d) {
      KeyRange range = Tuple.of(w, d).range();
      Map<Tuple, Order> placed = read(ORDERS, range);
      Map<Tuple, Long> open = read(UNDELIVERED, range);
      long last = LAST_ORDER.in(snapshot).get(Tuple.of(w, d));
      LongSummaryStatistics all = placed.keySet().stream().mapToLong(key -> key.integer(2)).summaryStatistics();
      LongSummaryStatistics waiting = open.keySet().stream().mapToLong(key -> key.integer(2)).summaryStatistics();
      require("2: last order", all.getMax() == last && all.getCount() == last
          && (open.isEmpty() || waiting.getMax() == last));
      require("3: no gap in new orders", open.isEmpty() || waiting.getMax() - waiting.getMin() + 1 == open.size());

      var linesOfOrder = new HashMap<Tuple, Integer>();
      Map<Tuple, Line> allLines = read(LINES, range);
      allLines.forEach((key, line) -> {
        Tuple orderKey = Tuple.of(w, d, key.integer(2));
        linesOfOrder.merge(orderKey, 1, Integer::sum);
        if (key.integer(2) > CUSTOMERS) {
          soldFromStock.merge(Tuple.of(line.supplier, line.item), (long) line.quantity, Long::sum);
        }
        Order order = placed.get(orderKey);
        require("7: delivery dates", order != null && (order.carrier == 0) == (line.delivered == 0));
        if (order != null && line.delivered != 0) {
          deliveredToCustomer.merge(Tuple.of(w, d, order.customer), line.amount, Long::sum);
        }
      });
      require("4: number of lines", placed.values().stream().mapToInt(Order::lines).sum() == allLines.size());
      var orderIndex = new HashMap<Tuple, Long>();
      placed.forEach((key, order) -> {
        require("5: carriers", (order.carrier == 0) == open.containsKey(key));
        require("6: lines of each order", order.lines == linesOfOrder.getOrDefault(key, 0));
        orderIndex.put(Tuple.of(w, d, order.customer, key.integer(2)), key.integer(2));
      });
      require("index of orders", orderIndex.equals(read(ORDERS_BY_CUSTOMER, range)));

      Map<Tuple, Customer> known = read(ACCOUNTS, range);
      var nameIndex = new HashMap<Tuple, Long>();
      known.forEach((key, c) -> {
        long delivered = deliveredToCustomer.getOrDefault(key, 0L);
        require("10: balance and history", c.balance == delivered - paidByCustomer.getOrDefault(key, 0L));
        require("12: balance and payments", c.balance + c.paid == delivered);
        nameIndex.put(Tuple.of(w, d, c.last, c.first, key.integer(2)), key.integer(2));
      });
      require("index of customers", nameIndex.equals(read(CUSTOMERS_BY_NAME, range)));
      int deliveries = known.values().stream().mapToInt(Customer::deliveries).sum();
      require("11: delivered orders", placed.size() - open.size() == DELIVERED_AT_LOAD + deliveries);
    }

    private <V> Map<Tuple, V> read(Relation<V> map, KeyRange range) {
      var entries = new HashMap<Tuple, V>();
      for (var entry : map.in(snapshot).list(range)) entries.put(entry.getKey(), entry.getValue());
      return entries;
    }

    private void require(String condition, boolean holds) {
      if (!holds) violated.add(condition);
    }
  }
}
