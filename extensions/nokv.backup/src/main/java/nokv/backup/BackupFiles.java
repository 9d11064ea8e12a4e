package nokv.backup;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.api.ClosedException;
import nokv.api.ConfigException;
import nokv.runtime.Node;
import nokv.runtime.backup.BackupChain;
import nokv.runtime.text.HomeDirectory;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;

/**
 * The file system of a node, and beside it the storages of backups: a path that is a URL leads to the storage of its
 * scheme, through the node's encryption. So one code reads backups from all places. Closing it closes the storages
 * alone. Thread-safe.
 */
final class BackupFiles extends ForwardingVfs {
  private static final Pattern SCHEME = Pattern.compile("([a-zA-Z][a-zA-Z0-9-]+)://");

  /** @param view {@code stored} within the encryption */
  private record Mount(StorageVfs stored, Vfs view) {}

  final Node node;
  private final Map<String, Mount> mounts = new ConcurrentHashMap<>();
  private boolean closed;

  BackupFiles(Node node) {
    super(node.vfs());
    this.node = node;
  }

  static boolean isUrl(String location) {
    return SCHEME.matcher(location).lookingAt();
  }

  /** Returns a location that is a URL without slashes at its end, and any other one with {@code ~} expanded. */
  static String normalize(String location) {
    if (!isUrl(location)) return HomeDirectory.expand(location);
    String key = StorageVfs.key(location);
    if (key.split("/", 2)[0].contains("@") || key.matches("(?s)[^/]*:.*@.*")) {
      throw new ConfigException("the location of a backup has a login; give credentials as options, such as "
          + "backup_s3.access_key and backup_s3.secret_key");
    }
    String path = key.replaceFirst("/+$", "");
    for (String name : path.replaceFirst("^/", "").split("/", -1)) {
      if (!List.of("", ".", "..").contains(name)) continue;
      throw new ConfigException("\"" + location + "\" is no location of backups, expected one such as "
          + "s3://bucket/prefix, without an empty name, . or ..");
    }
    return location.substring(0, location.length() - key.length()) + path;
  }

  /** Opens the storage of a location if it is a URL. Returns the location as a path of this file system. */
  synchronized String mount(String location) {
    String path = normalize(location);
    if (!isUrl(path)) return path;
    if (closed) throw new ClosedException("the storage of " + path + " was closed");
    mounts.computeIfAbsent(scheme(path), this::openStorage).stored.addRoot(path);
    return path;
  }

  private static String scheme(String path) {
    Matcher scheme = SCHEME.matcher(path);
    return scheme.lookingAt() ? scheme.group(1) : "";
  }

  /** Refuses a location to which no backup can be written. Opens nothing. */
  static void checkTarget(String to, PluginRegistry plugins) {
    if (to.matches("(?is)s3:(?!//).*")) {
      throw new ConfigException("\"" + to + "\" is no location of backups, expected s3://BUCKET/PREFIX with two "
          + "slashes; for a directory of this name, put ./ before it");
    }
    if (isUrl(to)) provider(scheme(to), plugins);
  }

  private static BackupStorageProvider provider(String scheme, PluginRegistry plugins) {
    if (scheme.equals("s3") && !plugins.names(BackupStorageProvider.class).contains(scheme)) {
      throw new ConfigException("s3:// is not available in this build; add the artifact nokv:nokv.backup.s3 to the "
          + "module path or class path");
    }
    return plugins.get(BackupStorageProvider.class, scheme);
  }

  private Mount openStorage(String scheme) {
    var provider = provider(scheme, node.plugins());
    var stored = new StorageVfs(provider.open(node.environment(), node.config().options(provider), local()),
        node.environment().io());
    Vfs view = inner.encrypting(stored);
    if (inner.unencrypted() == null || view.unencrypted() != null) return new Mount(stored, view);
    stored.close();
    throw new ConfigException("the file system " + node.config().plugins().vfs() + " encrypts, but does not implement "
        + "Vfs.encrypting, so it cannot read backups from " + scheme + "://; give a directory");
  }

  /** Returns the node's file system beneath any encryption. */
  Vfs local() {
    return Objects.requireNonNullElse(inner.unencrypted(), inner);
  }

  /** Returns the storage of a mounted URL beneath any encryption. */
  StorageVfs stored(String url) {
    return Objects.requireNonNull(mounts.get(scheme(url))).stored;
  }

  /** Reads the descriptors of a series ahead, if the location is the URL of one. */
  void prefetch(String location) {
    if (isUrl(location)) stored(location).prefetch(BackupChain.numbered(this, location));
  }

  /** Empties the caches of all storages. */
  void forget() {
    for (Mount mount : mounts.values()) mount.stored.forget();
  }

  /** Returns another node of the same configuration, whose engine can ingest tables from the storages. Close it. */
  Node assembleNode() {
    var provider = new VfsProvider() {
      @Override
      public String name() {
        return node.config().plugins().vfs();
      }

      @Override
      public Vfs open(Environment environment, Options options, PluginRegistry registry) {
        return BackupFiles.this;
      }

      @Override
      public Vfs openForNode(Environment environment, NodeConfig config, PluginRegistry registry) {
        return BackupFiles.this;
      }
    };
    return Node.assemble(node.config(), node.environment(), node.plugins().with(VfsProvider.class, provider));
  }

  private Vfs of(String path) {
    return mounts.get(scheme(path)) instanceof Mount mount ? mount.view : inner;
  }

  @Override
  public VfsFile open(String path, Mode mode) {
    return of(path).open(path, mode);
  }

  @Override
  public boolean exists(String path) {
    return of(path).exists(path);
  }

  @Override
  public List<String> list(String directory) {
    return of(directory).list(directory);
  }

  @Override
  public void createDirectories(String directory) {
    of(directory).createDirectories(directory);
  }

  @Override
  public void delete(String path) {
    of(path).delete(path);
  }

  @Override
  public void rename(String from, String to) {
    of(from).rename(from, to);
  }

  @Override
  public void syncDirectory(String directory) {
    of(directory).syncDirectory(directory);
  }

  @Override
  public synchronized void close() {
    if (closed) return;
    closed = true;
    for (Mount mount : mounts.values()) mount.stored.close();
  }
}
