package nokv.protocol.resp.server.events;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import nokv.protocol.resp.commands.acl.AclSelector;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.server.connection.Connection;
import nokv.protocol.resp.server.connection.Connections;
import nokv.protocol.resp.server.connection.Session;
import nokv.protocol.resp.server.connection.TrackingOptions;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.RedisNumbers;
import nokv.protocol.resp.wire.ReplyWriter;
import org.jspecify.annotations.Nullable;

/** The subcommands of CLIENT that control tracking. */
public record TrackingCommands(TrackingTable tracking, Connections connections) {
  public void bind(CommandTableBuilder commands) {
    commands.add("client|caching", TrackingCommands::caching);
    commands.add("client|getredir", TrackingCommands::getredir);
    commands.add("client|tracking", this::tracking);
    commands.add("client|trackinginfo", TrackingCommands::trackinginfo);
  }

  private void tracking(Call call) {
    var words = new LinkedHashSet<String>();
    var prefixes = new ArrayList<ByteString>();
    Connection redirect = null;
    long redirectId = 0;
    for (var args = call.reader(3); args.hasNext();) {
      String word = args.nextUpper();
      switch (word) {
        case "BCAST", "OPTIN", "OPTOUT", "NOLOOP" -> words.add(word);
        case "REDIRECT" -> {
          byte[] id = args.next();
          if (redirect != null) throw new RedisError("ERR A client can only redirect to a single other client");
          redirectId = RedisNumbers.parseInteger(id);
          redirect = findConnection(redirectId);
        }
        case "PREFIX" -> prefixes.add(new ByteString(args.next()));
        default -> throw RedisError.SYNTAX;
      }
    }
    Session session = Session.of(call);
    var wanted = new TrackingOptions(redirect, redirectId, words);
    if (call.either(2, "OFF", "ON")) tracking.stop(session.connection);
    else tracking.start(session.connection, checkOptions(session.tracking, wanted, prefixes));
    call.reply().ok();
  }

  private Connection findConnection(long id) {
    for (Connection each : connections.all()) if (each.isAdmitted() && each.session().id == id) return each;
    throw new RedisError("ERR The client ID you want redirect to does not exist");
  }

  /**
   * Checks the new options and adds the existing prefixes.
   *
   * @throws RedisError if the options contradict each other or the current mode
   */
  private static TrackingOptions checkOptions(
      @Nullable TrackingOptions before, TrackingOptions wanted, List<ByteString> prefixes) {
    if (!wanted.broadcast && !prefixes.isEmpty()) {
      throw new RedisError("ERR PREFIX option requires BCAST mode to be enabled");
    }
    if (before != null && before.broadcast != wanted.broadcast) {
      throw new RedisError(
          "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
              + "with a different mode.");
    }
    if (wanted.broadcast && (wanted.optIn || wanted.optOut)) {
      throw new RedisError("ERR OPTIN and OPTOUT are not compatible with BCAST");
    }
    if (wanted.optIn && wanted.optOut) throw new RedisError("ERR You can't specify both OPTIN mode and OPTOUT mode");
    if (before != null && (wanted.optIn && before.optOut || wanted.optOut && before.optIn)) {
      throw new RedisError(
          "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
              + "with a different mode.");
    }
    Set<ByteString> existing = before == null ? Set.of() : before.prefixes;
    checkOverlaps(existing, prefixes);
    wanted.prefixes.addAll(existing);
    wanted.prefixes.addAll(prefixes);
    if (wanted.broadcast && wanted.prefixes.isEmpty()) wanted.prefixes.add(new ByteString(new byte[0]));
    return wanted;
  }

  /** Among prefixes that do not overlap, a new one can overlap only with its neighbours in byte order. */
  private static void checkOverlaps(Set<ByteString> existing, List<ByteString> provided) {
    var sorted = new TreeSet<ByteString>(Comparator.comparing(ByteString::bytes, Arrays::compareUnsigned));
    sorted.addAll(existing);
    for (ByteString prefix : provided) {
      for (ByteString other : Arrays.asList(sorted.floor(prefix), sorted.ceiling(prefix))) {
        if (other == null) continue;
        if (existing.contains(other)) checkOverlap(prefix, other, "an existing");
        else checkOverlap(other, prefix, "another provided");
      }
      sorted.add(prefix);
    }
  }

  private static void checkOverlap(ByteString prefix, ByteString other, String which) {
    if (!TrackingTable.startsWith(prefix.bytes(), other.bytes())
        && !TrackingTable.startsWith(other.bytes(), prefix.bytes())) {
      return;
    }
    throw new RedisError("ERR Prefix '" + AclSelector.text(prefix.bytes()) + "' overlaps with " + which + " prefix '"
        + AclSelector.text(other.bytes()) + "'. Prefixes for a single client must not overlap.");
  }

  private static void caching(Call call) {
    TrackingOptions tracking = Session.of(call).tracking;
    if (tracking == null) {
      throw new RedisError(
          "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode "
              + "enabled");
    }
    boolean yes = call.either(2, "YES", "NO");
    if (yes && !tracking.optIn) {
      throw new RedisError("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
    }
    if (!yes && !tracking.optOut) {
      throw new RedisError("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
    }
    tracking.cachingOverride = true;
    call.reply().ok();
  }

  private static void getredir(Call call) {
    TrackingOptions tracking = Session.of(call).tracking;
    call.reply().integer(tracking == null ? -1 : tracking.redirectId);
  }

  private static void trackinginfo(Call call) {
    TrackingOptions tracking = Session.of(call).tracking;
    ReplyWriter reply = call.reply();
    List<String> flags = tracking == null ? List.of("off") : tracking.flags();
    reply.map(3);
    reply.field("flags").set(flags.size());
    for (String flag : flags) reply.bulk(flag);
    reply.field("redirect").integer(tracking == null ? -1 : tracking.redirectId);
    reply.field("prefixes").array(tracking == null ? 0 : tracking.prefixes.size());
    if (tracking != null) for (ByteString prefix : tracking.prefixes) reply.bulk(prefix.bytes());
  }
}
