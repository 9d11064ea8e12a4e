package example.files;

import java.util.Map;
import nokv.conformance.ValueStoreContract;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.vfs.MemVfs;

final class FileValuesTest extends ValueStoreContract {
  @Override
  protected ValueStoreProvider provider() {
    return new FileValuesProvider();
  }

  @Override
  protected Map<String, Object> options() {
    return Map.of("threshold", 2048);
  }

  @Override
  protected Vfs newDisk() {
    return MemVfs.strict(1);
  }

  @Override
  protected Vfs afterPowerLoss(Vfs disk) {
    return ((MemVfs) disk).afterPowerLoss(0);
  }
}
