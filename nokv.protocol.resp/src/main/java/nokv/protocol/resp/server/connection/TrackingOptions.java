package nokv.protocol.resp.server.connection;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import nokv.protocol.resp.wire.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * The CLIENT TRACKING options of one connection. Confined to the connection's event loop, except final and volatile
 * fields.
 *
 * @see TrackingTable
 */
public final class TrackingOptions {
  /** Receives the invalidations instead of the connection itself; null = no redirection. */
  final @Nullable public Connection redirect;
  public final long redirectId;
  /** BCAST mode: the client is notified of all keys with certain prefixes, whether it has read them or not. */
  public final boolean broadcast;
  public final boolean optIn;
  public final boolean optOut;
  /** NOLOOP: the connection's own changes are not reported to it. */
  public final boolean noLoop;
  public final Set<ByteString> prefixes = new LinkedHashSet<>();
  /** Set by CLIENT CACHING for the next command or the transaction in progress. */
  public boolean cachingOverride;
  public volatile boolean redirectBroken;

  public TrackingOptions(@Nullable Connection redirect, long redirectId, Set<String> words) {
    this.redirect = redirect;
    this.redirectId = redirectId;
    this.broadcast = words.contains("BCAST");
    this.optIn = words.contains("OPTIN");
    this.optOut = words.contains("OPTOUT");
    this.noLoop = words.contains("NOLOOP");
  }

  /** Returns the memory that {@link Connection#keep} counts for the prefixes. */
  public long keptBytes() {
    return prefixes.stream().mapToLong(Session::keptBytes).sum();
  }

  /** Returns true if the keys that the next command reads are remembered. */
  public boolean remembersKeys() {
    return !broadcast && (optIn ? cachingOverride : !(optOut && cachingOverride));
  }

  public List<String> flags() {
    var flags = new ArrayList<>(List.of("on"));
    if (broadcast) flags.add("bcast");
    if (optIn) flags.add("optin");
    if (optIn && cachingOverride) flags.add("caching-yes");
    if (optOut) flags.add("optout");
    if (optOut && cachingOverride) flags.add("caching-no");
    if (noLoop) flags.add("noloop");
    if (redirectBroken) flags.add("broken_redirect");
    return flags;
  }
}
