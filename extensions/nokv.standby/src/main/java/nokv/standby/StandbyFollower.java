package nokv.standby;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import nokv.api.BusyException;
import nokv.api.ConfigException;
import nokv.api.ConflictException;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.standby.StandbyRecord.Phase;
import nokv.runtime.standby.StandbyStore;
import nokv.service.Failures;
import nokv.spi.Environment;
import nokv.spi.EventLog;
import org.jspecify.annotations.Nullable;

/** Requests pages from a source and applies them, until it is stopped. Repeats after any failure. Thread-safe. */
final class StandbyFollower {
  /**
   * A position is acknowledged when it has been stored for this long. So the feed of an idle source is seldom written,
   * and a standby without synced writes can continue after it has lost its last commits.
   */
  private static final long ACKNOWLEDGE_NANOS = Duration.ofSeconds(5).toNanos();
  /** Time without an answer after which the source counts as unreachable. */
  private static final Duration SILENCE = Duration.ofSeconds(10);
  private static final long MIN_RETRY_MILLIS = 100;
  /** Above a second, so that a wrong password does not lock other clients on this machine out of the source. */
  private static final long MAX_RETRY_MILLIS = 3_000;
  /** Interval in which a gateway checks if another one still follows. */
  private static final long TURN_MILLIS = 500;
  private static final Duration PROMOTION_POLL = Duration.ofMillis(100);
  private static final String PART = "standby";

  private final StandbyStore standby;
  private final RoundApplier applier;
  private final SourceWatch facts;
  private final Source source;
  private final String name;
  private final long id;
  private final Environment environment;
  private final CompletableFuture<@Nullable Void> stopped = new CompletableFuture<>();
  private final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
  private final CompletableFuture<@Nullable Throwable> firstAnswer = new CompletableFuture<>();
  /** Completed by the next round that begins, if it reaches the present or the source fails. */
  private volatile @Nullable CompletableFuture<@Nullable Throwable> catchingUp;
  private volatile CompletableFuture<@Nullable Void> pause = new CompletableFuture<>();
  /** Of the last step; null = it has succeeded. */
  private volatile @Nullable Throwable failure;
  /** Of the last request; null = it has succeeded, or none has ended since a promotion began. */
  private volatile @Nullable Throwable sourceFailure;
  /** True if a request has succeeded since a promotion began. */
  private volatile boolean answered;
  private volatile boolean requesting;
  private volatile long requestedNanos;
  /** How far the source's time is ahead of the standby's. */
  private volatile long offsetMillis;

  // Used by the running task only
  private boolean recovered;
  /** The standby's position at the last failure. */
  private long failedVersion;
  private long acknowledged;
  private long nextAcknowledged;
  private long acknowledgedNanos;
  private @Nullable CompletableFuture<@Nullable Throwable> awaitsRound;

  StandbyFollower(StandbyStore standby, RoundApplier applier, SourceWatch facts, Source source, String name,
      Environment environment) {
    this.standby = standby;
    this.applier = applier;
    this.facts = facts;
    this.source = source;
    this.name = name;
    this.environment = environment;
    acknowledgedNanos = environment.clock().nanos();
    id = environment.random().getAsLong();
  }

  /** Starts to follow. Returns a stage that completes with the failure of the first request, or with null. */
  CompletableFuture<@Nullable Throwable> start() {
    environment.failStop().executor("the standby", environment.io()).execute(this::run);
    return firstAnswer.copy();
  }

  private void run() {
    try {
      for (long retryMillis = MIN_RETRY_MILLIS; !stopped.isDone();) {
        var retry = new CompletableFuture<@Nullable Void>();
        pause = retry;
        if (stopped.isDone()) return;
        long pauseMillis;
        try {
          pauseMillis = step() ? 0 : TURN_MILLIS;
          retryMillis = MIN_RETRY_MILLIS;
        } catch (RuntimeException | OutOfMemoryError e) {
          if (stopped.isDone() || standby.record().phase() == Phase.PROMOTED) return;
          recovered = false;
          // A conflict means that another process has taken over.
          if (!(e instanceof ConflictException)) onFailure(e);
          pauseMillis = retryMillis;
          retryMillis = Math.min(2 * retryMillis, MAX_RETRY_MILLIS);
        }
        if (pauseMillis == 0) continue;
        var timer = environment.timer().schedule(Duration.ofMillis(pauseMillis), () -> retry.complete(null));
        retry.join();
        timer.cancel();
      }
    } finally {
      ended.complete(null);
    }
  }

  /** Applies one page. Returns false if that is not the task of this process. */
  private boolean step() {
    if (!recovered) {
      recovered = applier.recover(catchingUp instanceof CompletableFuture<?> wait && !wait.isDone());
      if (recovered) facts.onTakeOver();
    }
    StandbyRecord before = standby.record();
    if (!recovered || before.phase() == Phase.PROMOTED) {
      firstAnswer.complete(null);
      facts.onHandOver();
      // Another process may only be applying a backlog, without the source.
      if (before.position().version() != failedVersion || before.phase() == Phase.COPYING) onSuccess();
      return false;
    }
    if (environment.clock().nanos() - acknowledgedNanos >= ACKNOWLEDGE_NANOS) {
      acknowledgedNanos = environment.clock().nanos();
      acknowledged = nextAcknowledged;
      nextAcknowledged = before.position().version();
    }
    if (applier.pages() == 0) awaitsRound = catchingUp;
    boolean waits = firstAnswer.isDone() && (awaitsRound == null || awaitsRound.isDone());
    long sentMillis = standby.now();
    Page page = request(new Source.Request(before, id, applier.pages(), acknowledged, waits));
    offsetMillis = page.sourceMillis() - standby.now();
    facts.onAnswer(sentMillis, page.sourceMillis(), standby.now());
    firstAnswer.complete(null);
    applier.apply(page);
    onSuccess();
    if (before.phase() == Phase.COPYING && page.kind() != Page.Kind.PART) {
      environment.events().report(EventLog.Level.INFO, "standby-follows",
          "the first copy of " + name + " is complete; clients may read");
    }
    if (awaitsRound != null && page.kind() == Page.Kind.CURRENT) awaitsRound.complete(null);
    return true;
  }

