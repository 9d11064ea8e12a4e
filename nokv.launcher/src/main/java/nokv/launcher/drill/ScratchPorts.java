package nokv.launcher.drill;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import nokv.api.UnavailableException;

/**
 * The ports of a scratch cluster: a free block. Ports for timestamps are at a fixed offset from those of the stores.
 *
 * @param first the first port of the block
 */
record ScratchPorts(int first) {
  static final int STANDBY_OFFSET = 15;
  private static final int BLOCK = 2 * STANDBY_OFFSET;
  /** Below the range that Linux uses for outgoing connections. */
  private static final int LOWEST = 24_900;
  private static final int HIGHEST = 32_700;

  static ScratchPorts find() {
    for (int first = LOWEST; first < HIGHEST; first += BLOCK) if (isFree(first)) return new ScratchPorts(first);
    throw new UnavailableException("there are no " + BLOCK + " free ports in a row from " + LOWEST + " to " + HIGHEST);
  }

  private static boolean isFree(int first) {
    for (int port = first; port < first + BLOCK; port++) {
      try {
        new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close();
      } catch (IOException e) {
        return false;
      }
    }
    return true;
  }

  int timestamps() {
    return first;
  }

  int store(int id) {
    return first + id;
  }

  /** The port at which one store reaches another. */
  int link(int from, int to) {
    return first + 2 + 2 * from + to - (to > from ? 2 : 1);
  }

  int gateway() {
    return first + 10;
  }

  /** The Redis port of a store that has one. */
  int redis(int id) {
    return gateway() + STANDBY_OFFSET + id;
  }

  /** The port of a process's admin endpoint. Processes are numbered as in {@link ScratchCluster}. */
  int admin(int process) {
    return first + 11 + process;
  }
}
