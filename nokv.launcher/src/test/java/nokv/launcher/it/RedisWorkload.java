package nokv.launcher.it;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import nokv.history.History;
import nokv.history.IsolationChecker;
import nokv.history.LinearizabilityChecker;
import nokv.history.ListAppendTransaction;
import nokv.history.RegisterOperation;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Redis clients of a cluster and their recorded results: operations on strings, on lists changed by MULTI, and on
 * accounts whose sum is constant. The keys are spread over the letters a to z, so that region bounds separate them.
 * Each key is replaced by a new one after a while, so that a long history is as easy to check as a short one.
 * Thread-safe.
 */
final class RedisWorkload {
  private static final int KEYS = 5;
  private static final int OPERATIONS_A_KEY = 300;
  private static final int ACCOUNTS = 6;
  private static final int EACH = 100;
  private static final int TIMEOUT_MILLIS = 20_000;
  private static final Pattern NOT_DONE = Pattern
      .compile("(CLUSTERDOWN|TRYAGAIN|LOADING|READONLY|MISCONF|EXECABORT) .*", Pattern.DOTALL);

  private final int port;
  private final History<RegisterOperation> strings = new History<>();
  private final History<ListAppendTransaction> lists = new History<>();
  private final AtomicLong values = new AtomicLong();
  private final AtomicLong operations = new AtomicLong();
  private final AtomicLong audits = new AtomicLong();

  RedisWorkload(int port) {
    this.port = port;
    try (Jedis jedis = RedisClients.connect(port, TIMEOUT_MILLIS)) {
      for (String account : accounts()) jedis.set(account, String.valueOf(EACH));
    }
  }

  private static String[] accounts() {
    var accounts = new String[ACCOUNTS];
    for (int i = 0; i < ACCOUNTS; i++) accounts[i] = (char) ('b' + i * 4) + ":account";
    return accounts;
  }

  private String key(String kind, int number) {
    return (char) ('a' + number * 5) + ":" + kind + operations.incrementAndGet() / (KEYS * OPERATIONS_A_KEY);
  }

  private String next() {
    return String.valueOf(values.incrementAndGet());
  }

  /**
   * Checks everything that was recorded; call it after all clients have ended.
   *
   * @return description of a violation, or null
   */
  String violation() {
    String string = LinearizabilityChecker.violation(strings.calls(), RegisterOperation::key, RegisterOperation.MODEL);
    return string != null ? string : IsolationChecker.violation(lists.calls(), IsolationChecker.Level.SERIALIZABLE);
  }

  @Override
  public String toString() {
    return "Redis clients: " + strings.calls().size() + " operations on strings, " + lists.calls().size()
        + " on lists, " + audits + " audits";
  }

  /** A client. Not thread-safe. */
  final class Client implements AutoCloseable {
    private final RandomGenerator random;
    private Jedis jedis;

    Client(RandomGenerator random) {
      this.random = random;
    }

    /**
     * Executes a random operation.
     *
     * @return false if no server was available
     */
    boolean step() {
      try {
        if (jedis == null) jedis = RedisClients.connect(port, TIMEOUT_MILLIS);
      } catch (JedisConnectionException unavailable) {
        return false;
      }
      int dice = random.nextInt(100);
      if (dice < 50) string(dice);
      else if (dice < 75) list();
      else if (dice < 90) transfer();
      else audit();
      return true;
    }

    private void string(int dice) {
      String key = key("string", random.nextInt(KEYS));
      String value = next();
      long begun = strings.begin();
      RegisterOperation attempted = dice < 20
          ? new RegisterOperation.Read(key, null)
          : new RegisterOperation.Write(key, value);
      try {
        if (dice < 20) attempted = new RegisterOperation.Read(key, jedis.get(key));
        else if (dice < 40) jedis.set(key, value);
        else attempted = new RegisterOperation.Exchange(key, jedis.setGet(key, value), value, true);
        strings.recordResult(begun, attempted);
      } catch (JedisDataException | JedisConnectionException e) {
        if (mayBeDone(e) && attempted instanceof RegisterOperation.Write) strings.recordUnknown(begun, attempted);
      }
    }

    /** Reads some lists, then appends a value to each. */
    private void list() {
      var keys = new ArrayList<String>();
      for (int i = 1 + random.nextInt(3); i > 0; i--) {
        String key = key("list", random.nextInt(KEYS));
        if (!keys.contains(key)) keys.add(key);
      }
      var puts = new ArrayList<ListAppendTransaction.Step>();
      long begun = lists.begin();
      try {
        var transaction = jedis.multi();
        for (String key : keys) transaction.lrange(key, 0, -1);
        for (String key : keys) {
          long value = values.incrementAndGet();
          puts.add(new ListAppendTransaction.AppendStep(key, value));
          transaction.rpush(key, String.valueOf(value));
        }
        List<Object> replies = transaction.exec();
        var steps = new ArrayList<ListAppendTransaction.Step>();
        for (int i = 0; i < keys.size(); i++) {
          steps.add(new ListAppendTransaction.ReadStep(keys.get(i),
              ((List<?>) replies.get(i)).stream().map(each -> Long.valueOf((String) each)).toList()));
        }
        steps.addAll(puts);
        lists.recordResult(begun, new ListAppendTransaction(ListAppendTransaction.Outcome.COMMITTED, steps));
      } catch (JedisDataException | JedisConnectionException e) {
        if (mayBeDone(e))
          lists.recordUnknown(begun, new ListAppendTransaction(ListAppendTransaction.Outcome.UNKNOWN, puts));
        else
          lists.recordResult(begun, new ListAppendTransaction(ListAppendTransaction.Outcome.ABORTED, puts));
      }
    }

    private void transfer() {
      String[] accounts = accounts();
      int from = random.nextInt(ACCOUNTS);
      int to = (from + 1 + random.nextInt(ACCOUNTS - 1)) % ACCOUNTS;
      int amount = 1 + random.nextInt(20);
      try {
        var transaction = jedis.multi();
        transaction.decrBy(accounts[from], amount);
        transaction.incrBy(accounts[to], amount);
        transaction.exec();
      } catch (JedisDataException | JedisConnectionException e) {
        mayBeDone(e);
      }
    }

    private void audit() {
      try {
        var balances = jedis.mget(accounts());
        if (balances.stream().mapToInt(Integer::parseInt).sum() != ACCOUNTS * EACH) {
          throw new AssertionError("the accounts have " + balances + ", expected a total of " + ACCOUNTS * EACH);
        }
        audits.incrementAndGet();
      } catch (JedisDataException | JedisConnectionException e) {
        mayBeDone(e);
      }
    }

    /** Returns true if a command that failed with this error may have been executed. */
    private boolean mayBeDone(RuntimeException failure) {
      close();
      String message = String.valueOf(failure.getMessage());
      if (failure instanceof JedisConnectionException || message.startsWith("ERR Outcome unknown")) return true;
      if (!NOT_DONE.matcher(message).matches()) throw new AssertionError("unexpected reply: " + message, failure);
      return false;
    }

    @Override
    public void close() {
      if (jedis != null) jedis.close();
      jedis = null;
    }
  }
}