  private void onSuccess() {
    failure = null;
    environment.events().solved(PART, "standby-follows", "following " + name + " again");
  }

  private Page request(Source.Request request) {
    requestedNanos = environment.clock().nanos();
    requesting = true;
    var silence = environment.timer().schedule(SILENCE, () -> report("standby-link-down", silenceText()));
    try {
      Page page = source.read(request);
      sourceFailure = null;
      answered = true;
      return page;
    } catch (RuntimeException e) {
      sourceFailure = e;
      if (source.demandsLogin()) facts.onLoginRefused();
      // A promotion is refused at once only if waiting would not help.
      boolean passes = e instanceof BusyException || e instanceof ConflictException;
      if (awaitsRound != null && !passes) awaitsRound.complete(e);
      throw e;
    } finally {
      silence.cancel();
      requesting = false;
    }
  }

  private void onFailure(Throwable error) {
    boolean isNew = failure == null || !String.valueOf(failure.getMessage()).equals(error.getMessage());
    failure = error;
    failedVersion = standby.record().position().version();
    String kind = switch (error) {
      case FeedEndedException _ -> "standby-feed-ended";
      case ConfigException _,InvalidArgumentException _ -> "standby-refused";
      default -> "standby-link-down";
    };
    // A defect is logged with its stack trace.
    if (isNew && !(error instanceof NoKVException)) {
      environment.events().report(EventLog.Level.ERROR, kind, "cannot follow " + name, error);
    }
    report(kind, describe(error));
    firstAnswer.complete(error);
  }

  private void report(String kind, String text) {
    environment.events().problem(PART, hasEnded() ? EventLog.Level.ERROR : EventLog.Level.WARNING, kind, text);
  }

  private String describe(Throwable error) {
    return "cannot follow " + name + ": " + Failures.describe(error);
  }

  private String silenceText() {
    return "cannot follow " + name + ": it has not answered for " + SILENCE.toSeconds() + " s";
  }

  /** Returns why no changes arrive, or null if they do. */
  @Nullable
  String problem() {
    if (failure instanceof Throwable error) return describe(error);
    return isSilent(SILENCE) ? silenceText() : null;
  }

  private boolean isSilent(Duration time) {
    return requesting && environment.clock().nanos() - requestedNanos > time.toNanos();
  }

  /** Returns true if the source no longer has the changes that this standby needs. */
  boolean hasEnded() {
    return failure instanceof FeedEndedException;
  }

  /** Returns how far the source's time is ahead of the standby's. */
  long offsetMillis() {
    return offsetMillis;
  }

  /**
   * Waits until everything is applied that the source has committed before this call.
   *
   * @param limit counts from the end of a backlog that is being applied
   * @return null if it is, or if another process has promoted the standby; otherwise why the source did not deliver it
   * @throws NoKVException if the source answers, but its changes are not applied within the limit
   */
  @Nullable
  String catchUp(Duration limit) {
    var result = new CompletableFuture<@Nullable Throwable>();
    long version = standby.record().position().version();
    Throwable earlier = failure;
    sourceFailure = null;
    answered = false;
    catchingUp = result;
    pause.complete(null);
    long began = environment.clock().nanos();
    while (!await(result, PROMOTION_POLL)) {
      StandbyRecord record = standby.record();
      long now = environment.clock().nanos();
      if (record.phase() == Phase.PROMOTED) result.complete(null);
      boolean applies = record.phase() == Phase.APPLYING && record.position().version() == version;
      if (applies && (failure == null || Objects.equals(failure, earlier))) began = now;
      if (now - began > limit.toNanos() && result.cancel(false)) return explainLag(limit);
    }
    return result.join() instanceof Throwable error ? describe(error) : null;
  }

  private String explainLag(Duration limit) {
    if (isSilent(limit.dividedBy(2))) return name + " does not answer";
    if (!answered && sourceFailure instanceof Throwable error) return describe(error);
    long millis = standby.now() + offsetMillis - Timestamp.physicalMillis(standby.record().position().version());
    throw new NoKVException("not promoted: this standby is still " + millis / 1000 + " s behind " + name
        + (failure instanceof Throwable error ? " (" + Failures.describe(error) + ")" : "")
        + ". Repeat this when it has caught up, or add --as-is to go on without the last writes");
  }

  /** Returns true if a future completes within a time. */
  static boolean await(CompletableFuture<?> future, Duration limit) {
    return future.handle((result, error) -> true).completeOnTimeout(false, limit.toNanos(), TimeUnit.NANOSECONDS)
        .join();
  }

  /** Requests no further page. */
  void stop() {
    stopped.complete(null);
    pause.complete(null);
  }

  /** Waits for the end after {@link #stop} and the closing of the source. */
  void awaitEnd() {
    ended.join();
  }
}
