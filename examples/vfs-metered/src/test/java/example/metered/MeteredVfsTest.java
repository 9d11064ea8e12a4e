package example.metered;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.codahale.metrics.MetricRegistry;
import nokv.conformance.VfsContract;
import nokv.spi.Vfs;
import nokv.spi.VfsFiles;
import nokv.spi.VfsProvider;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

final class MeteredVfsTest extends VfsContract {
  @Override
  protected VfsProvider provider() {
    return new MeteredVfsProvider();
  }

  @Test
  void trafficIsCountedByTheSuffixOfItsFile() {
    var metrics = new MetricRegistry();
    try (Vfs vfs = new MeteredVfs(MemVfs.plain(), metrics)) {
      VfsFiles.create(vfs, "000007.sst", new byte[100]);
      VfsFiles.create(vfs, "CURRENT", new byte[16]);
      assertEquals(100, metrics.counter("metered.sst.written_bytes").getCount());
      assertEquals(16, metrics.counter("metered.other.written_bytes").getCount());
      assertEquals(0, metrics.counter("metered.wal.syncs").getCount());
    }
  }
}
