package nokv.engine.lsm.repair;

import java.util.HashSet;
import java.util.Set;
import nokv.engine.lsm.level.StoreDirectory;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.ForwardingVfs;
import nokv.spi.VfsFile;

/**
 * The files of a store as a repair sees them. Marks the directory before the first change, and copies each file to
 * {@code lost/replaced} before it is written to, deleted or replaced. So no part of a repair can destroy a byte, nor
 * can the plugin of a value store. Not thread-safe.
 */
final class PreservingVfs extends ForwardingVfs {
  private final StoreDirectory store;
  private final UnfinishedMark mark;
  /** Files that the repair has created or has copied already. */
  private final Set<String> expendable = new HashSet<>();

  PreservingVfs(StoreDirectory store, UnfinishedMark mark) {
    super(store.vfs());
    this.store = store;
    this.mark = mark;
  }

  /** The directory of the copies. Below it, they have their paths in the store. */
  String copiesPath() {
    return store.lostPath() + "/replaced";
  }

  private void beforeChange(String path) {
    mark.set();
    if (expendable.contains(path) || !inner.exists(path)) return;
    new LostFileDirectory(store).copy(path, copiesPath() + path.substring(store.path().length()));
    expendable.add(path);
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    if (mode == Mode.READ) return inner.open(path, mode);
    beforeChange(path);
    VfsFile file = inner.open(path, mode);
    expendable.add(path);
    return file;
  }

  @Override
  public void delete(String path) {
    beforeChange(path);
    inner.delete(path);
    expendable.remove(path);
  }

  @Override
  public void rename(String from, String to) {
    beforeChange(to);
    inner.rename(from, to);
    if (expendable.remove(from)) expendable.add(to);
    else expendable.remove(to);
  }

  @Override
  public void link(String existing, String link) {
    mark.set();
    inner.link(existing, link);
  }
}
