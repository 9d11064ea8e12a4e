package nokv.protocol.resp.replication.replica;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import nokv.protocol.resp.commands.call.Flag;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.wire.ByteString;

/**
 * Tells the two reasons apart for which a replayed write changes nothing. If the data already are what the command asks
 * for, nothing is lost: a primary sends a DEL for a key that was left out, or a SETBIT for a bit that is set. If the
 * command has declined, because it missed its key or its condition, the copy lacks a change of the primary.
 */
final class DeclinedWrites {
  /** Commands whose reply 0, nil or empty means that the data already are as asked. */
  private static final Set<String> NEVER_DECLINE = Set.of(
      // removals of what they name
      "del", "unlink", "hdel", "srem", "zrem", "xdel", "xack", "xtrim", "xgroup|destroy",
      "xgroup|delconsumer",
      // additions of what is there
      "sadd", "pfadd", "setbit", "bitfield", "xgroup|createconsumer",
      // Redis sends claims to remove deleted entries; its old versions also send empty results
      "xclaim", "bitop", "sunionstore", "sdiffstore");
  /** A line of a reply that reports nothing done: the head of an array, nil, or a number up to 0. */
  private static final Pattern NOTHING = Pattern.compile("\\*\\d+|[*$]-1|:0|:-\\d+");

  private DeclinedWrites() {}

  /**
   * Returns true if a command that has changed nothing is a write that has declined. Modules decide for themselves what
   * they send to replicas, so their handlers report a loss, see {@link nokv.redis.RedisCall#sourceVersion}.
   */
  static boolean isOne(RedisCommand command, byte[][] args, ByteBuf reply, Keyspace keys) {
    if (!command.has(Flag.WRITE) || command.module() != null || NEVER_DECLINE.contains(command.name())) return false;
    if (command.name().equals("zadd") && !hasCondition(args)) return false;
    if (command.name().equals("persist")) return keys.entry(args[1]) == null;
    String text = reply.toString(StandardCharsets.ISO_8859_1);
    // The field exists and has no expiry.
    if (command.name().equals("hpersist") && text.contains(":-1")) return false;
    return text.lines().allMatch(NOTHING.asMatchPredicate());
  }

  private static boolean hasCondition(byte[][] zadd) {
    // The options end at the first score.
    return Stream.of(zadd).skip(2).takeWhile(word -> word.length > 0 && Character.isLetter(word[0]))
        .anyMatch(word -> Stream.of("NX", "XX", "GT", "LT").anyMatch(option -> ByteString.isWord(word, option)));
  }
}
