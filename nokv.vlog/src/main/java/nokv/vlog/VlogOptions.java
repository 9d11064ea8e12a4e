package nokv.vlog;

import java.util.List;
import nokv.spi.Option;
import nokv.spi.Options;

/** The options of the {@code vlog} block. */
record VlogOptions(int thresholdBytes, int backgroundThresholdBytes, long segmentBytes, double spaceAmplification) {
  private static final int DEFAULT_THRESHOLD_BYTES = 2048;
  private static final int DEFAULT_BACKGROUND_THRESHOLD_BYTES = 512;

  static final List<Option> DECLARED = List.of(
      Option.of("threshold", Option.Type.SIZE, "",
          "Minimum size of the values that are stored in the value log instead of the tree. Lower: less write "
              + "amplification. Higher: faster scans, and one sync less per synced write. Default: 2KiB; once the "
              + "store has outgrown its block cache, flushes and compactions also move values from 512 bytes on, "
              + "unless engine.compression is set. Set 2KiB to keep those in the tree. A pointer takes 32 bytes.")
          .within("32", ""),
      Option.of("segment_size", Option.Type.SIZE, "256MiB",
          "Maximum size of a value log file. The files of a small log are smaller. Garbage collection "
              + "frees whole files: smaller ones are freed sooner, larger ones need fewer descriptors.")
          .within("64KiB", "4GiB"),
      Option.of("space_amplification", Option.Type.NUMBER, "1.3",
          "Maximum size of the value log files, as a multiple of the live values. Beyond it, the files "
              + "with the most garbage are collected: their live values are rewritten. Lower: less space, but more "
              + "writes.")
          .within("1.05", "10"));

  static VlogOptions of(Options options) {
    boolean fixed = options.has("threshold");
    int threshold = fixed ? (int) Math.min(options.size("threshold"), Integer.MAX_VALUE) : DEFAULT_THRESHOLD_BYTES;
    return new VlogOptions(threshold, fixed ? threshold : DEFAULT_BACKGROUND_THRESHOLD_BYTES,
        options.size("segment_size"), options.number("space_amplification"));
  }

  /** Returns the same options with all new values kept in the tree. */
  VlogOptions inline() {
    return new VlogOptions(Integer.MAX_VALUE, Integer.MAX_VALUE, segmentBytes, spaceAmplification);
  }
}
