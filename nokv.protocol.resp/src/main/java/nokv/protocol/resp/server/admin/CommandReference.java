package nokv.protocol.resp.server.admin;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;

/** Generates {@code docs/reference/redis-commands.md} from the command table. */
final class CommandReference {
  private static final String GENERAL = """
      # Redis commands

      <!-- Generated from the command table: CommandTableTest compares and rewrites this page. -->

      Replies and error texts are those of Redis 7.0, or of the version in brackets for newer commands. Commands that
      are not listed reply `ERR unknown command`, other subcommands `ERR unknown subcommand`. `COMMAND DOCS` describes
      each command. Scores have the fewest digits that identify them, as since Redis 7.2.

      - Every command is atomic, unless its row says otherwise.
      - The requests that a connection sends without waiting for replies, including scripts and transactions, are
        executed together and made durable by one sync. A reply is sent when its write is as durable as `engine.sync`
        requires.
      - The [gateways of a cluster](../guide/cluster.md#redis-clients) act as one server: messages, keyspace
        notifications, invalidations and blocked clients reach all of them.

      ## Errors of the store

      - `MISCONF`: the disk is full.
      - `READONLY`: the log has failed, or the store is opened read-only.
      - `TRYAGAIN`: nothing was written; the command may be sent again.
      - `CLUSTERDOWN`: no majority replies.
      - `LOADING`: the server is stopping, or loading the data of the [Redis that it
        follows](../guide/move-from-redis.md#live).
      - `ERR Outcome unknown`: the command may have been executed; only a read can tell.
      - `OOM`: the request or its reply exceeds the memory for clients. Nothing was done, and the connection stays open.

      ## Limits

      A key has at most 64 KiB less some dozen bytes, a string 512 MiB.

      A command, script or transaction can change 64 MiB, or the value of [`max_transaction_size`](configuration.md),
      because changes are held in memory until the commit. Beyond that the reply is `ERR Too many writes in one command;
      nothing was written: …`. An element counts with its bytes, those of its key and about 80 more, in a sorted set
      twice: the limit is 700,000 members of a set, or 330,000 of a sorted set, with 16 bytes each.

      A larger collection can grow, be read, expire and be deleted. A node can also rename, copy and move it, outside
      transactions and scripts. But a single command cannot restore, store or swap it, nor remove that many elements
      (LREM, ZREMRANGEBYRANK, ZPOPMIN, XTRIM and similar; LTRIM unless it keeps at most a fifth and 4 MiB): remove them
      in several steps.

      A string larger than the limit can be set, but not with NX, XX, GET or KEEPTTL, nor while a client waits in a
      blocking command. Only a node can rename or copy it, and only if it has been changed in part. If a command changes
      a part of a string (APPEND, SETRANGE, SETBIT) or its expiry, only the changed part counts. The first such change
      of a string above 8 MiB takes as long as writing it anew, and aborts transactions that watch it.

      ## Costs

      Commands grow with the data as in Redis, with these exceptions. `./nokv-bench growth` measures them. On a node, a
      command that writes holds up other writers while it runs, at some microseconds for each element that it changes.

      | commands | cost | reason |
      |---|---|---|
      | RENAME, RENAMENX, MOVE | the elements of the key. Other writers go on, also during COPY, except in a transaction or script. On a cluster it is one commit, which delays the writers of its regions | the name is part of each record |
      | SWAPDB | the data of both databases; other writers wait. Beyond the [limit](#limits), it is refused without that | so is the database |
      | FLUSHDB on a cluster, or with `maxmemory` beside other databases | the records of the database, also with ASYNC; other writers of the node or gateway wait | the keys of all databases alternate |
      | SCAN, KEYS, RANDOMKEY, FLUSHDB | also the keys of other databases in between, if hundreds of keys are scattered among them in each table of the store | tables only record ranges |
      | ranks and random elements | see [Ranks](#ranks) | |
      | EXISTS, TYPE, TTL, STRLEN, GETRANGE and others on a string that SET has written | its length | it is one record |
      | BITCOUNT, BITOP | their bytes, as in Redis, but about 3 ms for each MB, and 20 for BITOP | they are stored in pieces |
      | LINSERT, LREM | also the items from the change to the nearer end | positions have no gaps |
      | ZRANGEBYLEX, ZREVRANGEBYLEX with LIMIT | also the offset | only the order by score has ranks |
      | XREADGROUP with CLAIM | the pending entries of the group. Other writers go on, except in a transaction or script | they are ordered by ID |
      | CLUSTER COUNTKEYSINSLOT, GETKEYSINSLOT, SLOT-STATS | the keys of the database | keys are not ordered by slot |

      ## Numbers of keys

      DBSIZE is exact for a database of up to 100,000 keys, unless they are scattered among more than a million others.
      INFO is exact for the smallest databases up to that number together. It shows a count again until ten times its
      duration has passed.

      Larger databases are estimated at once, also after a restart: the store knows how many records it holds, and
      checks for up to 2,048 of them whether they are overwritten, deleted or expired. If none is, the result is exact;
      on a cluster, while the replicas are up to date and each store has all regions. Otherwise the error is mostly
      below 2 %, and at most about 10 %, of the records that compaction has not dropped yet. Only an empty database has
      the count 0.

      `DBSIZE EXACT` counts by a scan at any size, while other commands go on. Use it to compare with another server.

      ## Ranks

      A hash, set or sorted set with 4096 or more elements stores element counts per partition. Finding a rank, an index
      or a random element reads at most a few thousand records, or about 2 × √size beyond a million elements (Redis:
      O(log n)). ZLEXCOUNT reads all members of its range if their scores differ. HRANDFIELD, SRANDMEMBER and
      ZRANDMEMBER refuse a count below -10,000,000.

      ## Eviction

      `maxmemory` limits the bytes of all keys, elements and values, in memory or on disk. INFO shows their size as
      `used_memory_dataset`, estimated within a few percent. Beyond the limit, keys are deleted as `maxmemory-policy`
      says, shortly after the writes that exceed it; faster writers wait. A task passes the keys that the policy allows
      and evicts the best 1 / `maxmemory-samples` of them. If there are none, commands that add data fail with `OOM`. To
      measure the size, it passes all keys in the background: after a start, and while it evicts, with a `volatile-*`
      policy for at most a tenth of the time.

      In a cluster, the limit holds for the data of all gateways together, and each of them shows their size and the
      number of evicted keys. One gateway runs the task; if it stops, another one takes over. CONFIG SET of `maxmemory`,
      `maxmemory-policy`, `maxmemory-samples` and `lfu-*` at one gateway holds for all, also for those that start later.
      When all gateways have stopped, the config file applies again.

      ## Expiry and events

      A hash field never shows after its expiry; Redis counts it in HLEN until it is removed. HLEN reads the fields that
      have expired since the last change of the hash.

      Keyspace notifications are published for the changes at all gateways if they are switched on at one of them.
      Names, number and order of the events are those of Redis. `keymiss` covers the keys among a command's arguments,
      not those that SORT finds by a pattern. `expired` covers the keys that had an expiry when these events were
      switched on, and those that received one since; a key that was deleted in time causes none. `hexpired` covers the
      hashes that were written since. To find such keys, the server reads only those with an expiry; again whenever it
      has reported as many as it holds in memory, up to 600,000.

      A RESP3 client receives the messages and events that its own commands cause in their place among the replies.
      Those of a transaction follow the reply to EXEC, which Redis 7.0 interrupts for them.

      `__keychanges@0__:user:*` is a [stream of the changes of keys](../guide/changes.md#from-a-redis-client).
      """;

