package nokv.runtime.plugins;

import java.util.List;
import java.util.stream.Stream;
import nokv.spi.ValuePointer;

/**
 * Pointers that the data of a directory hold, about one for each segment of the value store.
 *
 * @param durable pointers whose values must exist
 * @param unsynced pointers at the end of the log, whose values a power loss may have destroyed
 */
public record ValueSample(List<ValuePointer> durable, List<ValuePointer> unsynced) {
  List<ValuePointer> all() {
    return Stream.concat(durable.stream(), unsynced.stream()).toList();
  }
}
