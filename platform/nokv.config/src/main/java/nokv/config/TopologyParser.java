package nokv.config;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import nokv.api.KeyRange;
import nokv.runtime.assembly.MemberList;
import nokv.runtime.text.Keys;
import nokv.spi.Topology;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys that describe a cluster, {@code max_retries}, {@code tso}, {@code stores} and {@code regions}, into a
 * {@link Topology}, and checks their consistency.
 */
final class TopologyParser {
  static final Set<String> NAMES = new LinkedHashSet<>(List.of("max_retries", "tso", "members", "stores", "regions"));
  static final Set<String> TSO = new LinkedHashSet<>(List.of("listen_addr", "advertise_url"));
  private static final Set<String> STORE = new LinkedHashSet<>(
      List.of("store_id", "listen_addr", "addr", "docker_listen_addr", "docker_addr", "zone"));
  private static final Set<String> REGION = new LinkedHashSet<>(
      List.of("id", "start_key", "end_key", "epoch", "peers", "leader_store_id"));
  private static final Set<String> EPOCH = new LinkedHashSet<>(List.of("version", "conf_version"));
  private static final Set<String> PEER = new LinkedHashSet<>(List.of("store_id", "peer_id"));

  private TopologyParser() {}

  /**
   * @param tsoKeys keys allowed in the {@code tso} block: the two of the topology and the options of the plugin
   *     {@code tso}
   */
  static Topology read(ConfigSection root, Set<String> tsoKeys) {
    int maxRetries = (int) Math.min(Integer.MAX_VALUE,
        root.number("max_retries", 0, (long) Topology.EMBEDDED.maxRetries()));
    Topology.Tso tso = null;
    ConfigSection section = root.section("tso", tsoKeys);
    if (section.value("listen_addr") != null || section.value("advertise_url") != null) {
      String listen = section.address("listen_addr", null);
      String advertised = section.text("advertise_url", listen);
      tso = new Topology.Tso(listen, advertised.isBlank() ? listen : advertised);
    }
    var stores = stores(root);
    return new Topology(maxRetries, tso, stores, regions(root, stores));
  }

  private static List<Topology.Store> stores(ConfigSection root) {
    var stores = new ArrayList<Topology.Store>();
    var ids = new HashMap<Long, String>();
    var addresses = new HashMap<String, Long>();
    for (ConfigSection section : root.sections("stores", STORE)) {
      long id = section.number("store_id", 1, null);
      String listen = section.address("listen_addr", null);
      String addr = section.address("addr", listen);
      stores.add(new Topology.Store(id, listen, addr, section.address("docker_listen_addr", listen),
          section.address("docker_addr", addr), section.text("zone", "")));
      String other = ids.putIfAbsent(id, section.path("store_id"));
      if (other != null && section.value("store_id") != null) {
        section.addError("store_id", id + " is also the id at " + other + "; every store needs its own");
      }
      Long holder = addresses.putIfAbsent(addr, id);
      if (holder != null && !addr.isEmpty()) {
        section.addError("addr",
            "\"" + addr + "\" is also the address of store " + holder + "; every store needs its own");
      }
    }
    return stores;
  }

  private static List<Topology.Region> regions(ConfigSection root, List<Topology.Store> stores) {
    var storeIds = new HashSet<Long>();
    for (var store : stores) storeIds.add(store.storeId());
    var regions = new LinkedHashMap<ConfigSection, Topology.Region>();
    var ids = new HashMap<Long, ConfigSection>();
    var peerIds = new HashMap<Long, ConfigSection>();
    List<ConfigSection> listed = root.sections("regions", REGION);
    for (ConfigSection section : listed) {
      long id = section.number("id", 1, null);
      ConfigSection other = ids.putIfAbsent(id, section);
      if (other != null && section.value("id") != null) {
        section.addError("id", id + " is also the id at " + other.path("id") + "; every region needs its own");
      }
      ConfigSection epoch = section.section("epoch", EPOCH);
      long version = epoch.number("version", 1, 1L);
      long confVersion = epoch.number("conf_version", 1, 1L);
      var peers = peers(section, storeIds, peerIds);
      long leader = section.number("leader_store_id", 0, 0L);
      if (leader != 0 && peers.stream().noneMatch(peer -> peer.storeId() == leader)) {
        section.addError("leader_store_id", leader + " has no peer of this region, expected one of "
            + peers.stream().map(Topology.Peer::storeId).toList());
      }
      KeyRange range = range(section);
      if (range != null) regions.put(section, new Topology.Region(id, range, version, confVersion, peers, leader));
    }
    if (stores.isEmpty() && !regions.isEmpty()) {
      root.addError("regions", "are listed without stores, expected a list of stores to place them on");
    } else if (!stores.isEmpty() && root.value("regions") == null) {
      Topology.Region first = MemberList.FIRST_REGION;
      if (first.peers().stream().allMatch(peer -> storeIds.contains(peer.storeId()))) return List.of(first);
      root.addError("regions", "is missing, expected regions that cover all keys, or stores 1, 2 and 3 to begin with");
    } else if (regions.size() == listed.size()) {
      checkCover(root, regions);
    }
    return List.copyOf(regions.values());
  }

