/** Encryption at rest: a file system that wraps another one and encrypts the content of its files. */
module nokv.vfs.encrypted {
  requires nokv.runtime;
  requires nokv.spi;

  provides nokv.spi.VfsProvider with nokv.vfs.encrypted.EncryptedVfsProvider;
}
