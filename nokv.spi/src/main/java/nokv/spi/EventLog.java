package nokv.spi;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the events that concern an operator, as text: a new leader, a full disk, a store out of reach. Each event
 * is one line in the log of the process, and one entry of {@code GET /events} while it is among the last
 * {@value #MAX_EVENTS}. Thread-safe.
 *
 * <p>Report changes, not retries: {@link #problem} reports the same problem of the same part once, until
 * {@link #solved}.
 */
public final class EventLog {
  /** Number of events kept. */
  public static final int MAX_EVENTS = 1000;
  private static final int MAX_TEXT = 1000;
  private static final int MAX_PROBLEMS = 1000;
  private static final Map<Level, org.slf4j.event.Level> LOG_LEVELS = Map.of(Level.INFO, org.slf4j.event.Level.INFO,
      Level.WARNING, org.slf4j.event.Level.WARN, Level.ERROR, org.slf4j.event.Level.ERROR);
  private static final Logger LOG = LoggerFactory.getLogger("nokv.events");

  /** How urgent an event is. */
  public enum Level {
    /** Nothing to do. */
    INFO,
    /** Something does not work as it should, or soon will not. */
    WARNING,
    /** Data cannot be read or written. */
    ERROR
  }

  /**
   * One event.
   *
   * @param id greater than that of all earlier events, also of those before a restart
   * @param time when it was reported, to the second
   * @param level how urgent it is
   * @param kind what happened, in lower case with hyphens, such as {@code leader-changed}
   * @param text one sentence for the operator: what, where, and what to do
   */
  public record Event(long id, Instant time, Level level, String kind, String text) {}

  /** Lives here because environments that report to one log belong to one node. */
  final FailStop failStop = new FailStop(this);
  private final Clock clock;
  private final Deque<Event> events = new ArrayDeque<>();
  /** Kind of the present problem, by the part that has it. */
  private final Map<String, String> problems = new LinkedHashMap<>();
  private long lastId;

  /**
   * Creates an empty log.
   *
   * @param clock source of the events' times
   */
  public EventLog(Clock clock) {
    this.clock = clock;
  }

  /**
   * Reports an event.
   *
   * @param level how urgent it is
   * @param kind what happened, such as {@code leader-changed}
   * @param text one sentence for the operator
   */
  public void report(Level level, String kind, String text) {
    report(level, kind, text, null);
  }

  /**
   * Reports an event that an exception has caused.
   *
   * @param level how urgent it is
   * @param kind what happened, such as {@code read-only}
   * @param text one sentence for the operator, without the exception's message
   * @param cause logged with the text; the entry contains its message. Null = none
   */
  public void report(Level level, String kind, String text, @Nullable Throwable cause) {
    LOG.atLevel(LOG_LEVELS.get(level)).setCause(cause).log(text);
    keep(level, kind, cause == null ? text : text + ": " + cause);
  }

  /** Adds an event without logging it. */
  void keep(Level level, String kind, String text) {
    long now = clock.millis();
    synchronized (events) {
      lastId = Math.max(lastId + 1, now);
      if (events.size() == MAX_EVENTS) events.removeLast();
      events.addFirst(new Event(lastId, Instant.ofEpochMilli(now).truncatedTo(ChronoUnit.SECONDS), level, kind,
          text.length() <= MAX_TEXT ? text : text.substring(0, MAX_TEXT) + "…"));
    }
  }

  /**
   * Reports a problem, unless this part has it already.
   *
   * @param part what has the problem, such as {@code store 2}
   * @param level how urgent it is
   * @param kind the problem, such as {@code store-unreachable}
   * @param text one sentence for the operator
   */
  public void problem(String part, Level level, String kind, String text) {
    synchronized (problems) {
      if (kind.equals(problems.get(part))) return;
      if (problems.size() == MAX_PROBLEMS) problems.remove(problems.keySet().iterator().next());
      problems.put(part, kind);
    }
    report(level, kind, text);
  }

  /**
   * Reports that a part has no problem any more. Has no effect if it had none.
   *
   * @param part as given to {@link #problem}
   * @param kind the change, such as {@code store-reachable}
   * @param text one sentence for the operator
   */
  public void solved(String part, String kind, String text) {
    synchronized (problems) {
      if (problems.remove(part) == null) return;
    }
    report(Level.INFO, kind, text);
  }

  /**
   * Returns the events that are kept, the newest first.
   *
   * @param id returns only events with a greater id
   * @return a copy
   */
  public List<Event> after(long id) {
    synchronized (events) {
      return events.stream().takeWhile(event -> event.id > id).toList();
    }
  }
}
