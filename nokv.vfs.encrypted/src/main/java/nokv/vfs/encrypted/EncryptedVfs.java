package nokv.vfs.encrypted;

import nokv.spi.ForwardingVfs;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;

/** Encrypts the content of files. Each file has its own key in its header, so names and links need no work. */
final class EncryptedVfs extends ForwardingVfs {
  private final MasterKeys keys;
  private final FileLocks locks = new FileLocks();

  EncryptedVfs(Vfs stored, MasterKeys keys) {
    super(stored);
    this.keys = keys;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    return EncryptedFile.open(inner.open(path, mode), keys, locks);
  }

  @Override
  public Vfs unencrypted() {
    return inner;
  }

  @Override
  public Vfs encrypting(Vfs stored) {
    return new EncryptedVfs(stored, keys);
  }
}
