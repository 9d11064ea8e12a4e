package nokv.admin;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import nokv.api.NoKVException;
import nokv.runtime.Node;

/**
 * The checkpoints of a node and the disk space that they keep: {@code GET /checkpoints}. Checkpoints share files with
 * the store and with each other. Only the operating system knows which, so the sizes are 0 if the data are not in a
 * directory of this machine.
 */
final class CheckpointUsage {
  /** Equal for all hard links to a file. */
  private record Inode(Object key, long bytes) {}

  private CheckpointUsage() {}

  static Map<String, Object> of(Node node) {
    String workdir = node.config().directory();
    var kept = new LinkedHashMap<String, List<Inode>>();
    var links = new HashMap<Inode, Integer>();
    for (String name : Checkpoints.names(node)) {
      List<Inode> files = filesBeyondStore(Path.of(Checkpoints.directory(workdir, name)), Path.of(workdir));
      kept.put(name, files);
      for (Inode file : files) links.merge(file, 1, Integer::sum);
    }
    var rows = new ArrayList<Map<String, Object>>();
    kept.forEach((name, files) -> {
      long own = files.stream().filter(file -> links.getOrDefault(file, 0) == 1).mapToLong(Inode::bytes).sum();
      rows.add(Map.of("name", name, "own_bytes", own, "temporary", ReaderCheckpoints.isForReader(name),
          "unfinished", Checkpoints.isUnfinished(node, name)));
    });
    return Map.of("bytes", links.keySet().stream().mapToLong(Inode::bytes).sum(), "checkpoints", rows);
  }

  private static List<Inode> filesBeyondStore(Path checkpoint, Path store) {
    var files = new ArrayList<Inode>();
    try {
      Files.walkFileTree(checkpoint, new SimpleFileVisitor<>() {
        @Override
        public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
          if (!isSameFile(file, store.resolve(checkpoint.relativize(file)))) {
            files.add(new Inode(Objects.requireNonNullElse(attributes.fileKey(), file), attributes.size()));
          }
          return FileVisitResult.CONTINUE;
        }

        @Override
        public FileVisitResult visitFileFailed(Path file, IOException failure) {
          return FileVisitResult.CONTINUE; // The checkpoint may be deleted meanwhile.
        }
      });
    } catch (IOException e) {
      throw new NoKVException("cannot list " + checkpoint + ": " + e.getMessage(), e);
    }
    return files;
  }

  private static boolean isSameFile(Path file, Path ofStore) {
    try {
      return Files.isSameFile(file, ofStore);
    } catch (IOException e) {
      return false; // The store has deleted its link.
    }
  }
}
