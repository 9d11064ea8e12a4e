package nokv.backup.s3.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import nokv.api.ClosedException;
import nokv.spi.Environment;
import nokv.spi.Options;
import nokv.spi.VfsException;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * Runs requests with a timeout and retries. The SDK's own retries would not cover the body of a download, and give up
 * after some failures in a row, such as the restart of a server. Each attempt has a virtual thread, because only an
 * interrupt of one ends a write to a silent socket. Thread-safe.
 */
final class Requests implements AutoCloseable {
  /** A server that has never answered mostly has a wrong address. */
  private static final Duration FIRST_CONTACT = Duration.ofSeconds(5);
  private static final long FIRST_PAUSE_MILLIS = 100;
  private static final long MAX_PAUSE_MILLIS = 10_000;
  private static final Set<String> TEMPORARY_CODES = Set.of("InternalError", "SlowDown", "RequestTimeout", "BadDigest",
      "IncompleteBody", "ConditionalRequestConflict", "OperationAborted");
  private static final String CERTIFICATE_ADVICE = "; the server's certificate must be valid for this host name. If "
      + "your own authority has issued it, name a key store with that in NOKV_OPTS: -Djavax.net.ssl.trustStore=FILE "
      + "-Djavax.net.ssl.trustStorePassword=PASSWORD";
  private static final String PROXY_ADVICE = "; give HTTPS_PROXY a proxy that needs no login, or add the host to "
      + "NO_PROXY";

  private final Environment environment;
  private final String server;
  private final Duration timeout;
  private final Duration retryFor;
  private final Set<Future<?>> running = ConcurrentHashMap.newKeySet();
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile boolean answered;

  /** @param server names it in messages */
  Requests(Environment environment, Options options, String server) {
    this.environment = environment;
    this.server = server;
    timeout = options.duration("timeout");
    retryFor = options.duration("retry_for");
  }

  /**
   * Returns the result of a request, which must be harmless to repeat.
   *
   * @param action such as {@code read}
   * @throws VfsException if it has failed for good
   */
  <T> T run(String action, String path, Callable<T> request) {
    long begun = environment.clock().nanos();
    long firstFailure = 0;
    try {
      for (int attempt = 0;; attempt++) {
        Throwable failure;
        try {
          T result = attempt(request);
          answered = true;
          return result;
        } catch (ExecutionException e) {
          failure = Objects.requireNonNull(e.getCause());
        } catch (TimeoutException e) {
          failure = new IOException("no answer within backup_s3.timeout");
        }
        if (failure instanceof S3Exception) answered = true;
        long now = environment.clock().nanos();
        if (attempt == 0) firstFailure = now;
        boolean mayRetry = now - firstFailure < retryFor.toNanos()
            && (answered || now - begun < FIRST_CONTACT.toNanos());
        if (!mayRetry || !isTemporary(failure)) throw describe(action, path, failure);
        long pause = Math.min(MAX_PAUSE_MILLIS, FIRST_PAUSE_MILLIS << Math.min(attempt, Short.SIZE));
        // At random, so that throttled requests do not come back together.
        pause -= Math.floorMod(environment.random().getAsLong(), pause / 2);
        if (closed.await(pause, TimeUnit.MILLISECONDS)) break;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (CancellationException | RejectedExecutionException _) {
      // This object or the environment was closed.
    }
    throw new ClosedException("the request to " + action + " s3://" + path + " was stopped");
  }

  private <T> T attempt(Callable<T> request) throws ExecutionException, InterruptedException, TimeoutException {
    var task = new FutureTask<>(request);
    running.add(task);
    try {
      if (closed.getCount() == 0) throw new CancellationException();
      environment.io().execute(task);
      return task.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } finally {
      task.cancel(true);
      running.remove(task);
    }
  }

  private static boolean isTemporary(Throwable failure) {
    if (!(failure instanceof S3Exception answer)) {
      return failure instanceof SdkClientException || failure instanceof IOException
          || failure instanceof UncheckedIOException;
    }
    int status = answer.statusCode();
    return status >= 500 && !isNotImplemented(answer) || status == 429 || status == 408
        || TEMPORARY_CODES.contains(code(answer));
  }

  /** Servers send this error with different statuses. */
  static boolean isNotImplemented(S3Exception answer) {
    return answer.statusCode() == 501 || code(answer).equals("NotImplemented");
  }

  /** Returns the error code, or an empty text. */
  static String code(S3Exception answer) {
    return answer.awsErrorDetails() == null ? "" : Objects.requireNonNullElse(answer.awsErrorDetails().errorCode(), "");
  }

  private RuntimeException describe(String action, String path, Throwable failure) {
    if (failure instanceof Error error) throw error;
    if (failure instanceof VfsException known) return known;
    String what = "cannot " + action + " s3://" + path + " at " + server + ": ";
    if (!(failure instanceof S3Exception answer)) {
      Throwable root = failure;
      String advice = "; check backup_s3.endpoint, the network and the server";
      for (; root.getCause() != null; root = root.getCause()) {
        if (root.getCause() instanceof CertificateException) advice = CERTIFICATE_ADVICE;
      }
      if (String.valueOf(root.getMessage()).contains("through proxy")) advice = PROXY_ADVICE;
      return new VfsException(VfsException.Cause.IO, what + root.getClass().getSimpleName() + ": " + root.getMessage()
          + advice, null);
    }
    String code = code(answer);
    String message = answer.awsErrorDetails() == null ? null : answer.awsErrorDetails().errorMessage();
    String text = what + "status " + answer.statusCode() + (code.isEmpty() ? "" : " " + code)
        + (message == null ? "" : " (" + message + ")") + advice(answer.statusCode(), code);
    var cause = code.equals("NoSuchKey") ? VfsException.Cause.NOT_FOUND : VfsException.Cause.IO;
    return new VfsException(cause, text, null);
  }

  private static String advice(int status, String code) {
    return switch (code) {
      case "NoSuchBucket" -> "; create the bucket, or correct its name";
      case "PermanentRedirect", "AuthorizationHeaderMalformed" -> "; set backup_s3.region to that of the bucket";
      case "RequestTimeTooSkewed" -> "; correct the clock of this machine";
      case "InvalidObjectState" -> "; bring the object back from its archive";
      default -> status == 401 || status == 403 ? "; check the credentials and their permissions" : "";
    };
  }

  /** Ends the requests in progress, and refuses further ones. */
  @Override
  public void close() {
    closed.countDown();
    for (Future<?> task : running) task.cancel(true);
  }
}
