package example.files;

import java.util.List;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;

/**
 * The value store {@code files}, for up to some ten thousand values of megabytes each. It never copies a value to
 * collect garbage, but needs a file and a sync for each one.
 */
public final class FileValuesProvider implements ValueStoreProvider {
  @Override
  public String name() {
    return "files";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of("threshold", Option.Type.INTEGER, "1048576",
        "Size in bytes from which a value gets a file. Lower it only if the store has few values.")
        .within("1024", "1073741824"));
  }

  @Override
  public ValueStore open(Environment environment, Options options, Vfs vfs, String directory, boolean readOnly) {
    return new FileValues(vfs, directory, (int) options.integer("threshold"), readOnly);
  }
}
