package nokv.protocol.resp.commands.call;

import com.codahale.metrics.Counter;
import nokv.protocol.resp.commands.changes.KeyChanges;
import nokv.protocol.resp.commands.storage.count.KeyCounter;
import nokv.protocol.resp.settings.ServerSettings;
import nokv.spi.Clock;
import nokv.spi.Environment;

/**
 * The server's context for commands on data, shared by all calls.
 *
 * @param changes the changes of keys as streams
 * @param hits counts reads of existing keys
 * @param misses counts reads of absent keys
 */
public record CommandContext(Environment environment, ServerSettings settings, ScanCursors scans,
    KeyAccessLog accesses, KeyFrequencies frequencies, AccessSketch sketch, KeyChanges changes,
    KeyCounter counter, Counter hits, Counter misses) {
  public Clock clock() {
    return environment.clock();
  }

  public long random() {
    return environment.random().getAsLong();
  }
}
