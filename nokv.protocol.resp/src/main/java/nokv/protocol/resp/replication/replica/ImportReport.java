package nokv.protocol.resp.replication.replica;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/** Counts the applied keys and commands of another Redis, and those left out by reason. Thread-safe. */
public final class ImportReport {
  /** Maximum number of different reasons; all further ones count as {@code other}. */
  private static final int MAX_REASONS = 100;
  /** The only reason that is no omission, because the operator has asked for it. */
  static final String EXISTING_KEYS = "existing keys";

  private final AtomicLong keys = new AtomicLong();
  private final AtomicLong commands = new AtomicLong();
  private final Map<String, Long> leftOut = new LinkedHashMap<>();
  private volatile boolean streaming;
  private volatile String loss = "";

  void countKey() {
    keys.incrementAndGet();
  }

  void countCommand() {
    commands.incrementAndGet();
  }

  /** Resets all counts, because a new snapshot replaces all data. */
  synchronized void reset() {
    keys.set(0);
    commands.set(0);
    leftOut.clear();
    streaming = false;
    loss = "";
  }

  /**
   * Starts to record losses, after the snapshot.
   *
   * @param earlierLoss the loss in {@link ReplicaState}; empty = none
   */
  void beginStream(String earlierLoss) {
    streaming = true;
    if (loss.isEmpty()) loss = earlierLoss;
  }

  /** Records a command of the stream that was not applied, so that the data differ from those of the primary. */
  void recordLoss(String command) {
    if (streaming && loss.isEmpty()) loss = command;
  }

  /** Returns the first command of the stream that was not applied, with the reason; empty = there is none. */
  String loss() {
    return loss;
  }

  /** Counts something that was left out. */
  synchronized void leaveOut(String reason) {
    leftOut.merge(leftOut.size() < MAX_REASONS || leftOut.containsKey(reason) ? reason : "other", 1L, Long::sum);
  }

  /** Counts what an earlier run has left out of the same copy. */
  synchronized void addEarlier(long count) {
    if (count > 0) leftOut.put("before a restart, whose log has the reasons", count);
  }

  synchronized long leftOutCount() {
    return leftOut.values().stream().mapToLong(Long::longValue).sum();
  }

  /** Returns the counts and reasons of what the copy lacks; empty = nothing. */
  synchronized String omissions() {
    return leftOut.entrySet().stream().filter(reason -> !reason.getKey().equals(EXISTING_KEYS))
        .map(reason -> reason.getValue() + " " + reason.getKey()).collect(Collectors.joining("; "));
  }

  /** Returns the number of keys that were read from a snapshot. */
  public long keys() {
    return keys.get();
  }

  /** Returns the number of commands that were executed. */
  public long commands() {
    return commands.get();
  }

  /** Returns how often each reason occurred. */
  public synchronized Map<String, Long> leftOut() {
    return new LinkedHashMap<>(leftOut);
  }
}
