package example.metered;

import com.codahale.metrics.Counter;
import com.codahale.metrics.MetricRegistry;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import nokv.spi.ForwardingVfs;
import nokv.spi.OwnMetrics;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;

/** Counts bytes and syncs by the suffix of the file, as {@code metered.sst.written_bytes}. Thread-safe. */
final class MeteredVfs extends ForwardingVfs {
  private static final String OTHER = "other";

  private record Traffic(Counter readBytes, Counter writtenBytes, Counter syncs) {}

  private final OwnMetrics metrics;
  private final Map<String, Traffic> bySuffix = new HashMap<>();

  MeteredVfs(Vfs inner, MetricRegistry registry) {
    super(inner);
    metrics = new OwnMetrics(registry);
    for (String suffix : List.of("wal", "sst", "vlog", OTHER)) {
      String prefix = "metered." + suffix;
      bySuffix.put(suffix, new Traffic(metrics.counter(prefix + ".read_bytes"),
          metrics.counter(prefix + ".written_bytes"), metrics.counter(prefix + ".syncs")));
    }
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    Traffic traffic = bySuffix.getOrDefault(path.substring(path.lastIndexOf('.') + 1), bySuffix.get(OTHER));
    return new File(inner.open(path, mode)) {
      @Override
      public int read(long position, MemorySegment target) {
        int bytes = inner.read(position, target);
        traffic.readBytes.inc(bytes);
        return bytes;
      }

      @Override
      public void write(long position, MemorySegment source) {
        inner.write(position, source);
        traffic.writtenBytes.inc(source.byteSize());
      }

      @Override
      public void sync() {
        inner.sync();
        traffic.syncs.inc();
      }
    };
  }

  @Override
  public void close() {
    metrics.close();
    inner.close();
  }
}
