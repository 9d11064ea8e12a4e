package nokv.redis.json;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.api.NoKV;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: a document in parts behaves like a tree in memory, also after restarts and at a replica. Method: apply random
 * changes at random paths to both, with values on either side of every size at which the storage changes.
 */
@Tag("extended")
final class JsonModelTest extends Servers {
  /** A value: an object has names and children, an array only children, any other a Long, a Boolean or a String. */
  private static final class Node {
    Object scalar;
    List<String> names;
    List<Node> children;

    boolean isArray() {
      return children != null && names == null;
    }

    int size() {
      return children == null ? 0 : children.size();
    }

    void set(Node other) {
      scalar = other.scalar;
      names = other.names == null ? null : new ArrayList<>(other.names);
      children = other.children == null ? null : new ArrayList<>(other.children.stream().map(Node::copy).toList());
    }

    Node copy() {
      var copy = new Node();
      copy.set(this);
      return copy;
    }

    void remove(int position) {
      if (names != null) {
        names.set(position, names.getLast());
        names.removeLast();
        children.set(position, children.getLast());
      }
      children.remove(names == null ? position : children.size() - 1);
    }

    void merge(Node patch) {
      if (patch.names == null) {
        set(patch);
        return;
      }
      if (names == null) set(container(true));
      for (int i = 0; i < patch.size(); i++) {
        Node change = patch.children.get(i);
        int position = names.indexOf(patch.names.get(i));
        if (change.scalar == null && change.children == null) {
          if (position >= 0) remove(position);
        } else {
          (position >= 0 ? children.get(position) : add(patch.names.get(i), new Node())).merge(change);
        }
      }
    }

    Node add(String name, Node child) {
      if (names != null) names.add(name);
      children.add(child);
      return child;
    }

    @Override
    public String toString() {
      if (scalar instanceof String text) return '"' + text.replace("\"", "\\\"") + '"';
      if (children == null) return String.valueOf(scalar);
      return IntStream.range(0, size())
          .mapToObj(i -> (names == null ? "" : '"' + names.get(i) + "\":") + children.get(i))
          .collect(Collectors.joining(",", names == null ? "[" : "{", names == null ? "]" : "}"));
    }
  }

  private record Place(Node parent, int position) {
    Node node() {
      return parent.children.get(position);
    }
  }

  @TempDir
  Path directory;
  private Random random;
  private Node root;
  private RawClient client;
  private String path;
  private List<Place> places;

  private static Node container(boolean object) {
    var node = new Node();
    node.names = object ? new ArrayList<>() : null;
    node.children = new ArrayList<>();
    return node;
  }

  private String name() {
    return "n" + random.nextInt(random.nextBoolean() ? 8 : 2000);
  }

  private String text(int bytes) {
    return List.of("a", "é", "\"", "],{:").get(random.nextInt(4)).repeat(random.nextInt(bytes / 2 + 1));
  }

  /** Returns a value of roughly up to so many bytes. */
  private Node value(int bytes) {
    int kind = bytes < 16 ? random.nextInt(5) : 4 + random.nextInt(5);
    if (kind < 5) {
      var node = new Node();
      node.scalar = kind == 0
          ? null
          : kind == 1 ? (Object) random.nextBoolean() : kind < 4 ? (Object) random.nextLong(20) : text(bytes);
      return node;
    }
    Node node = container(kind < 7);
    int count = 1 + random.nextInt(random.nextBoolean() ? 4 : Math.min(600, bytes / 8));
    for (int i = 0; i < count; i++) {
      String name = name();
      if (node.names == null || !node.names.contains(name)) node.add(name, value(bytes / count * 3 / 4));
    }
    return node;
  }

  private Node value() {
    return value(List.of(8, 8, 100, 2000, 6000, 30_000).get(random.nextInt(places.size() > 4 ? 3 : 6)));
  }

  /** Chooses a path below the root, whose matches all have one depth, and finds them. */
  private void choosePath() {
    path = "$";
    List<Node> nodes = List.of(root);
    do {
      Node guide = nodes.get(random.nextInt(nodes.size()));
      int position = random.nextInt(guide.size() + 1) % Math.max(1, guide.size());
      int end = position + random.nextInt(300);
      int choice = random.nextInt(guide == root ? 3 : 0, 10);
      Function<Place, Boolean> selects;
      if (choice == 0) {
        path += ".*";
        selects = place -> true;
      } else if (choice == 1) {
        path += "[?(@>9)]";
        selects = place -> place.node().scalar instanceof Long number && number > 9;
      } else if (guide.names != null && guide.size() > 0) {
        String name = guide.names.get(position);
        path += random.nextBoolean() ? "." + name : "['" + name + "']";
        selects = place -> place.parent.names != null && place.parent.names.get(place.position).equals(name);
      } else if (choice < 4) {
        path += "[" + position + ":" + end + ":3]";
        selects = place -> place.parent.isArray() && place.position >= position && place.position < end
            && (place.position - position) % 3 == 0;
      } else {
        path += "[" + position + "]";
        selects = place -> place.parent.isArray() && place.position == position;
      }
      places = nodes.stream().flatMap(node -> IntStream.range(0, node.size()).mapToObj(i -> new Place(node, i)))
          .filter(selects::apply).toList();
      nodes = places.stream().map(Place::node).filter(node -> node.size() > 0).toList();
    } while (!nodes.isEmpty() && random.nextInt(5) < 3);
  }

