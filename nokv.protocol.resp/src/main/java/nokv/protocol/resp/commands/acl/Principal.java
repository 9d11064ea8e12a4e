package nokv.protocol.resp.commands.acl;

import java.util.function.Predicate;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.Client;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.wire.Glob;
import nokv.protocol.resp.wire.RedisNumbers;
import org.jspecify.annotations.Nullable;

/** A client with the user it is authenticated as. */
public abstract class Principal extends Client {
  final Acl acl;
  /** The default user until the client logs in. */
  volatile AclUser user;
  /** The last epoch of {@link Acl} in which the login is valid. */
  volatile long loginEpoch;

  protected Principal(Acl acl) {
    this.acl = acl;
    this.user = acl.defaultUser();
    acl.initialize(this);
  }

  /** Returns the client that sent the request. */
  public static Principal of(Call call) {
    return (Principal) call.client();
  }

  /** Returns true between MULTI and EXEC. */
  protected abstract boolean isInTransaction();

  /** Returns the client's line of CLIENT LIST. */
  public abstract String describe(long nowMillis);

  public final AclUser user() {
    return user;
  }

  /**
   * Checks if the client may run a command of a script, and logs a denial. Thread-safe.
   *
   * @return null if the command is allowed
   */
  public final @Nullable AclDenial check(RedisCommand command, byte[][] args, AclLog.Context context) {
    return acl.check(this, command, args, context);
  }

  @Override
  public final boolean mayReadAnyKey(RedisCommand command, byte[][] args) {
    return user.rights().allowsReadingAnyKey(command, args);
  }

  @Override
  public final boolean mayReadKey(RedisCommand command, byte[][] args, byte[] key) {
    return mayGet(command, args, selector -> selector.allowsReading(key));
  }

  @Override
  public final boolean mayReadKeys(RedisCommand command, byte[][] args, Glob pattern) {
    return mayGet(command, args, selector -> selector.allowsReading(pattern));
  }

  private boolean mayGet(RedisCommand command, byte[][] args, Predicate<AclSelector> keys) {
    AclRights rights = user.rights();
    return rights.allowsReading(command, args, keys) && rights.allowsCommand("get", keys);
  }

  @Override
  public final boolean mayGetAnyValue() {
    return user.rights().allowsCommand("get");
  }

  @Override
  public final boolean maySelect(int database) {
    return user.rights().allows("select", RedisNumbers.format(database));
  }
}
