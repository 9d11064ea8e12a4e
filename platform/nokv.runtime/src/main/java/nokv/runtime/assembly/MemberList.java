package nokv.runtime.assembly;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.KeyRange;
import nokv.spi.Topology;

/**
 * The stores of a cluster of equal processes, as {@code --members}, the key {@code members} and an application list
 * them. The ID of a store is its position in the list, from 1.
 *
 * @param addresses each as {@code host:port}
 */
public record MemberList(List<String> addresses) {
  /** The options that a list of members implies. */
  public static final Map<String, String> IMPLIED = Map.of("resp.in_stores", "true", "raft.leaders", "together");
  /**
   * The region of a cluster whose configuration lists none. Its stores do not depend on the list of stores, which
   * changes: stores that are added later must never take themselves for the first voters.
   */
  public static final Topology.Region FIRST_REGION = new Topology.Region(1, KeyRange.ALL, 1, 1,
      Stream.of(1L, 2L, 3L).map(store -> new Topology.Peer(store, 100 + store)).toList(), 1);
  /** Matches a host name, an IPv4 address, or an IPv6 address in brackets. */
  public static final String HOST = "\\[[0-9a-fA-F:.]+]|\\w[\\w.-]*";

  private static final int DEFAULT_PORT = 20170;
  private static final int HIGHEST_PORT = 65_535;
  private static final Pattern MEMBER = Pattern.compile("(?<host>" + HOST + ")(:(?<port>[1-9]\\d{0,4}))?");
  private static final Pattern WILDCARD = Pattern.compile("0\\.0\\.0\\.0|\\[::]");

  /**
   * Parses hosts with optional ports, separated by commas.
   *
   * @param where the flag or key, for messages
   * @throws ConfigException if the list is invalid
   */
  public static MemberList parse(String where, String list) {
    var addresses = new ArrayList<String>();
    for (String member : list.split(",", -1)) {
      String address = address(where, member);
      if (addresses.contains(address)) {
        throw new ConfigException(where + " has " + address + " twice; give stores on one host different ports");
      }
      addresses.add(address);
    }
    int fewest = FIRST_REGION.peers().size();
    if (addresses.size() < fewest) {
      throw new ConfigException(where + " has " + addresses.size() + " of at least " + fewest + " stores; list all, "
          + "separated by commas, or remove it for a single server");
    }
    return new MemberList(List.copyOf(addresses));
  }

  /**
   * Returns one member as {@code host:port}.
   *
   * @param where the flag or key, for messages
   * @throws ConfigException if others cannot connect to such an address
   */
  public static String address(String where, String member) {
    Matcher parts = MEMBER.matcher(member.strip());
    int port = parts.matches() && parts.group("port") != null ? Integer.parseInt(parts.group("port")) : DEFAULT_PORT;
    if (!parts.matches() || port > HIGHEST_PORT || WILDCARD.matcher(parts.group("host")).matches()) {
      throw new ConfigException(where + " has \"" + member + "\", expected the host or host:port at which the "
          + "others reach a store, such as 10.0.0.1 or [fd00::1]:" + DEFAULT_PORT);
    }
    return parts.group("host") + ":" + port;
  }

  /** Returns a store that listens on the address at which others reach it. */
  public static Topology.Store store(long id, String address) {
    return new Topology.Store(id, address, address, address, address);
  }

  /** Returns the stores in the order of their IDs. */
  public List<Topology.Store> stores() {
    var stores = new ArrayList<Topology.Store>();
    for (String address : addresses) stores.add(store(stores.size() + 1L, address));
    return List.copyOf(stores);
  }
}
