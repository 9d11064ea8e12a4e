package nokv.protocol.resp.replication.replica;

import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import nokv.protocol.resp.commands.call.Client;
import nokv.protocol.resp.commands.call.RedisCommand;
import org.jspecify.annotations.Nullable;

/** The client of replayed commands. It has all rights, because another server has executed them before. */
final class PrimaryClient extends Client {
  private static final Pattern VERSION = Pattern.compile("(\\d{1,3})\\.(\\d{1,2})\\d?\\.(\\d{1,2})");

  /** Null = they are unknown. */
  volatile @Nullable Map<String, Double> sourceSettings;
  /** Set when a handler reads one of them. */
  volatile boolean usedSourceSettings;
  private volatile int sourceVersion;

  /** @param redis such as {@code 8.2.1}; any other text = unknown */
  void setSourceVersion(String redis) {
    Matcher parts = VERSION.matcher(redis);
    int version = 0;
    if (parts.lookingAt()) for (int i = 1; i <= 3; i++) version = version * 100 + Integer.parseInt(parts.group(i));
    sourceVersion = version;
  }

  @Override
  public int sourceVersion() {
    return sourceVersion;
  }

  @Override
  public Map<String, Double> sourceSettings() {
    usedSourceSettings = true;
    return Objects.requireNonNullElse(sourceSettings, Map.of());
  }

  @Override
  public boolean mayReadAnyKey(RedisCommand command, byte[][] args) {
    return true;
  }

  @Override
  public boolean isPrimary() {
    return true;
  }
}
