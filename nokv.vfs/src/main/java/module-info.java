/** File systems: {@code os} for the operating system's files and {@code mem} for files in memory. */
module nokv.vfs {
  requires nokv.spi;
  requires org.slf4j;

  exports nokv.vfs;

  provides nokv.spi.VfsProvider with nokv.vfs.OsVfsProvider, nokv.vfs.MemVfsProvider;
}