  private static List<Topology.Peer> peers(ConfigSection region, Set<Long> storeIds,
      Map<Long, ConfigSection> peerIds) {
    var peers = new ArrayList<Topology.Peer>();
    for (ConfigSection section : region.sections("peers", PEER)) {
      long store = section.number("store_id", 1, null);
      long peer = section.number("peer_id", 1, null);
      if (section.value("store_id") != null && !storeIds.contains(store)) {
        section.addError("store_id", store + " is not a store, expected one of " + storeIds.stream().sorted().toList());
      } else if (peers.stream().anyMatch(known -> known.storeId() == store)) {
        section.addError("store_id", store + " holds this region twice, expected one peer on each store");
      }
      ConfigSection other = peerIds.putIfAbsent(peer, section);
      if (other != null && section.value("peer_id") != null) {
        section.addError("peer_id",
            peer + " is also the id at " + other.path("peer_id") + "; every peer needs its own");
      }
      peers.add(new Topology.Peer(store, peer));
    }
    if (peers.isEmpty()) region.addError("peers", "is empty, expected the stores that hold this region");
    return peers;
  }

  private static @Nullable KeyRange range(ConfigSection section) {
    byte[] start = key(section, "start_key");
    byte[] end = key(section, "end_key");
    if (start == null || end == null) return null;
    if (end.length > 0 && Arrays.compareUnsigned(start, end) >= 0) {
      section.addError("end_key", quoted(end) + " is not above start_key " + quoted(start));
      return null;
    }
    return end.length == 0 ? KeyRange.from(start) : new KeyRange(start, end);
  }

  /** Parses a key. Returns an empty array for an unbounded one, and null after reporting an invalid one. */
  private static byte @Nullable [] key(ConfigSection section, String name) {
    String text = section.text(name, "");
    try {
      return key(text);
    } catch (IllegalArgumentException e) {
      section.addError(name,
          "is \"" + text + "\", expected plain text, hex: with hexadecimal digits or base64: with base64");
      return null;
    }
  }

  /** @throws IllegalArgumentException if the text is no key */
  static byte[] key(String text) {
    if (text.equals("-")) return new byte[0];
    // Clusters have stored these bounds decoded. A client or an emptied store must derive the same regions.
    boolean isBase64 = text.endsWith("=") && text.length() % 4 == 0 && text.matches("[A-Za-z0-9+/]+={1,2}");
    return Keys.parse(isBase64 ? "base64:" + text : text);
  }

  /** Checks that in key order, each region begins where the previous one ends. */
  private static void checkCover(ConfigSection root, Map<ConfigSection, Topology.Region> regions) {
    if (regions.isEmpty()) return;
    var inOrder = new ArrayList<>(regions.entrySet());
    inOrder.sort((a, b) -> Arrays.compareUnsigned(a.getValue().range().start(), b.getValue().range().start()));
    Topology.Region before = null;
    for (var entry : inOrder) {
      byte[] start = entry.getValue().range().start();
      if (before == null) {
        if (start.length > 0) {
          entry.getKey().addError("start_key", quoted(start)
              + " leaves the keys below it without a region; the first region must begin unbounded (\"\")");
        }
      } else if (before.range().end() == null || Arrays.compareUnsigned(start, before.range().end()) < 0) {
        entry.getKey().addError("start_key", quoted(start) + " lies inside region " + before.id() + " ("
            + bounds(before.range()) + "); regions must not overlap.");
      } else if (!Arrays.equals(start, before.range().end())) {
        entry.getKey().addError("start_key", quoted(start) + " leaves a gap after region " + before.id() + " ("
            + bounds(before.range()) + "); regions must cover all keys.");
      }
      if (before == null || before.range().end() != null) before = entry.getValue();
    }
    if (before != null && before.range().end() != null) {
      root.addError("regions", "end at " + quoted(before.range().end()) + " (region " + before.id()
          + "); the last region must be unbounded (end_key \"\")");
    }
  }

  private static String quoted(byte[] key) {
    return "\"" + Keys.format(key) + "\"";
  }

  /** Formats a range as {@code "" … "m"}. */
  private static String bounds(KeyRange range) {
    return quoted(range.start()) + " … " + (range.end() == null ? "\"\"" : quoted(range.end()));
  }
}
