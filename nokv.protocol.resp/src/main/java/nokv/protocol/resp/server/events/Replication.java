package nokv.protocol.resp.server.events;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.storage.data.CommitListener;
import nokv.protocol.resp.wire.RedisError;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.spi.Command;
import org.jspecify.annotations.Nullable;

/**
 * The exchange of data with other Redis servers: sends changes to replicas, and follows a primary. The default methods
 * are those of a server without replication, which has no replicas and cannot be one. Thread-safe.
 */
public interface Replication {
  /** Returns true if {@link #onExpired} and {@link #onFieldsExpired} have an effect. */
  default boolean isActive() {
    return false;
  }

  /** Returns a listener that sends the commits of one thread to the replicas. */
  default CommitListener newFeed() {
    return CommitListener.NONE;
  }

  /** Sends a published message to the replicas. */
  default void onPublished(boolean shard, byte[] channel, byte[] message) {}

  /** Deletes an expired key at the replicas, which keep it until then. Called between commands. */
  default void onExpired(int database, byte[] key) {}

  /** Deletes expired fields of a hash at the replicas, some of which do not expire them by themselves. */
  default void onFieldsExpired(int database, byte[] key, List<byte[]> fields) {}

  /** Adds the commands of replicas, those that wait for them, and those on the RDB file to the command table. */
  default void addCommands(CommandTableBuilder commands) {
    commands.add("psync sync replconf save bgsave lastsave", Replication::refuse);
    commands.add("wait waitaof", Replication::refuse, arguments -> Access.NONE);
  }

  /** Writes the RDB file of SAVE. The stage fails with a {@link RedisError}. */
  default CompletionStage<?> save() {
    return CompletableFuture.failedFuture(refusal());
  }

  /** Returns the fields of INFO persistence on the RDB file. */
  default Map<String, Object> saveInfo() {
    return Map.of();
  }

  /**
   * Executes REPLICAOF.
   *
   * @throws RedisError if the server cannot follow another one
   */
  default void replicaof(Call call) {
    refuse(call);
  }

  /** Executes DEBUG CHANGE-REPL-ID: a replica that connects later cannot continue the stream that it knows. */
  default void changeId(Call call) {
    refuse(call);
  }

  private static void refuse(Call call) {
    throw refusal();
  }

  private static RedisError refusal() {
    return new RedisError("ERR this server was built without replication");
  }

  /** Makes the offset in the next {@link #info} cover all commits so far. May block for a second. */
  default void catchUp() {}

  /** Returns the fields of INFO replication. */
  default Map<String, Object> info() {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("role", "master");
    fields.put("connected_slaves", 0);
    return fields;
  }

  /** Writes the reply to ROLE. */
  default void role(ReplyWriter reply) {
    reply.array(3);
    reply.bulk("master");
    reply.integer(0);
    reply.array(0);
  }

  /** Returns why the data are not a current copy of the followed primary, or null if they are or there is none. */
  default @Nullable String problem() {
    return null;
  }

  /** Returns the commands for the operator of a running node. */
  default List<Command> operatorCommands() {
    return List.of();
  }

  /** Reads the records about replication that a standby has copied from its source. */
  default void onSourceChanged() {}

  /** Continues the work of the last run. Called once, before the first command. */
  default void resume() {}

  /**
   * Follows the primary that the store names, if there is one. Called once, after the server has begun to listen.
   *
   * @param port of this server, which the primary shows
   */
  default void start(int port) {}

  /**
   * Stops following, and sends the replicas the rest of the stream. Called after the last command.
   *
   * @param deadlineNanos monotonic time until which it may wait for the replicas
   */
  default void close(long deadlineNanos) {}
}
