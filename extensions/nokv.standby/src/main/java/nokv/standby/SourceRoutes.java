package nokv.standby;

import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import nokv.api.CorruptException;
import nokv.api.FeedEndedException;
import nokv.api.InvalidArgumentException;
import nokv.api.KvStore;
import nokv.runtime.standby.StandbyRecord;
import nokv.runtime.version.FormatLevel;
import nokv.runtime.version.PreviousRelease;
import nokv.service.AdminRequest;
import nokv.service.AdminResponse;
import nokv.service.AdminRoute;
import nokv.service.AdminRoute.Access;
import nokv.service.JsonTrees;
import nokv.service.OpenResources;
import nokv.spi.Environment;

/** The routes by which standbys read this store, see {@code docs/reference/formats/standby.md}. */
final class SourceRoutes implements AutoCloseable {
  static final String READ = "/standby/read";
  static final String DROP_FEED = "/standby/drop-feed";
  static final int ENDED = 410;

  private final KvStore store;
  private final BooleanSupplier encrypted;
  private final Environment environment;
  /** By {@link Source.Request#follower}. */
  private final OpenResources<Sender> senders;

  SourceRoutes(KvStore store, BooleanSupplier encrypted, Environment environment) {
    this.encrypted = encrypted;
    this.store = store;
    this.environment = environment;
    senders = new OpenResources<>(environment, Sender::close);
  }

  List<AdminRoute> routes() {
    return List.of(new AdminRoute("POST", READ, Access.DATA, this::read),
        new AdminRoute("POST", DROP_FEED, Access.DATA, request -> {
          StandbyRecord standby = parse(request).standby();
          new SourceFeed(store, standby).drop();
          return AdminResponse.json(200, Map.of("dropped", standby.feed()));
        }));
  }

  private AdminResponse read(AdminRequest received) {
    Source.Request request = parse(received);
    if (Boolean.TRUE.equals(received.json().get("plain")) && encrypted.getAsBoolean()) throw CopyEncryption.refusal();
    try {
      return new AdminResponse(200, "application/octet-stream", sender(request.follower()).read(request).encode());
    } catch (FeedEndedException e) {
      return AdminResponse.text(ENDED, e.getMessage() + "\n");
    }
  }

  private synchronized Sender sender(long follower) {
    Sender sender = senders.get(follower);
    if (sender != null) return sender;
    sender = new Sender(store, environment, Sender.PAGE_BYTES);
    senders.keep(follower, sender);
    return sender;
  }

  /** Returns the body of a request. */
  static String format(Source.Request request, boolean plain) {
    return JsonTrees.write(Map.of("standby", Base64.getEncoder().encodeToString(request.standby().encode()),
        "follower", request.follower(), "page", request.page(), "acknowledged", request.acknowledged(), "waits",
        request.waits(), "level", FormatLevel.CURRENT, "plain", plain));
  }

  private static Source.Request parse(AdminRequest request) {
    request.requireKnown(List.of(), List.of("standby", "follower", "page", "acknowledged", "waits", "level", "plain"));
    Map<String, Object> body = request.json();
    if (!(body.get("standby") instanceof String standby && body.get("page") instanceof Integer page
        && body.get("follower") instanceof Number follower
        && body.get("acknowledged") instanceof Number acknowledged && body.get("waits") instanceof Boolean waits)) {
      throw notOfAStandby(request);
    }
    if (!body.containsKey("level")) throw new InvalidArgumentException(PreviousRelease.refusal("the standby"));
    try {
      return new Source.Request(StandbyRecord.decode(Base64.getDecoder().decode(standby)), follower.longValue(), page,
          acknowledged.longValue(), waits);
    } catch (IllegalArgumentException | CorruptException e) {
      throw notOfAStandby(request);
    }
  }

  private static InvalidArgumentException notOfAStandby(AdminRequest request) {
    return new InvalidArgumentException(request.path() + " is for standbys; start one with the option standby.source");
  }

  @Override
  public void close() {
    senders.close();
  }
}
