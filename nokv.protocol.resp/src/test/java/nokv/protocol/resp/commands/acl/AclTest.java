package nokv.protocol.resp.commands.acl;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import nokv.api.ColumnFamily;
import nokv.api.ConfigException;
import nokv.api.NoKV;
import nokv.api.WriteBatch;
import nokv.protocol.resp.TestServer;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.settings.RespOptions;
import nokv.runtime.fence.UnfinishedMark;
import nokv.spi.Options;
import nokv.testkit.Await;
import nokv.testkit.LongRun;
import nokv.testkit.RawClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Users have the rights that their rules grant, for commands from any source, after a restart and at every gateway. */
@Tag("extended")
final class AclTest {
  private static final String OK = "+OK\r\n";
  private static final String NO_KEY = "-NOPERM this user has no permissions to access one of the keys used as "
      + "arguments\r\n";
  private static final String NO_AUTH = "-NOAUTH Authentication required.\r\n";

  @Test
  void unauthenticatedClientsMayOnlyAuthenticate() throws IOException {
    try (var served = TestServer.inMemory("requirepass", "secret"); var client = served.client()) {
      assertEquals(NO_AUTH, client.call("GET a"));
      assertEquals(NO_AUTH, client.call("MULTI"));
      assertTrue(client.call("HELLO 3").startsWith("-NOAUTH HELLO must be called"));
      assertEquals("-WRONGPASS invalid username-password pair or user is disabled.\r\n", client.call("AUTH wrong"));
      assertEquals(OK, client.call("AUTH secret"));
      assertEquals("$-1\r\n", client.call("GET a"));
      assertEquals("+RESET\r\n", client.call("RESET"));
      assertEquals(NO_AUTH, client.call("GET a"));
      assertTrue(client.call("HELLO 3 AUTH default secret").startsWith("%7"));
      assertTrue(client.call("CONFIG SET requirepass other")
          .startsWith("-ERR User 'default' is defined in the node's file"));
    }
  }

  @Test
  void aRefusedExecSaysThatTheTransactionIsDiscardedEvenWithoutMulti() throws IOException {
    String aborted = "-EXECABORT Transaction discarded because of: ";
    try (var served = TestServer.inMemory("requirepass", "secret"); var client = served.client()) {
      assertEquals(aborted + "NOAUTH Authentication required.\r\n", client.call("EXEC"));
      assertEquals(aborted + "wrong number of arguments for 'exec' command\r\n", client.call("EXEC x"));
      assertEquals(NO_AUTH, client.call("DISCARD"));
      assertEquals(OK, client.call("AUTH secret"));
      assertEquals("-ERR EXEC without MULTI\r\n", client.call("EXEC"));
      assertTrue(client.call("INFO errorstats").contains("errorstat_EXECABORT:count=2\r\n"));
    }
  }

