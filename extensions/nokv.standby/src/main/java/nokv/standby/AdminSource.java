package nokv.standby;

import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import nokv.admin.client.AdminClient;
import nokv.admin.client.AdminLink;
import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.UnavailableException;
import nokv.runtime.standby.StandbyRecord;
import nokv.service.AdminResponse;

/** A node or gateway, reached through its {@link SourceRoutes}. */
final class AdminSource implements Source {
  /** For a source without heartbeats: long enough for a page behind many deleted keys. */
  private static final Duration READ_TIMEOUT = Duration.ofMinutes(2);

  private final AdminClient client;
  private final boolean plain;
  private final Executor io;
  private final Set<FutureTask<?>> running = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;
  private volatile boolean demandsLogin;

  /**
   * @param plain see {@link CopyEncryption#wouldExpose}
   * @param io runs each request in a virtual thread, whose interruption closes the socket
   */
  AdminSource(AdminLink link, String password, boolean plain, Executor io) {
    this.plain = plain;
    this.client = AdminClient.of(link, password, READ_TIMEOUT);
    this.io = io;
  }

  @Override
  public Page read(Request request) {
    return Page.decode(post(SourceRoutes.READ, request));
  }

  @Override
  public void dropFeed(StandbyRecord standby) {
    post(SourceRoutes.DROP_FEED, new Request(standby, 0, 0, 0, false));
  }

  private byte[] post(String path, Request request) {
    AdminResponse response = await(new FutureTask<>(() -> client.post(path, SourceRoutes.format(request, plain))));
    if (response.status() == HttpURLConnection.HTTP_OK) {
      demandsLogin = false;
      return response.body();
    }
    if (response.status() == HttpURLConnection.HTTP_UNAUTHORIZED) demandsLogin = true;
    String text = new String(response.body(), StandardCharsets.UTF_8).strip().lines().findFirst().orElse("");
    throw switch (response.status()) {
      case HttpURLConnection.HTTP_BAD_REQUEST -> new InvalidArgumentException(text);
      case SourceRoutes.ENDED -> new FeedEndedException(text, 0);
      case HttpURLConnection.HTTP_UNAUTHORIZED -> new ConfigException("the password is wrong or missing; set "
          + "standby.password to the source's metrics.password or, without one, the password of a Redis user "
          + "with every permission");
      case HttpURLConnection.HTTP_NOT_FOUND -> new UnavailableException(
          "it is still starting, or it is no node or gateway of a release with standbys");
      default -> new BusyException("it answers with status " + response.status() + ": " + text);
    };
  }

  private AdminResponse await(FutureTask<AdminResponse> request) {
    running.add(request);
    try {
      if (closed) request.cancel(true);
      else io.execute(request);
      return request.get();
    } catch (ExecutionException e) {
      throw new UnavailableException("no admin endpoint responds on " + client.address() + " (" + e.getCause() + ")");
    } catch (CancellationException e) {
      throw new ClosedException("the connection to the source was closed", e);
    } catch (InterruptedException e) {
      request.cancel(true);
      Thread.currentThread().interrupt();
      throw new ClosedException("interrupted while waiting for the source", e);
    } finally {
      running.remove(request);
    }
  }

  @Override
  public boolean demandsLogin() {
    return demandsLogin;
  }

  @Override
  public void close() {
    closed = true;
    for (FutureTask<?> request : running) request.cancel(true);
  }
}
