package nokv.runtime.plugins;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import nokv.api.ReadOnlyException;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import org.jspecify.annotations.Nullable;

/**
 * The value store of a {@link Trial}. It notes the pointers that the engine finds, and keeps a plugin that does not
 * know them from failing or cleaning up. Not thread-safe.
 */
final class TrialValues implements ValueStore {
  private final @Nullable ValueStore plugin;
  private final ValueSample sample = new ValueSample(new ArrayList<>(), new ArrayList<>());

  /** @param plugin null if it did not open; this store is empty then */
  TrialValues(@Nullable ValueStore plugin) {
    this.plugin = plugin;
  }

  boolean isOpen() {
    return plugin != null;
  }

  ValueSample sample() {
    return sample;
  }

  /** Returns true if the plugin has an intact record at a pointer. */
  boolean has(ValuePointer pointer) {
    try {
      return plugin != null && plugin.verify(pointer);
    } catch (RuntimeException _) {
      return false; // A plugin need not expect the pointers of another.
    }
  }

  /** Returns true if the plugin has any intact record in the segment of a pointer. May read the whole segment. */
  boolean hasAnyBeside(ValuePointer pointer) {
    var found = new AtomicBoolean();
    try {
      if (plugin != null) plugin.records(pointer.bucket(), pointer.segment(), (_, _, _) -> found.set(true));
    } catch (RuntimeException _) {
      // The records before the failure count.
    }
    return found.get();
  }

  @Override
  public boolean verify(ValuePointer pointer) {
    if (has(pointer)) return true;
    sample.unsynced().add(pointer);
    return false;
  }

  @Override
  public void recovered(List<Live> liveRecords) {
    for (Live live : liveRecords) sample.durable().add(live.last());
  }

  @Override
  public byte[] read(ValuePointer pointer) {
    return Objects.requireNonNull(plugin).read(pointer);
  }

  @Override
  public int valueLength(ValuePointer pointer, int keyBytes) {
    return Objects.requireNonNull(plugin).valueLength(pointer, keyBytes);
  }

  @Override
  public int thresholdBytes() {
    return Integer.MAX_VALUE;
  }

  @Override
  public List<Segment> segments() {
    return plugin == null ? List.of() : plugin.segments();
  }

  @Override
  public List<Segment> victims(long maxBytes) {
    return List.of();
  }

  @Override
  public List<String> check() {
    return List.of();
  }

  @Override
  public ValuePointer append(int family, byte[] key, byte[] value, Temperature temperature) {
    throw new ReadOnlyException("the store was opened read-only");
  }

  @Override
  public Mark mark() {
    return new Mark() {};
  }

  @Override
  public void rewind(Mark mark) {}

  @Override
  public void write() {}

  @Override
  public void sync() {}

  @Override
  public void discard(ValuePointer pointer) {}

  @Override
  public void drop(int bucket, int segment) {}

  @Override
  public void close() {
    if (plugin != null) plugin.close();
  }
}
