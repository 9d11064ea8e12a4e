package nokv.protocol.resp.commands.call;

import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.protocol.resp.wire.Glob;

/** The client that sent a request, as seen by commands on data. */
public abstract class Client {
  /**
   * Returns true if the client may run this command, although the command reads keys that are not among its arguments.
   */
  public abstract boolean mayReadAnyKey(RedisCommand command, byte[][] args);

  /** Returns true if the client may run this command and GET this key, which is not among the arguments. */
  public boolean mayReadKey(RedisCommand command, byte[][] args, byte[] key) {
    return mayReadAnyKey(command, args);
  }

  /** Like {@link #mayReadKey}, for all keys that match a pattern. */
  public boolean mayReadKeys(RedisCommand command, byte[][] args, Glob pattern) {
    return mayReadAnyKey(command, args);
  }

  /** Returns true if the client may run GET on some keys. */
  public boolean mayGetAnyValue() {
    return true;
  }

  public boolean maySelect(int database) {
    return true;
  }

  /** Delays the reply to the executing command until a stage has completed. Only a connection has replies to delay. */
  public void delayReply(CompletionStage<?> stage) {}

  /** Returns {@link #delayReply} for the executing command, in a form that still works right after its commit. */
  public Consumer<CompletionStage<?>> replyDelay() {
    return stage -> {};
  }

  /** Like {@link #replyDelay}. If the stage fails, its error replaces the reply between two marks. */
  public Consumer<CompletionStage<?>> replyOutcome(long start, long end) {
    return stage -> {};
  }

  /** Returns true if it sends what another server has executed before. */
  public boolean isPrimary() {
    return false;
  }

  /** See {@link nokv.redis.RedisCall#sourceVersion}. */
  public int sourceVersion() {
    return 0;
  }

  /** See {@link nokv.redis.RedisCall#sourceSetting}. */
  public Map<String, Double> sourceSettings() {
    return Map.of();
  }
}
