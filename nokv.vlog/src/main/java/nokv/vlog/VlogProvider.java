package nokv.vlog;

import java.util.List;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;

/** {@code vlog}: stores large values in a separate log. */
public final class VlogProvider implements ValueStoreProvider {
  @Override
  public String name() {
    return "vlog";
  }

  @Override
  public List<Option> options() {
    return VlogOptions.DECLARED;
  }

  @Override
  public ValueStore open(Environment environment, Options options, Vfs vfs, String directory,
      boolean readOnly) {
    return new ValueLog(environment.supervised("the value log"), VlogOptions.of(options), vfs, directory, readOnly);
  }

  @Override
  public List<String> repair(Vfs vfs, String directory) {
    return new SegmentRepair(vfs, directory + "/vlog").run();
  }
}
