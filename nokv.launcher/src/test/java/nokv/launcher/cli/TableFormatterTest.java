package nokv.launcher.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

final class TableFormatterTest {
  @Test
  void aCellShowsAListOfBlocks() {
    var lag = new LinkedHashMap<String, Object>(Map.of("region", 1));
    lag.put("entries", 7);
    assertEquals("""
        stores
          lagging
          region 1 entries 7, region 2
        """, TableFormatter.write(Map.of("stores", List.of(Map.of("lagging", List.of(lag, Map.of("region", 2)))))));
  }

  @Test
  void oneLongCellDoesNotWidenAllRows() {
    var rows = List.of(new TreeMap<>(Map.of("key", "k".repeat(500), "size", "1")),
        new TreeMap<>(Map.of("key", "k", "size", "2")));
    var lengths = TableFormatter.write(Map.of("regions", rows)).lines().map(String::length).toList();
    assertEquals(List.of(7, 68, 505, 65), lengths);
  }

  @Test
  void indentsBlocksAndFormatsListsAsTables() {
    var tree = new LinkedHashMap<String, Object>();
    tree.put("name", "x");
    tree.put("longer_name", 12);
    tree.put("levels", List.of(Map.of("level", 0), Map.of("level", 11)));
    tree.put("wal", Map.of("bytes", 7));
    assertEquals("""
        name         x
        longer_name  12
        levels
          level
          0
          11
        wal
          bytes  7
        """, TableFormatter.write(tree));
  }
}
