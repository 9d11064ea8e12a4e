package nokv.launcher.drill;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.TreeSet;
import org.junit.jupiter.api.Test;

final class ScratchPortsTest {
  @Test
  void noPortIsUsedTwice() {
    var ports = new ScratchPorts(20_000);
    var used = new TreeSet<Integer>();
    int count = 0;
    for (int from : ScratchCluster.STORES) {
      used.add(ports.store(from));
      used.add(ports.store(from) + ScratchPorts.STANDBY_OFFSET);
      used.add(ports.redis(from));
      count += 3;
      for (int to : ScratchCluster.STORES) {
        if (from == to) continue;
        used.add(ports.link(from, to));
        used.add(ports.link(from, to) + ScratchPorts.STANDBY_OFFSET);
        count += 2;
      }
    }
    for (int process = ScratchCluster.GATEWAY; process <= ScratchCluster.TIMESTAMPS; process++, count++) {
      used.add(ports.admin(process));
    }
    used.add(ports.timestamps());
    used.add(ports.gateway());
    assertEquals(count + 2, used.size());
    assertTrue(used.last() < ports.first() + 2 * ScratchPorts.STANDBY_OFFSET);
  }
}
