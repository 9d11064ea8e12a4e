package nokv.protocol.resp.wire;

import com.sun.management.ThreadMXBean;
import io.netty.buffer.Unpooled;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Checks for arbitrary input that the parser either returns requests or refuses the stream, with the same result
 * however the stream is split, and that announced lengths do not cause allocations. Called by Jazzer with generated
 * inputs; independent of any test framework, so that it can be compiled separately.
 */
public final class RequestParserFuzz {
  private static final ThreadMXBean THREAD = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  /** Allocation limit for each input byte. The worst case is a line of single letters, which are split into words. */
  private static final long BYTES_PER_BYTE = 256;
  private static final long BYTES_PER_PIECE = 512;
  private static final long BYTES_PER_STREAM = 64 * 1024;

  private RequestParserFuzz() {}

  /** The result of parsing a stream. */
  private record Outcome(List<byte[][]> requests, String refusal, long allocated) {}

  /**
   * Parses the input as a whole and in pieces, and compares the results.
   *
   * @param data the first byte is the length of the pieces into which the rest is split
   * @throws AssertionError if the parser misbehaves
   */
  public static void fuzzerTestOneInput(byte[] data) {
    if (data.length < 2) return;
    int piece = 1 + (data[0] & 0x1f);
    // A path that runs for the first time loads classes and links call sites. Those allocations must not count.
    parse(data, data.length);
    parse(data, piece);
    Outcome whole = parse(data, data.length);
    Outcome cut = parse(data, piece);
    require(whole.refusal.equals(cut.refusal),
        "as a whole \"" + whole.refusal + "\", in pieces \"" + cut.refusal + "\"");
    require(Arrays.deepEquals(whole.requests.toArray(), cut.requests.toArray()),
        "in pieces of " + piece + " other requests than as a whole");
    long limit = BYTES_PER_STREAM + data.length * BYTES_PER_BYTE;
    require(whole.allocated <= limit, data.length + " bytes made the parser allocate " + whole.allocated);
    require(cut.allocated <= limit + data.length / piece * BYTES_PER_PIECE,
        data.length + " bytes in pieces of " + piece + " made the parser allocate " + cut.allocated);
  }

  private static void require(boolean is, String otherwise) {
    if (!is) throw new AssertionError(otherwise);
  }

  private static Outcome parse(byte[] data, int piece) {
    var parser = new RequestParser(512L << 20, Integer.MAX_VALUE, 4L << 30);
    var requests = new ArrayList<byte[][]>();
    String refusal = "";
    long before = THREAD.getCurrentThreadAllocatedBytes();
    try {
      for (int at = 1; at < data.length; at += piece) {
        var in = Unpooled.wrappedBuffer(data, at, Math.min(piece, data.length - at));
        for (byte[][] args; (args = parser.next(in)) != null;) {
          require(args.length > 0, "an empty request");
          for (byte[] arg : args) Objects.requireNonNull(arg);
          requests.add(args);
        }
      }
    } catch (ProtocolException e) {
      refusal = e.text();
    }
    return new Outcome(requests, refusal, THREAD.getCurrentThreadAllocatedBytes() - before);
  }
}
