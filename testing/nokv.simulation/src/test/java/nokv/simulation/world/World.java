package nokv.simulation.world;

import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The time and the order of all events of one history. One event runs at a time, and only the seed decides which.
 * Times are nanoseconds. Not thread-safe, but any number of worlds can run side by side.
 */
public final class World {
  public static final long MICRO = 1_000;
  public static final long MILLI = 1_000 * MICRO;
  public static final long SECOND = 1_000 * MILLI;

  /** Sees the calls of the methods that the {@link RewritingLoader} was told to watch. */
  @FunctionalInterface
  public interface Watcher {
    /**
     * Called at the start of a method. Must not block.
     *
     * @param site the number of the method
     * @param argument the first one that is an object
     */
    void onCall(int site, SimulatedProcess process, @Nullable Object receiver, @Nullable Object argument);
  }

  /** Something that happens at a time. */
  public static final class Event implements Comparable<Event> {
    private final long time;
    private final long number;
    private @Nullable Runnable action;

    private Event(long time, long number, Runnable action) {
      this.time = time;
      this.number = number;
      this.action = action;
    }

    public void cancel() {
      action = null;
    }

    @Override
    public int compareTo(Event other) {
      return time != other.time ? Long.compare(time, other.time) : Long.compare(number, other.number);
    }
  }

  public final RandomGenerator random;
  public final Trace trace;
  public final SimulatedNetwork network = new SimulatedNetwork(this);
  public Watcher watcher = (site, process, receiver, argument) -> {};
  final Locks locks = new Locks();
  final Fiber.Pool fibers = new Fiber.Pool();
  private final PriorityQueue<Event> events = new PriorityQueue<>();
  private long now;
  private long scheduled;
  private long fingerprint;
  private boolean ended;
  private String context = "";
  private @Nullable AssertionError violation;

  public World(long seed, Trace trace) {
    random = new SplittableRandom(seed);
    this.trace = trace;
  }

  public long now() {
    return now;
  }

  /** Draws a number of which each order of magnitude between the bounds is equally likely. */
  public long between(long least, long most) {
    return Math.round(least * Math.pow((double) most / least, random.nextDouble()));
  }

  public boolean oneIn(int cases) {
    return random.nextInt(cases) == 0;
  }

  /** Runs an action that does not block, outside of all processes. */
  public Event after(long delay, Runnable action) {
    var event = new Event(now + delay, scheduled++, action);
    events.add(event);
    return event;
  }

  /**
   * Runs events until {@link #end}.
   *
   * @throws AssertionError the first violation
   */
  public void run() {
    try {
      while (!ended) run(events.remove());
    } finally {
      end();
      fibers.close();
      SimulatedEventLoop.forgetResolvers();
    }
    if (violation != null) throw violation;
  }

  private void run(Event event) {
    if (!(event.action instanceof Runnable action)) return;
    now = event.time;
    fingerprint = Long.rotateLeft(fingerprint, 7) * 0x9E3779B97F4A7C15L + now + event.number;
    action.run();
  }

  public void end() {
    ended = true;
    trace.close();
  }

  /** Ends the history after the present event. An exception would not do, because the product may catch it. */
  public void fail(String what) {
    fail(what, null);
  }

  public void fail(String what, @Nullable Throwable cause) {
    if (ended) return;
    violation = new AssertionError(context + what, cause);
    end();
  }

  /** Runs checks whose failures begin with a text. */
  public void explainFailures(String text, Runnable checks) {
    context = text;
    checks.run();
    context = "";
  }

  /** Adds an event to the trace. It becomes text only if it is printed. */
  public void note(Object where, Object what) {
    trace.note(now, where, what);
  }

  /** Like {@link #note}, for frequent events, which must not displace the others. */
  public void detail(Object where, Object what) {
    trace.detail(now, where, what);
  }

  /** Returns a hash of the times of all events so far. */
  public long fingerprint() {
    return fingerprint;
  }
}
