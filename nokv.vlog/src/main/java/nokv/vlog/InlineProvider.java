package nokv.vlog;

import java.util.List;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;

/**
 * {@code inline}: keeps all new values in the tree. Values that were written to the value log before stay readable, and
 * garbage collection gradually empties it. Takes the options of the {@code vlog} block, so that a store can switch
 * between the two by name alone; {@code threshold} has no effect.
 */
public final class InlineProvider implements ValueStoreProvider {
  @Override
  public String name() {
    return "inline";
  }

  @Override
  public String block() {
    return "vlog";
  }

  @Override
  public List<Option> options() {
    return VlogOptions.DECLARED;
  }

  @Override
  public ValueStore open(Environment environment, Options options, Vfs vfs, String directory,
      boolean readOnly) {
    return new ValueLog(environment, VlogOptions.of(options).inline(), vfs, directory, readOnly);
  }

  @Override
  public List<String> repair(Vfs vfs, String directory) {
    return new VlogProvider().repair(vfs, directory);
  }
}
