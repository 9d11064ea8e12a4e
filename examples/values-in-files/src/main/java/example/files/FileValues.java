package example.files;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import nokv.api.CorruptException;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.Vfs;
import nokv.spi.VfsException;
import nokv.spi.VfsFile;
import nokv.spi.VfsFiles;

/** Each value is a sealed segment of bucket 0. A segment is therefore either all live or all garbage. */
final class FileValues implements ValueStore {
  private static final String SUFFIX = ".value";

  private record Position(int next) implements Mark {}

  private final Vfs vfs;
  private final String nodeDirectory;
  private final String directory;
  private final int thresholdBytes;
  private final boolean readOnly;
  private final ConcurrentNavigableMap<Integer, Segment> segments = new ConcurrentSkipListMap<>();
  /** The number of the next file, and of the first one that is not synced. Used by the appending thread. */
  private int next = 1;
  private int firstUnsynced = 1;

  FileValues(Vfs vfs, String nodeDirectory, int thresholdBytes, boolean readOnly) {
    this.vfs = vfs;
    this.nodeDirectory = nodeDirectory;
    this.directory = nodeDirectory + "/vlog";
    this.thresholdBytes = thresholdBytes;
    this.readOnly = readOnly;
  }

  @Override
  public int thresholdBytes() {
    return thresholdBytes;
  }

  @Override
  public String path(int bucket, int segment) {
    return directory + "/" + name(segment);
  }

  private static String name(int number) {
    return VfsFiles.padded(number, 6) + SUFFIX;
  }

  @Override
  public void recovered(List<Live> liveRecords) {
    var referenced = new HashSet<Integer>();
    for (Live live : liveRecords) {
      int number = live.last().segment();
      if (!vfs.exists(path(0, number))) throw new CorruptException(path(0, number) + " is missing");
      add(number, live.bytes());
      referenced.add(number);
    }
    if (readOnly) return;
    vfs.createDirectories(directory);
    vfs.syncDirectory(nodeDirectory);
    for (String name : vfs.list(directory)) {
      long number = VfsFiles.numberOf(name, SUFFIX);
      if (number > 0 && !referenced.contains((int) number)) vfs.delete(directory + "/" + name);
    }
    // The numbers of the deleted files may be used again.
    vfs.syncDirectory(directory);
    next = segments.isEmpty() ? 1 : segments.lastKey() + 1;
    // The log may refer to files that the last process has written, but not synced.
    firstUnsynced = 1;
    sync();
  }

  private void add(int number, long bytes) {
    segments.put(number, new Segment(0, number, bytes, 0, true));
  }

  @Override
  public ValuePointer append(int family, byte[] key, byte[] value, Temperature temperature) {
    byte[] content = new ValueFile(family, key, value).encode();
    int number = next++;
    try (VfsFile file = vfs.open(path(0, number), Vfs.Mode.CREATE)) {
      file.write(0, MemorySegment.ofArray(content));
    }
    add(number, content.length);
    return new ValuePointer(0, number, 0, content.length);
  }

  /** There is no buffer. */
  @Override
  public void write() {}

  /** Synchronized, so that no file is dropped meanwhile. */
  @Override
  public synchronized void sync() {
    if (firstUnsynced == next) return;
    for (int number : segments.tailMap(firstUnsynced).keySet()) {
      try (VfsFile file = vfs.open(path(0, number), Vfs.Mode.READ_WRITE)) {
        file.sync();
      }
    }
    vfs.syncDirectory(directory);
    firstUnsynced = next;
  }

  @Override
  public Mark mark() {
    return new Position(next);
  }

  @Override
  public void rewind(Mark mark) {
    for (int number = ((Position) mark).next; number < next; number++) drop(0, number);
    vfs.syncDirectory(directory);
  }

  @Override
  public byte[] read(ValuePointer pointer) {
    return load(pointer).value();
  }

  private ValueFile load(ValuePointer pointer) {
    String path = path(0, pointer.segment());
    var bytes = new byte[pointer.length()];
    try (VfsFile file = vfs.open(path, Vfs.Mode.READ)) {
      if (file.read(pointer.offset(), MemorySegment.ofArray(bytes)) < bytes.length) {
        throw new CorruptException(path + " is too short; restore it from a backup");
      }
    } catch (VfsException e) {
      if (e.kind() != VfsException.Cause.NOT_FOUND) throw e;
      throw new CorruptException(path + " is missing; restore it from a backup");
    }
    return ValueFile.decode(path, bytes);
  }

  /** Each read opens a file, which an event loop should not wait for. */
  @Override
  public boolean isCached(ValuePointer pointer) {
    return false;
  }

  @Override
  public boolean verify(ValuePointer pointer) {
    try {
      load(pointer);
      return true;
    } catch (CorruptException e) {
      return false;
    }
  }

  @Override
  public int valueLength(ValuePointer pointer, int keyBytes) {
    return pointer.length() - ValueFile.HEADER_BYTES - keyBytes;
  }

  @Override
  public void discard(ValuePointer pointer) {
    segments.computeIfPresent(pointer.segment(), (key, old) -> new Segment(0, key, old.bytes(), old.bytes(), true));
  }

  @Override
  public List<Segment> segments() {
    return List.copyOf(segments.values());
  }

  @Override
  public List<Segment> victims(long maxBytes) {
    return segments.values().stream().filter(segment -> segment.discardedBytes() > 0).limit(1).toList();
  }

  @Override
  public synchronized void drop(int bucket, int segment) {
    segments.remove(segment);
    if (vfs.exists(path(0, segment))) vfs.delete(path(0, segment));
  }

  @Override
  public List<String> check() {
    var problems = new ArrayList<String>();
    for (Segment segment : segments.values()) {
      try {
        load(new ValuePointer(0, segment.segment(), 0, (int) segment.bytes()));
      } catch (CorruptException e) {
        problems.add(e.getMessage());
      }
    }
    return problems;
  }

  @Override
  public Runnable checkpoint(String target) {
    sync();
    List<Integer> numbers = List.copyOf(segments.keySet());
    return () -> {
      vfs.createDirectories(target + "/vlog");
      for (int number : numbers) link(number, target + "/vlog/" + name(number));
      vfs.syncDirectory(target + "/vlog");
      vfs.syncDirectory(target);
    };
  }

  private synchronized void link(int number, String to) {
    if (segments.containsKey(number)) vfs.link(path(0, number), to);
  }

  /** No file stays open. */
  @Override
  public void close() {}
}
