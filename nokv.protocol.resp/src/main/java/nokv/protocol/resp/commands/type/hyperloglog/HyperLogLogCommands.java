package nokv.protocol.resp.commands.type.hyperloglog;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import java.util.Set;
import nokv.redis.CommandBinder;
import nokv.redis.CommandException;
import nokv.redis.RedisCall;

/** The PF commands, which count distinct elements in constant space. */
public final class HyperLogLogCommands {
  private static final int SELF_TEST_ELEMENTS = 100_000;

  private HyperLogLogCommands() {}

  public static void bind(CommandBinder commands) {
    commands.bind("pfadd", HyperLogLogCommands::pfadd);
    // PFCOUNT of one key updates an outdated estimate.
    commands.bind("pfcount", HyperLogLogCommands::pfcount, args -> args.length == 2);
    commands.bind("pfmerge", HyperLogLogCommands::pfmerge);
    commands.bind("pfdebug", HyperLogLogCommands::pfdebug);
    commands.bind("pfselftest", HyperLogLogCommands::pfselftest);
  }

  private static void put(RedisCall call, int key, HyperLogLog log) {
    call.setString(key, log.encode((int) Math.min(Integer.MAX_VALUE, call.setting("hll-sparse-max-bytes"))));
  }

  private static void pfadd(RedisCall call) {
    if (DenseHyperLogLog.find(call, 1) instanceof DenseHyperLogLog dense) {
      boolean raised = dense.add(call.args(2));
      call.reply().integer(raised ? 1 : 0);
      return;
    }
    byte[] old = call.string(1);
    var log = HyperLogLog.of(old);
    boolean changed = old == null;
    for (int i = 2; i < call.count(); i++) changed |= log.add(call.arg(i));
    if (changed) put(call, 1, log);
    if (changed && log.dense) {
      // A partial change divides the string into pieces. Otherwise the next PFADD would write all of it once more.
      call.nameEvents("");
      call.setStringRange(1, 0, HyperLogLog.header(true, log.count));
    }
    call.reply().integer(changed ? 1 : 0);
  }

  private static void pfcount(RedisCall call) {
    if (call.count() > 2) {
      var union = new HyperLogLog();
      for (int i = 1; i < call.count(); i++) union.merge(HyperLogLog.of(call.string(i)));
      call.reply().integer(union.estimate());
      return;
    }
    if (DenseHyperLogLog.find(call, 1) instanceof DenseHyperLogLog dense && dense.count() >= 0) {
      call.reply().integer(dense.count());
      return;
    }
    byte[] old = call.string(1);
    if (old == null) {
      call.reply().integer(0);
      return;
    }
    var log = HyperLogLog.of(old);
    if (log.count < 0) {
      log.count = log.estimate();
      if (call.mayWrite()) put(call, 1, log);
    }
    call.reply().integer(log.count);
  }

  private static void pfmerge(RedisCall call) {
    var merged = new HyperLogLog();
    for (int i = 1; i < call.count(); i++) {
      var each = HyperLogLog.of(call.string(i));
      merged.merge(each);
      merged.dense |= each.dense;
    }
    put(call, 1, merged);
    call.reply().ok();
  }

  private static void pfdebug(RedisCall call) {
    byte[] old = call.string(2);
    if (old == null) throw new CommandException("ERR The specified key does not exist");
    var log = HyperLogLog.of(old);
    String given = call.reader(1).nextText();
    String what = given.toUpperCase(Locale.ROOT);
    if (!Set.of("GETREG", "DECODE", "ENCODING", "TODENSE").contains(what)) {
      throw new CommandException("ERR Unknown PFDEBUG subcommand '" + given + "'");
    }
    boolean sparse = !log.dense;
    if (sparse && (what.equals("GETREG") || what.equals("TODENSE"))) {
      log.dense = true;
      put(call, 2, log);
    }
    switch (what) {
      case "GETREG" -> {
        call.reply().array(HyperLogLog.REGISTERS);
        for (byte register : log.registers) call.reply().integer(register);
      }
      case "DECODE" -> {
        if (!sparse) throw new CommandException("ERR HLL encoding is not sparse");
        call.reply().bulk(log.runs());
      }
      case "ENCODING" -> call.reply().simple(sparse ? "sparse" : "dense");
      default -> call.reply().integer(sparse ? 1 : 0);
    }
  }

  /** Adds many elements, and checks that both encodings preserve them and that the estimate is accurate. */
  private static void pfselftest(RedisCall call) {
    var log = new HyperLogLog();
    for (int i = 1; i <= SELF_TEST_ELEMENTS; i++) {
      log.add(Long.toString(i * 0x9E3779B97F4A7C15L).getBytes(StandardCharsets.ISO_8859_1));
      if (Integer.bitCount(i) > 1) continue;
      var read = HyperLogLog.of(log.encode(Integer.MAX_VALUE));
      boolean accurate = Math.abs(read.estimate() - i) <= 1 + i / 20;
      if (!Arrays.equals(read.registers, log.registers) || !accurate) {
        throw new CommandException("TESTFAILED " + i + " elements are estimated as " + read.estimate());
      }
    }
    call.reply().ok();
  }
}
