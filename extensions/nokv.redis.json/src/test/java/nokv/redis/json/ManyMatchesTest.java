package nokv.redis.json;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/**
 * Goal: a change of n matches costs in proportion to n. Method: change all items of documents that are as short as
 * possible, because the limit on the work of a command grows with their bytes.
 */
@Tag("extended")
final class ManyMatchesTest extends Servers {
  private RawClient client;
  private int count;

  private String join(IntFunction<String> item, String open, String close) {
    return IntStream.range(0, count).mapToObj(item).filter(text -> !text.isEmpty())
        .collect(Collectors.joining(",", open, close));
  }

  private String array(String element) {
    return join(i -> element, "[", "]");
  }

  private String object(IntFunction<String> value) {
    return join(i -> value.apply(i).isEmpty() ? "" : "\"m" + i + "\":" + value.apply(i), "{", "}");
  }

  private Executable changes(String before, String after, String command, String... arguments) {
    return () -> {
      assertEquals("+OK", send(client, "JSON.SET", "k", "$", before));
      var words = new ArrayList<>(List.of(command, "k"));
      words.addAll(List.of(arguments));
      String reply = send(client, words.toArray(String[]::new));
      assertFalse(reply.startsWith("-"), () -> command + ": " + reply);
      assertTrue(after.equals(send(client, "JSON.GET", "k")), command + " " + arguments[0] + " has a wrong result");
    };
  }

  private void changeAll(int matches) throws IOException {
    client = start();
    count = matches;
    String zeros = array("0");
    String members = object(i -> "0");
    String text = "\"" + "x".repeat(20_000_000 / count) + "\"";
    assertAll(changes(zeros, array("5"), "JSON.NUMINCRBY", "$[?(@>=0)]", "5"),
        changes(array("2"), array("6"), "JSON.NUMMULTBY", "$..*", "3"),
        changes(array("2"), array("8"), "JSON.NUMPOWBY", "$[0:]", "3"),
        changes(array("true"), array("false"), "JSON.TOGGLE", "$.*"),
        changes(array("\"\""), array("\"a\""), "JSON.STRAPPEND", "$.*", "\"a\""),
        changes(array("[]"), array("[1]"), "JSON.ARRAPPEND", "$.*", "1"),
        changes(array("[1]"), array("[2,1]"), "JSON.ARRINSERT", "$..*", "0", "2"),
        changes(array("[1]"), array("[]"), "JSON.ARRPOP", "$.*"),
        changes(array("[1]"), array("[]"), "JSON.ARRTRIM", "$.*", "1", "0"),
        changes(array("[1]"), array("[]"), "JSON.CLEAR", "$..*"),
        changes(zeros, array(text), "JSON.SET", "$.*", text),
        changes(array("{\"a\":0}"), array("{\"a\":1}"), "JSON.SET", "$..a", "1"),
        changes(members, object(i -> "2"), "JSON.MSET", "$.*", "1", "k", "$.*", "2"),
        changes(array("{\"a\":0}"), array("{\"b\":1}"), "JSON.MERGE", "$.*", "{\"a\":null,\"b\":1}"),
        changes(members, object(i -> "1"), "JSON.MERGE", "$", object(i -> "1")),
        changes(members, "{}", "JSON.MERGE", "$", object(i -> "null")),
        changes("{\"m0\":0}", members, "JSON.MERGE", "$", members),
        changes(join(i -> "0,1", "[", "]"), zeros, "JSON.DEL", "$[?(@==1)]"),
        changes(array("[1]"), array("[]"), "JSON.FORGET", "$[*][0]"),
        changes(members, "{}", "JSON.DEL", "$.*"));
  }

  @Test
  void everyCommandChangesTensOfThousandsOfMatches() throws IOException {
    changeAll(20_000);
  }

  @Test
  @Tag("long")
  void everyCommandChangesAMillionMatches() throws IOException {
    changeAll(1_000_000);
  }

  @Test
  void msetTakesAPathForEachOfManyMembers() throws Throwable {
    client = start();
    count = 20_000;
    String[] triples = join(i -> "$.m" + i + ",1,k", "", "").replaceAll(",k$", "").split(",");
    changes(object(i -> "0"), object(i -> "1"), "JSON.MSET", triples).execute();
  }

  /** The results are those of one change after the other, in a small document and in one that is stored in parts. */
  @Test
  void matchesThatRepeatOrContainEachOtherAreChangedInTurn() throws Throwable {
    client = start();
    for (String pad : List.of("\"\"", "\"" + "x".repeat(5000) + "\"")) {
      String numbers = "[1,2,3,4," + pad + "]";
      changes(numbers, "[3,3,3,4," + pad + "]", "JSON.NUMINCRBY", "$[0,1,0]", "1").execute();
      changes(numbers, "[2," + pad + "]", "JSON.DEL", "$[2,0,2]").execute();
      changes(numbers, "[1,2,3]", "JSON.DEL", "$[3,3,4,4]").execute();
      String nested = "{\"a\":{\"a\":[[1,2],[3," + pad + "]]},\"b\":2,\"c\":3}";
      changes(nested, "{\"a\":{\"a\":[[1]]},\"b\":2,\"c\":3}", "JSON.ARRPOP", "$..*").execute();
      changes(nested, "{\"a\":{\"a\":[[1,2,0],[3," + pad + ",0],0]},\"b\":2,\"c\":3}", "JSON.ARRAPPEND", "$..*", "0")
          .execute();
      changes(nested, "{\"c\":3,\"b\":2}", "JSON.DEL", "$..['a','a']").execute();
      changes(nested, "{\"a\":{\"a\":{\"x\":1},\"x\":1},\"b\":2,\"c\":3}", "JSON.MERGE", "$..a", "{\"x\":1}").execute();
      changes(nested, "{\"a\":{},\"b\":2,\"c\":3}", "JSON.MERGE", "$..a", "{\"a\":null}").execute();
      changes(nested, "{\"c\":9,\"d\":" + pad + ",\"b\":9}", "JSON.MSET", "$", "{\"c\":0,\"d\":" + pad + ",\"b\":0}",
          "k",
          "$.*", "9").execute();
    }
  }
}
