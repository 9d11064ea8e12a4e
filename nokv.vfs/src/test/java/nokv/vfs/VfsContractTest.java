package nokv.vfs;

import nokv.conformance.VfsContract;
import nokv.spi.Vfs;
import nokv.spi.VfsProvider;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The file systems of this module keep the contract. */
@Execution(ExecutionMode.CONCURRENT)
final class VfsContractTest {
  @Nested
  final class Os extends VfsContract {
    @Override
    protected VfsProvider provider() {
      return new OsVfsProvider();
    }
  }

  @Nested
  final class Mem extends VfsContract {
    @Override
    protected VfsProvider provider() {
      return new MemVfsProvider();
    }
  }

  /** This one tracks unsynced changes. */
  @Nested
  final class StrictMem extends VfsContract {
    @Override
    protected VfsProvider provider() {
      return new MemVfsProvider();
    }

    @Override
    protected Vfs open() {
      return MemVfs.strict(1);
    }

    @Override
    protected Vfs afterPowerLoss(Vfs vfs, double survival) {
      return ((MemVfs) vfs).afterPowerLoss(survival);
    }
  }
}
