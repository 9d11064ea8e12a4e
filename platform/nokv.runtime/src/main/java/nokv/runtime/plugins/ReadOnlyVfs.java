package nokv.runtime.plugins;

import nokv.api.ReadOnlyException;
import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;

/** Protects a directory from a plugin that reads it on trial, even if the plugin ignores {@code readOnly}. */
final class ReadOnlyVfs extends ForwardingVfs {
  ReadOnlyVfs(Vfs inner) {
    super(inner);
  }

  private static ReadOnlyException refusal(String path) {
    return new ReadOnlyException("cannot change " + path + ": the store was opened read-only");
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    if (mode == Mode.CREATE) throw refusal(path);
    return inner.open(path, Mode.READ);
  }

  @Override
  public void createDirectories(String directory) {
    if (!inner.exists(directory)) throw refusal(directory);
  }

  @Override
  public void delete(String path) {
    throw refusal(path);
  }

  @Override
  public void rename(String from, String to) {
    throw refusal(from);
  }

  @Override
  public void link(String existing, String link) {
    throw refusal(link);
  }

  @Override
  public AutoCloseable lock(String path) {
    return inner.lockForReading(path);
  }

  @Override
  public void close() {}
}