  /** Sends a command with the path, and expects the results of an action on each match. */
  private void check(Function<Node, Object> action, String command, Object... arguments) throws IOException {
    var expected = new StringBuilder("*" + places.size());
    for (Place place : places) {
      Object result = action.apply(place.node());
      expected.append(result == null ? " $-1" : result instanceof Integer ? " :" + result : " " + result);
    }
    assertEquals(expected.toString(), run(command, arguments), command + " " + path);
  }

  private String run(String command, Object... arguments) throws IOException {
    var words = new ArrayList<>(List.of(command, "doc", path));
    for (Object argument : arguments) words.add(argument.toString());
    return send(client, words.toArray(String[]::new));
  }

  private void step() throws IOException {
    choosePath();
    Node value = value();
    assertEquals(places.stream().map(place -> place.node().toString()).collect(Collectors.joining(",", "[", "]")),
        run("JSON.GET"), path);
    int index = random.nextInt(400);
    switch (random.nextInt(10)) {
      case 0 -> {
        places.forEach(place -> place.node().set(value));
        assertEquals(places.isEmpty() ? "$-1" : "+OK", run("JSON.SET", value, "XX"), path);
      }
      case 1 -> delete();
      case 2, 3 -> {
        places.forEach(place -> place.node().merge(value));
        if (!places.isEmpty()) assertEquals("+OK", run("JSON.MERGE", value), path);
      }
      case 4 -> check(node -> {
        if (!node.isArray()) return null;
        node.children.addAll(List.of(value.copy(), value.copy()));
        return node.size();
      }, "JSON.ARRAPPEND", value, value);
      case 5 -> {
        int at = places.stream().map(Place::node).filter(Node::isArray).mapToInt(Node::size).reduce(index, Math::min);
        check(node -> {
          if (!node.isArray()) return null;
          node.children.add(at, value.copy());
          return node.size();
        }, "JSON.ARRINSERT", at, value);
      }
      case 6 -> check(
          node -> node.isArray() && node.size() > 0 ? node.children.remove(Math.min(index, node.size() - 1)) : null,
          "JSON.ARRPOP", index);
      case 7 -> check(node -> {
        if (!node.isArray()) return null;
        node.children.subList(Math.min(node.size(), index + 1), node.size()).clear();
        node.children.subList(0, Math.min(node.size(), index / 8)).clear();
        return node.size();
      }, "JSON.ARRTRIM", index / 8, index);
      case 8 -> {
        var more = new Node();
        more.scalar = text(places.size() > 4 ? 50 : 12_000);
        check(node -> {
          if (!(node.scalar instanceof String text)) return null;
          node.scalar = text + more.scalar;
          return node.scalar.toString().getBytes(StandardCharsets.UTF_8).length;
        }, "JSON.STRAPPEND", more);
      }
      default -> {
        increment(root);
        send(client, "JSON.NUMINCRBY", "doc", "$..n1", "1");
      }
    }
    while (root.size() < 6) {
      String name = "top" + random.nextInt(1 << 30);
      assertEquals("+OK", send(client, "JSON.SET", "doc", "$." + name, root.add(name, value(40_000)).toString()));
    }
  }

  private static void increment(Node node) {
    for (int i = 0; i < node.size(); i++) {
      Node child = node.children.get(i);
      if (node.names != null && node.names.get(i).equals("n1") && child.scalar instanceof Long n) child.scalar = n + 1;
      increment(child);
    }
  }

  /** Deletes members by ascending names, and elements from the end. */
  private void delete() throws IOException {
    record Doomed(Node parent, Node child, String name) {}
    var doomed = places.stream().map(place -> new Doomed(place.parent, place.node(),
        place.parent.names == null ? "" : place.parent.names.get(place.position)))
        .sorted(Comparator.comparing(Doomed::name)).toList();
    for (Doomed each : doomed) each.parent.remove(each.parent.children.indexOf(each.child));
    assertEquals(":" + doomed.size(), run("JSON.DEL"), path);
  }

  private void compare(long seed, int restarts, int steps) throws Exception {
    random = new Random(seed);
    root = container(true);
    root.add("first", value(40_000));
    for (int round = 0; round <= restarts; round++) {
      closeAll();
      client = start(closeLater(NoKV.options().directory(directory).set("engine.sync", "none").open()));
      if (round == 0) send(client, "JSON.SET", "doc", "$", root.toString());
      RawClient replica = start();
      follow(replica, client);
      for (int i = 0; i < steps; i++) {
        if (i % 20 == 0) assertEquals(root.toString(), send(client, "JSON.GET", "doc"), "seed " + seed + ", step " + i);
        step();
      }
      awaitEqual(replica, client);
    }
    assertEquals(root.toString(), send(client, "JSON.GET", "doc"));
    send(client, "JSON.DEL", "doc", "$.*");
    assertTrue(Long.parseLong(send(client, "MEMORY", "USAGE", "doc").substring(1)) < 200, "records are left over");
    send(client, "DEL", "doc");
  }

  @Test
  void aDocumentEqualsItsModelAcrossRestarts() throws Exception {
    compare(1, 2, 120);
  }

  @Test
  @Tag("long")
  void aDocumentEqualsItsModelForManySeeds() {
    LongRun.forSeeds(10, seed -> compare(seed, 2, 500));
  }
}