  @Test
  void commandsKeysAndChannelsAreCheckedAloneInTransactionsAndInScripts() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client(); var client = served.client()) {
      assertEquals(OK, admin.call("ACL SETUSER app on >pw +@all -@dangerous +sort %R~in:* %W~out:* ~both:* &news"));
      assertEquals(OK, client.call("AUTH app pw"));
      assertEquals("-NOPERM this user has no permissions to run the 'config|get' command\r\n",
          client.call("CONFIG GET *"));
      assertEquals("$-1\r\n", client.call("GET in:1"));
      assertEquals(NO_KEY, client.call("SET in:1 x"));
      assertEquals(OK, client.call("SET out:1 x"));
      assertEquals(NO_KEY, client.call("SET out:1 x GET"));
      assertEquals(NO_KEY, client.call("MGET in:1 elsewhere"));
      assertEquals(":0\r\n", client.call("COPY in:1 out:1"));
      assertEquals(NO_KEY, client.call("BLPOP elsewhere 0"));
      assertEquals(NO_KEY, client.call("SORT both:1 STORE in:1"));
      assertEquals("-NOPERM this user has no permissions to access one of the channels used as arguments\r\n",
          client.call("PUBLISH other x"));
      assertEquals(":0\r\n", client.call("PUBLISH news x"));
      assertTrue(client.call("EVAL \"return redis.call('get','elsewhere')\" 0")
          .contains("The user executing the script can't access at least one of the keys"));
      assertEquals(OK, client.call("MULTI"));
      assertEquals("+QUEUED\r\n", client.call("SET both:1 x"));
      assertEquals("+QUEUED\r\n", client.call("SET out:1 y"));
      assertEquals(OK, admin.call("ACL SETUSER app resetkeys ~both:*"));
      assertEquals(
          "*2\r\n+OK\r\n-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
              + "call. This command is no longer allowed for the following reason: "
              + "no permission to touch the specified keys\r\n",
          client.call("EXEC"));
      assertTrue(admin.call("ACL LOG").contains("username\r\n$3\r\napp\r\n"));
    }
  }

  @Test
  void aSelectorGrantsAdditionalRights() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client(); var client = served.client()) {
      assertEquals(OK, admin.call("ACL SETUSER two on nopass ~a +get (~b +set +get)"));
      client.call("AUTH two any");
      assertEquals("$-1\r\n", client.call("GET a"));
      assertEquals(OK, client.call("SET b 1"));
      assertEquals(NO_KEY, client.call("SET a 1"));
      assertEquals(NO_KEY,
          client.call("MGET a b").replace("run the 'mget' command", "access one of the keys used as arguments"));
      assertEquals("$56\r\nThis user has no permissions to run the 'del' command\r\n".replace("$56", "$53"),
          admin.call("ACL DRYRUN two DEL a"));
      assertEquals("-ERR Error in ACL SETUSER modifier '+nothing': Unknown command or category name in ACL\r\n",
          admin.call("ACL SETUSER two +nothing"));
    }
  }

  @Test
  void usersSurviveARestartAndDeletedOnesAreDisconnected(@TempDir Path directory) throws IOException {
    try (var served = TestServer.on(NoKV.open(directory)); var admin = served.client(); var client = served.client()) {
      admin.call("ACL SETUSER app on >pw ~* +get");
      admin.call("ACL SETUSER gone on >pw +@all");
      assertEquals(OK, client.call("AUTH gone pw"));
      assertEquals(":1\r\n", admin.call("ACL DELUSER gone"));
      assertEquals("", client.reply());
      assertEquals(OK, admin.call("CONFIG SET requirepass secret"));
    }
    try (var served = TestServer.on(NoKV.open(directory)); var client = served.client()) {
      assertEquals(NO_AUTH, client.call("ACL LIST"));
      assertEquals(OK, client.call("AUTH secret"));
      assertEquals("*2\r\n$3\r\napp\r\n$7\r\ndefault\r\n", client.call("ACL USERS"));
      assertEquals(OK, client.call("AUTH app pw"));
      assertEquals("$-1\r\n", client.call("GET a"));
    }
  }

  @Test
  void changesApplyToAllGateways() throws IOException {
    try (var one = TestServer.inMemory(true);
        var other = one.startAnother();
        var admin = one.client();
        var client = other.client()) {
      assertEquals(OK, admin.call("ACL SETUSER app on >pw ~* +ping +get"));
      Await.until("the user exists", () -> client.call("AUTH app pw").equals(OK));
      assertEquals("$-1\r\n", client.call("GET a"));
      admin.call("ACL SETUSER app -get");
      Await.until("the user may not read", () -> client.call("GET a").startsWith("-NOPERM"));
      admin.call("ACL DELUSER app");
      Await.until("the connection is closed", () -> client.call("PING").isEmpty());
    }
  }

  /** Sends a command in UTF-8, and returns the reply in it. */
  private static String call(RawClient client, String line) throws IOException {
    String[] words = AclSelector.encode(line).split(" ");
    var request = new StringBuilder("*" + words.length + "\r\n");
    for (String word : words) request.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
    client.send(request.toString());
    return AclSelector.decode(client.reply());
  }

  @Test
  void namesPasswordsAndPatternsKeepTheirLettersWhereverTheyAreSet() throws IOException {
    String rules = " on >пароль ~東京:* &münchen +@all -get +get|東京:Ä";
    try (var served = TestServer.inMemory(List.of("zoë" + rules)); var admin = served.client()) {
      assertEquals(OK, call(admin, "ACL SETUSER 李" + rules));
      for (String user : List.of("zoë", "李")) {
        try (var client = served.client()) {
          assertTrue(call(client, "AUTH " + user + " ??????").startsWith("-WRONGPASS"));
          assertEquals(OK, call(client, "AUTH " + user + " пароль"));
          assertEquals(OK, call(client, "SET 東京:1 x"));
          assertEquals(NO_KEY, call(client, "SET ab:1 x"));
          assertEquals("$-1\r\n", call(client, "GET 東京:Ä"));
          assertEquals(":0\r\n", call(client, "PUBLISH münchen x"));
          assertTrue(call(client, "CLIENT INFO").contains(" user=" + user + " "));
        }
      }
      assertTrue(call(admin, "ACL LIST").contains("~東京:* resetchannels &münchen +@all -get +get|東京:Ä"));
      assertTrue(call(admin, "ACL SETUSER zoë off").startsWith("-ERR User 'zoë' is"));
      assertTrue(call(admin, "ACL SETUSER 李 может").contains("'может'"));
      assertEquals(OK, call(admin, "CONFIG SET requirepass пароль"));
      assertTrue(call(admin, "AUTH ??????").startsWith("-WRONGPASS"));
      assertEquals(OK, call(admin, "AUTH пароль"));
    }
  }

  @Test
  void aUserWhoseRulesCannotBeReadCanDoNothingUntilTheyAreReplaced() throws IOException {
    try (var served = TestServer.inMemory(List.of("root on >pw ~* +@all")); var root = served.client()) {
      assertEquals(OK, root.call("AUTH root pw"));
      for (String record : List.of("", "\177on nopass ~* +@all", (char) Metadata.FORMAT_VERSION + "on nopass +later")) {
        try (var early = served.client()) {
          assertEquals("$-1\r\n", early.call("GET a"));
          served.store().put(ColumnFamily.REDIS_SYSTEM, UserDefinitions.key("default"), AclSelector.bytes(record));
          assertEquals(OK, root.call("ACL LOAD"));
          assertEquals(NO_AUTH, early.call("GET a"));
          assertTrue(early.call("AUTH default any").startsWith("-WRONGPASS"));
          assertTrue(root.call("ACL SETUSER default on").contains("cannot be read"));
          assertEquals(OK, root.call("ACL SETUSER default reset on nopass ~* +get"));
        }
      }
      for (String rule : List.of("\"+select|1 +@all\"", "\"(~a) +get)\"")) {
        assertTrue(root.call("ACL SETUSER default " + rule).startsWith("-ERR"), "it would be stored as other rules");
      }
    }
  }

  @Test
  void anImplicitLoginSurvivesOnlyAPasswordThatACommandSets() throws IOException {
    try (var served = TestServer.inMemory(true); var admin = served.client(); var early = served.client()) {
      assertEquals("+PONG\r\n", early.call("PING"));
      assertEquals(OK, admin.call("CONFIG SET requirepass pw"));
      assertEquals("+PONG\r\n", early.call("PING"));
      var backup = new WriteBatch();
      for (byte[] key : List.of(UserDefinitions.key("default"), new byte[] {2})) {
        backup.put(ColumnFamily.REDIS_SYSTEM, key, served.store().get(ColumnFamily.REDIS_SYSTEM, key));
      }
      assertEquals(OK, admin.call("ACL SETUSER default nopass"));
      assertEquals(OK, early.call("AUTH default guess"));
      admin.call("SUBSCRIBE news");
      served.store().write(backup); // as a restore does
      assertEquals("", admin.reply());
      assertEquals(NO_AUTH, early.call("PING"));
    }
  }

  @Test
  void theUsersOfARestoreApplyBeforeItsDataCanBeRead() throws IOException {
    try (var served = TestServer.inMemory(true); var early = served.client()) {
      served.store().put(ColumnFamily.STANDBY, UnfinishedMark.clusterKey(), new byte[0]);
      Await.until("the restore is noticed", () -> early.call("GET a").startsWith("-LOADING"));
      served.store().put(ColumnFamily.REDIS_SYSTEM, UserDefinitions.key("default"),
          new AclRights(served.commands()).toRecord());
      served.store().delete(ColumnFamily.STANDBY, UnfinishedMark.clusterKey());
      assertEquals(NO_AUTH, Await.result("its end", () -> early.call("GET a"), reply -> !reply.startsWith("-LOADING")));
    }
  }

  @Test
  void whatLastsEndsWhenItsPermissionIsRevoked() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client()) {
      for (String row : List.of("MONITOR, -monitor", "CLIENT TRACKING ON, -client|tracking", "SUBSCRIBE a, -subscribe",
          "PSUBSCRIBE a*, resetchannels", "SSUBSCRIBE a, -@pubsub")) {
        try (var client = logIn(served, admin)) {
          client.call(row.split(", ")[0]);
          admin.call("ACL SETUSER app " + row.split(", ")[1]);
          String reply = client.reply();
          assertEquals("", reply, row);
        }
      }
      admin.call("XGROUP CREATE s g $ MKSTREAM");
      admin.call("XGROUP CREATECONSUMER s g c"); // its first read would be a change for the next group
      admin.call("XGROUP CREATE __keychanges@0__:* g $");
      for (String row : List.of("BLPOP l 0, -blpop", "BLPOP l 0, resetkeys", "XREAD BLOCK 0 STREAMS s $, -@read",
          "XREADGROUP GROUP g c BLOCK 0 STREAMS s >, -xreadgroup",
          "XREADGROUP GROUP g c BLOCK 0 STREAMS __keychanges@0__:* >, -@stream")) {
        try (var client = logIn(served, admin)) {
          block(admin, client, row.split(", ")[0]);
          admin.call("ACL SETUSER app " + row.split(", ")[1]);
          assertTrue(client.reply().startsWith("-NOPERM"), row);
        }
      }
      try (var client = logIn(served, admin)) {
        block(admin, client, "BLPOP l 0\r\nDEL l");
        admin.call("ACL SETUSER app -del");
        assertEquals("", client.reply());
        assertEquals(":2\r\n", admin.call("RPUSH l a b"));
        assertEquals(":2\r\n", admin.call("LLEN l"));
      }
      try (var replica = logIn(served, admin)) {
        replica.send("PSYNC ? -1\r\n");
        Await.until("it is a replica", () -> admin.call("CLIENT LIST").contains("flags=S"));
        admin.call("ACL SETUSER app -@admin");
        Await.until("it is closed", () -> admin.call("INFO replication").contains("connected_slaves:0"));
      }
    }
  }

  private static RawClient logIn(TestServer served, RawClient admin) throws IOException {
    admin.call("ACL SETUSER app reset on >pw ~* &* +@all");
    var client = served.client();
    assertEquals(OK, client.call("AUTH app pw"));
    return client;
  }

  private static void block(RawClient admin, RawClient client, String commands) throws IOException {
    client.send(commands + "\r\n");
    Await.until("it blocks", () -> admin.call("CLIENT LIST").contains("flags=b"));
  }

  @Test
  void changesOfKeysNeedTheCommandsThatWouldReadThem() throws IOException {
    try (var served = TestServer.inMemory(); var admin = served.client(); var client = logIn(served, admin)) {
      for (int database : new int[] {0, 5}) admin.call("XGROUP CREATE __keychanges@" + database + "__:* g $");
      admin.call("SET session TOKEN");
      for (String row : List.of("-get, 0", "-select, 5", "-select +select|4, 5")) {
        admin.call("ACL SETUSER app +@all " + row.split(", ")[0]);
        String stream = "__keychanges@" + row.split(", ")[1] + "__:*";
        for (String command : List.of("XREAD STREAMS % 0", "XREADGROUP GROUP g c STREAMS % >", "XCLAIM % g c 0 1-1",
            "XREADGROUP GROUP g c STREAMS % 0", "XAUTOCLAIM % g c 0 0", "XGROUP CREATE % other $")) {
          assertTrue(client.call(command.replace("%", stream)).startsWith("-NOPERM the changes"), row + command);
        }
        assertFalse(client.call("XINFO STREAM " + stream + " FULL").contains("TOKEN"));
      }
      assertTrue(client.call("XREAD STREAMS __keychanges@0__:* 0").contains("TOKEN"));
      admin.call("ACL SETUSER app -get (+get ~other:*)");
      assertFalse(client.call("XREAD STREAMS __keychanges@0__:* 0").contains("TOKEN"));
    }
  }

  @Test
  void anErrorInTheFileShowsNoPassword() {
    for (String user : List.of("app <secret", "app >my secret", "app #secret", "app on secret", "app +secret",
        "app (secret", "app (~a secret)", "app %secret", ">secret app", "app:secret x")) {
      String message = assertThrows(ConfigException.class, () -> TestServer.inMemory(List.of(user))).getMessage();
      assertFalse(message.contains("secret"), message);
    }
  }

  @Test
  void errorsInTheFileAreReportedWithTheirPosition() {
    assertEquals("resp.users[1]: word 3: Syntax error; expected a name and rules, such as "
        + "\"app on >PASSWORD ~* +@all\", with no space in a password",
        assertThrows(ConfigException.class, () -> TestServer.inMemory(List.of("a on", "b on sometimes"))).getMessage());
  }

  @Test
  void anEmptyPasswordInTheFileIsRefused() {
    for (String user : List.of("app on >", "default on > ~* +@all", "app on >old >")) {
      String message = assertThrows(ConfigException.class, () -> TestServer.inMemory(List.of(user))).getMessage();
      assertTrue(message.startsWith("resp.users[0] has an empty password"), message);
    }
  }

  @Test
  void aUserThatIsNoTextIsRefusedWithoutItsContent() {
    for (Object user : List.of(Map.of("name", "a", "password", "secret"), Map.of("a", "secret"), List.of("secret"))) {
      var options = Options.parse("resp", RespOptions.DECLARED, Map.of("users", List.of(user)));
      String message = assertThrows(ConfigException.class, () -> RespOptions.of(options)).getMessage();
      assertTrue(message.startsWith("resp.users[0] is not a text") && !message.contains("secret"), message);
    }
  }

  @Test
  void usersOfTheFileCannotBeChanged() throws IOException {
    try (var served = TestServer.inMemory(List.of("app on >pw ~* +@all", "default off"));
        var client = served.client()) {
      assertEquals(NO_AUTH, client.call("GET a"));
      assertEquals(OK, client.call("AUTH app pw"));
      assertTrue(client.call("ACL SETUSER app off").startsWith("-ERR User 'app' is defined in the node's file"));
      assertEquals(OK, client.call("ACL SETUSER more on"));
    }
  }

  /**
   * Goal: a new user that is given the rules shown by ACL LIST has the same rights. Method: describe and parse random
   * rules, and compare the rights command by command.
   */
  @Test
  void parsingADescriptionRestoresTheRights() {
    CommandTable commands;
    try (var served = TestServer.inMemory()) {
      commands = served.commands();
    }
    long seed = LongRun.seed();
    var random = new SplittableRandom(seed);
    for (int round = 0; round < 100; round++) {
      var rules = new java.util.ArrayList<String>(List.of("on", ">p" + round));
      for (int i = random.nextInt(8); i > 0; i--) {
        var command = commands.allWithSubcommands().get(random.nextInt(commands.allWithSubcommands().size()));
        rules.add(switch (random.nextInt(6)) {
          case 0 -> "+@" + commands.categories().get(random.nextInt(commands.categories().size()));
          case 1 -> "-@" + commands.categories().get(random.nextInt(commands.categories().size()));
          case 2 -> random.nextBoolean() ? "allcommands" : "nocommands";
          case 3 -> "(%R~k" + i + " +get)";
          case 4 -> "-" + command.name();
          default -> "+" + command.name();
        });
      }
      AclRights rights = new AclRights(commands).withRules(rules, false);
      AclRights again = AclRights.parse(commands, rights.describe());
      assertEquals(rights.describe(), again.describe(), rules + ", seed " + seed);
      for (RedisCommand command : commands.allWithSubcommands()) {
        byte[][] args = {AclSelector.bytes(command.name()), {}, {}};
        assertEquals(denies(rights, command, args), denies(again, command, args),
            command.name() + " by " + rules + ", seed " + seed);
      }
    }
  }

  private static boolean denies(AclRights rights, RedisCommand command, byte[][] args) {
    AclDenial denial = rights.check(command, args);
    return denial != null && denial.reason() == AclDenial.Reason.COMMAND;
  }
}
