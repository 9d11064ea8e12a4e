package nokv.protocol.resp.commands.acl;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import nokv.api.ConfigException;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.data.SystemRecords;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/** Reads users from where they are defined: the node's file, which takes precedence, and the store. */
public final class UserDefinitions {
  private static final byte USER = 3;

  private UserDefinitions() {}

  /**
   * Returns the users of the node's file.
   *
   * @param users {@code resp.users}
   * @param password {@code resp.requirepass}; empty = none
   * @throws ConfigException if they are invalid
   */
  static Map<String, AclRights> configured(CommandTable commands, List<String> users, String password) {
    var given = new HashMap<String, AclRights>();
    for (int i = 0; i < users.size(); i++) {
      List<String> words = List.of(AclSelector.encode(users.get(i)).trim().split(" +"));
      String name = words.getFirst();
      // Any word of a mistaken entry may be a password, even the first, so errors name positions only
      String where = "resp.users[" + i + "]";
      if (given.containsKey(name)) throw new ConfigException(where + " names the same user as an earlier entry");
      if (words.lastIndexOf(">") > 0) {
        throw new ConfigException(where + " has an empty password; write it directly after \">\", set the variable "
            + "that it comes from, or write nopass for a user without one");
      }
      try {
        AclRights before = name.equals(AclUser.DEFAULT) ? AclRights.ofDefaultUser(commands) : new AclRights(commands);
        given.put(name, before.withRules(words.subList(1, words.size()), false, (rule, at) -> "word " + (at + 2)));
      } catch (RedisError e) {
        throw new ConfigException(where + ": " + e.text().replaceFirst("^ERR (Error in ACL SETUSER modifier )?", "")
            .replaceFirst("\\.$", "")
            + "; expected a name and rules, such as \"app on >PASSWORD ~* +@all\", with no space in a password");
      }
    }
    if (password.isEmpty()) return given;
    if (given.containsKey(AclUser.DEFAULT)) {
      throw new ConfigException(
          "resp.requirepass and the user default in resp.users exclude each other; put >password into resp.users");
    }
    List<String> rules = List.of("resetpass", ">" + AclSelector.encode(password));
    given.put(AclUser.DEFAULT, AclRights.ofDefaultUser(commands).withRules(rules, false));
    return given;
  }

  /**
   * Returns the users of the store, and the default user in any case. A user whose record cannot be read has no rights.
   *
   * @param onUnreadable receives the name of such a user, and the reason
   */
  static Map<String, AclRights> stored(CommandTable commands, Keyspace keys, BiConsumer<String, String> onUnreadable) {
    var found = new HashMap<String, AclRights>();
    found.put(AclUser.DEFAULT, AclRights.ofDefaultUser(commands));
    SystemRecords.forEach(keys, USER, (name, record) -> {
      try {
        found.put(AclSelector.text(name), AclRights.fromRecord(commands, record));
      } catch (RedisError e) {
        found.put(AclSelector.text(name), new AclRights(commands));
        onUnreadable.accept(AclSelector.text(name), e.text().replace("ERR ", ""));
      }
    });
    return found;
  }

  /** Returns the key of a user's record. */
  static byte[] key(String name) {
    byte[] bytes = AclSelector.bytes(name);
    return ByteBuffer.allocate(1 + bytes.length).put(USER).put(bytes).array();
  }

  /**
   * Returns true if the node's file lets no client in without a password. Needs no running server.
   *
   * @param table called only if users are defined
   */
  public static boolean requirePasswords(Supplier<CommandTable> table, List<String> users, String password) {
    if (users.isEmpty()) return !password.isEmpty();
    Map<String, AclRights> all = configured(table.get(), users, password);
    return all.containsKey(AclUser.DEFAULT)
        && all.values().stream().noneMatch(user -> user.acceptsPassword(new byte[0]));
  }

  /** Returns true if the node's file keeps some commands or keys from clients that do not log in. */
  public static boolean restrictDefault(Supplier<CommandTable> table, List<String> users, String password) {
    return !users.isEmpty() && configured(table.get(), users, password).get(AclUser.DEFAULT) instanceof AclRights rights
        && !rights.givesEveryoneAllData();
  }

  /**
   * Returns a test for the passwords of the users who may run every command on every key; null if a client may do that
   * without a login. Needs no running server.
   *
   * @param table called only if users are defined, because a process without a Redis server needs it for nothing else
   * @param keys null = only the users of the node's file count
   */
  public static @Nullable Predicate<byte[]> operatorPasswords(Supplier<CommandTable> table, List<String> users,
      String password, @Nullable Keyspace keys) {
    boolean defaultStored = keys != null && SystemRecords.get(keys, key(AclUser.DEFAULT)) != null;
    if (!defaultStored && users.isEmpty() && password.isEmpty()) return null;
    CommandTable commands = table.get();
    Map<String, AclRights> all = configured(commands, users, password);
    if (!defaultStored && !all.containsKey(AclUser.DEFAULT)) return null;
    if (keys != null) stored(commands, keys, (name, reason) -> {}).forEach(all::putIfAbsent);
    AclRights anonymous = all.get(AclUser.DEFAULT);
    if (anonymous != null && anonymous.givesEveryoneAllData()) return null;
    List<AclRights> operators = all.values().stream().filter(user -> user.isOperator() && !user.needsNoPassword())
        .toList();
    return given -> operators.stream().anyMatch(user -> user.acceptsPassword(given));
  }
}
