package nokv.engine.lsm.read;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import nokv.api.Timestamp;
import nokv.engine.lsm.level.TableFile;
import nokv.engine.lsm.manifest.LevelLayout;
import nokv.engine.lsm.memtable.WrittenKeys;
import nokv.engine.lsm.table.KeyRuns;
import nokv.engine.lsm.table.KeyRuns.KeyVersion;
import nokv.engine.lsm.table.PointLookup;
import nokv.engine.lsm.table.RangeTombstone;
import nokv.spi.txn.KeyGroups;
import nokv.spi.txn.KeyGroups.Sample;
import org.jspecify.annotations.Nullable;

/*
 * How the items of a group are estimated
 *
 * Memtables and tables know how many heads of each group they have, and keep samples of them. The sum of
 * these numbers includes the records that were overwritten or deleted elsewhere, or have expired. So the samples are
 * laid end to end, each as long as the records that it stands for, and those at equidistant points are checked: a
 * sample counts if no source has a newer version. The result is exact if all of them count and nothing else is
 * obsolete. Bloom filters answer most checks, and a sample's own table is not read.
 */

/** Implements {@link nokv.spi.StorageEngine#sampleKeys}. Not thread-safe. */
public final class KeySampler {
  private static final int FAMILY = KeyGroups.FAMILY;
  /** Checks for each group. They add an error of at most 1.1 % of its records (one standard deviation). */
  private static final int POINTS = 2048;
  /** With more tables, neighbouring runs share a sample, which limits the memory of a call. */
  private static final int MAX_TABLES = 256;

  /** @param table null = it is in a memtable */
  private record Candidate(KeyVersion sample, double weight, @Nullable TableFile table) {}

  private final PinnedSuperVersion pin;
  private final long readTimestamp;
  private final List<FlushableMemtable> memtables = new ArrayList<>();
  private final PointLookup lookup = new PointLookup();

  public KeySampler(PinnedSuperVersion pin, long readTimestamp) {
    this.pin = pin;
    this.readTimestamp = readTimestamp;
    memtables.add(pin.superVersion.active);
    memtables.addAll(pin.superVersion.sealed);
  }

  /** Returns null if a table was written without {@link KeyRuns}. */
  public @Nullable List<Sample> sample() {
    List<TableFile> tables = pin.superVersion.levels.all();
    // Asks all of them, so that all are rewritten.
    if (!tables.stream().filter(table -> table.keyRuns() == null).toList().isEmpty()) return null;
    var samples = new ArrayList<Sample>();
    for (int group = 0; group < KeyGroups.COUNT; group++) check(candidates(group, tables), samples);
    return samples;
  }

  private List<Candidate> candidates(int group, List<TableFile> tables) {
    var candidates = new ArrayList<Candidate>();
    for (FlushableMemtable memtable : memtables) {
      WrittenKeys.Drawn drawn = memtable.writtenKeys().sample(group);
      for (KeyVersion sample : drawn.samples()) {
        candidates.add(new Candidate(sample, (double) drawn.records() / drawn.samples().size(), null));
      }
    }
    int stride = Math.ceilDiv(tables.size(), MAX_TABLES);
    for (TableFile table : tables) {
      List<KeyRuns.Run> runs = Objects.requireNonNull(table.keyRuns()).of(group);
      long keys = 0;
      KeyVersion sample = null;
      for (int i = 0; i < runs.size(); i++) {
        KeyRuns.Run run = runs.get(i);
        keys += run.keys();
        if (run.keys() > 0 && Long.remainderUnsigned(KeyRuns.scramble(i + table.meta.number()), keys) < run.keys()) {
          sample = run.sample();
        }
        if ((i + 1) % stride != 0 && i + 1 < runs.size()) continue;
        if (sample != null) candidates.add(new Candidate(sample, (double) keys, table));
        keys = 0;
        sample = null;
      }
    }
    return candidates;
  }

  private void check(List<Candidate> candidates, List<Sample> samples) {
    double distance = candidates.stream().mapToDouble(Candidate::weight).sum() / POINTS;
    double length = distance / 2;
    long passed = 0;
    for (Candidate candidate : candidates) {
      length += candidate.weight;
      long points = (long) (length / distance) - passed;
      passed += points;
      if (points == 0) continue;
      byte[] key = Arrays.copyOf(candidate.sample.prefix(), candidate.sample.prefix().length + 1);
      if (isLive(key, candidate)) samples.add(new Sample(key, candidate.sample.expiryMillis(), points * distance));
    }
  }

  private boolean isLive(byte[] key, Candidate candidate) {
    SuperVersion state = pin.superVersion;
    long version = candidate.sample.version();
    if (Timestamp.expired(candidate.sample.expiryMillis(), readTimestamp)) return false;
    RangeTombstone delete = state.newestRangeTombstone(FAMILY, key, Timestamp.MAX, pin.sequence());
    if (delete != null && delete.version() > version) return false;
    lookup.reset(FAMILY, key, Timestamp.MAX, pin.sequence(), true);
    for (FlushableMemtable memtable : memtables) {
      if (memtable.maxVersion() > version && memtable.get(lookup) && lookup.foundVersion() > version) return false;
    }
    for (TableFile table : state.levels.level(0)) {
      if (table.meta.span().contains(FAMILY, key) && hasNewer(table, candidate)) return false;
    }
    for (int level = 1; level < LevelLayout.LEVELS; level++) {
      if (state.levels.find(level, FAMILY, key) instanceof TableFile table && hasNewer(table, candidate)) return false;
    }
    return true;
  }

  private boolean hasNewer(TableFile table, Candidate candidate) {
    long version = candidate.sample.version();
    return !table.equals(candidate.table) && table.meta.maxVersion() > version && table.get(lookup)
        && lookup.foundVersion() > version;
  }
}
