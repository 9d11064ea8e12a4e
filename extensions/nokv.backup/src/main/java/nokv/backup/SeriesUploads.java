package nokv.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.Arrays;
import java.util.HexFormat;
import nokv.api.InvalidArgumentException;
import org.jspecify.annotations.Nullable;

/**
 * Brings the backups of a series to a storage, which has no locks. Instead the process that starts last takes the
 * series over: it writes a random number to the file {@code WRITER}, and every process compares that file with its own
 * number just before it completes, extends or deletes a backup. So a restart waits for no lease. Not thread-safe.
 */
final class SeriesUploads implements AutoCloseable {
  private static final String WRITER_FILE = "/WRITER";

  private final BackupWriter writer;
  private final String series;
  private final Staging staging;
  private final byte[] id;
  private boolean continued;
  private boolean replaced;

  SeriesUploads(BackupWriter writer, String series) {
    this.writer = writer;
    this.series = series;
    id = HexFormat.of().toHexDigits(writer.files.node.environment().random().getAsLong()).getBytes(US_ASCII);
    staging = new Staging(writer.files, series);
  }

  /** Call it when the series is known to be of this store. */
  void takeOver() {
    writer.files.stored(series).put(series + WRITER_FILE, id);
  }

  /** Fails if another process has taken the series over. */
  void requireOwn() {
    byte[] found = writer.files.stored(series).readNow(series + WRITER_FILE);
    replaced = found != null && !Arrays.equals(found, id);
    if (replaced) {
      throw new InvalidArgumentException("another process has taken over the series in " + series
          + "; give each series one writer");
    }
  }

  boolean isReplaced() {
    return replaced;
  }

  /**
   * Writes a backup on this machine, unless an interrupted upload has left it. Returns its directory.
   *
   * @param feed the name of the series' feed, which identifies the store
   * @param after the previous backup; null = a full one
   */
  String stage(String feed, String target, @Nullable String after) {
    String use = writer.use(feed, target, after);
    if (staging.has(use)) continued = true;
    else writer.stage(staging, use, after);
    return staging.ready();
  }

  void upload(String target) {
    new Upload(writer.files, staging, target).runInSeries(writer.limited, this::requireOwn);
  }

  void discard() {
    staging.clear();
  }

  /** Returns true if a backup since the last call was left by an interrupted upload, and so has an earlier state. */
  boolean pollContinued() {
    boolean result = continued;
    continued = false;
    return result;
  }

  /** Lets the next backup see what has happened to the files meanwhile. */
  void forget() {
    writer.files.forget();
  }

  @Override
  public void close() {
    staging.close();
  }
}