  /** Commands by their difference from Redis. */
  private final Map<String, List<String>> differing = new LinkedHashMap<>();
  /** Other commands, by group. */
  private final Map<String, List<String>> same = new TreeMap<>();

  private CommandReference() {}

  private static List<RedisCommand> byName(List<RedisCommand> commands) {
    return commands.stream().sorted(Comparator.comparing(RedisCommand::name)).toList();
  }

  static String generate(CommandTable table) {
    var reference = new CommandReference();
    byName(table.all()).forEach(reference::add);
    var page = new StringBuilder(GENERAL);
    page.append("\n## Commands that differ from Redis\n\n| command | difference |\n|---|---|\n");
    reference.differing.forEach((how, commands) -> row(page, String.join(", ", commands), how));
    page.append("\n## Other commands\n\nApart from the points above, they behave as in Redis.\n\n")
        .append("| group | commands |\n|---|---|\n");
    reference.same.forEach((group, commands) -> row(page, group, String.join(", ", commands)));
    return page.toString();
  }

  private static void row(StringBuilder page, String first, String second) {
    page.append("| ").append(first).append(" | ").append(second).append(" |\n");
  }

  private void add(RedisCommand command) {
    boolean valkey = command.description().summary().endsWith("(Valkey)");
    boolean onlyContainer = !command.subcommands().isEmpty() && !command.accepts(1);
    if (!onlyContainer || !command.description().differences().isEmpty()) add(command, valkey);
    for (RedisCommand child : byName(command.subcommands())) {
      add(child, valkey || child.description().summary().endsWith("(Valkey)"));
    }
  }

  private void add(RedisCommand command, boolean valkey) {
    String name = command.name().replace('|', ' ').toUpperCase(Locale.ROOT);
    String since = command.description().since();
    String version = since.substring(0, since.lastIndexOf('.'));
    if (version.compareTo("7.0") > 0) name += (valkey ? " (Valkey " : " (") + version + ")";
    String differences = command.description().differences();
    Map<String, List<String>> commands = differences.isEmpty() ? same : differing;
    String key = differences.isEmpty() ? command.group() : differences;
    commands.computeIfAbsent(key, none -> new ArrayList<>()).add(name);
  }
}
