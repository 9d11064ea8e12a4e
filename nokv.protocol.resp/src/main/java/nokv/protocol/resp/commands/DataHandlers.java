package nokv.protocol.resp.commands;

import nokv.protocol.resp.commands.call.CommandTableBuilder;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.data.ChangesName;
import nokv.protocol.resp.commands.geo.GeoCommands;
import nokv.protocol.resp.commands.hyperloglog.HyperLogLogCommands;
import nokv.protocol.resp.commands.module.ModuleBinder;
import nokv.protocol.resp.commands.set.SetCommands;

/** The handlers of the commands on data, by type. */
public final class DataHandlers {
  private DataHandlers() {}

  public static void addTo(CommandTableBuilder commands) {
    addKeys(commands);
    addStrings(commands);
    addHashes(commands);
    addLists(commands);
    addSets(commands);
    addSortedSets(commands);
    addStreams(commands);
    var binder = new ModuleBinder(commands);
    SetCommands.bind(binder);
    HyperLogLogCommands.bind(binder);
    GeoCommands.bind(binder);
  }

  private static void addKeys(CommandTableBuilder commands) {
    commands.add("del unlink", KeyCommands::del);
    commands.add("exists", KeyCommands::exists);
    commands.add("touch", KeyCommands::touch);
    commands.add("expire", KeyCommands::expire);
    commands.add("pexpire", KeyCommands::pexpire);
    commands.add("expireat", KeyCommands::expireat);
    commands.add("pexpireat", KeyCommands::pexpireat);
    commands.add("ttl", KeyCommands::ttl);
    commands.add("pttl", KeyCommands::pttl);
    commands.add("expiretime", KeyCommands::expiretime);
    commands.add("pexpiretime", KeyCommands::pexpiretime);
    commands.add("persist", KeyCommands::persist);
    commands.add("type", KeyCommands::type);
    commands.add("rename", withoutChanges(1, KeyCommands::rename));
    commands.add("renamenx", withoutChanges(1, KeyCommands::renamenx));
    commands.add("copy", withoutChanges(1, KeyCommands::copy));
    commands.add("move", withoutChanges(1, KeyCommands::move));
    commands.add("dump", withoutChanges(1, DumpCommand::dump));
    commands.add("restore restore-asking", RestoreKeyCommand::restore);
    commands.add("restore-records", RestoreKeyCommand::restoreRecords);
    commands.add("sort", SortCommand::sort, SortCommand::access);
    commands.add("sort_ro", SortCommand::sort);
    commands.add("randomkey", KeyCommands::randomkey);
    commands.add("scan", KeyCommands::scan);
    commands.add("keys", KeyCommands::keys);
    commands.add("object|encoding", ObjectCommands::encoding);
    commands.add("object|freq", ObjectCommands::freq);
    commands.add("object|help", ObjectCommands::help);
    commands.add("object|idletime", ObjectCommands::idletime);
    commands.add("object|refcount", ObjectCommands::refcount);
  }

  private static void addStrings(CommandTableBuilder commands) {
    commands.add("get", StringCommands::get);
    commands.add("set", StringCommands::set, StringCommands::setAccess);
    commands.add("setnx", StringCommands::setnx);
    commands.add("setex psetex", StringCommands::setex);
    commands.add("getset", StringCommands::getset);
    commands.add("getdel", StringCommands::getdel);
    commands.add("getex", StringCommands::getex, StringCommands::getexAccess);
    commands.add("append", StringCommands::append);
    commands.add("strlen", StringCommands::strlen);
    commands.add("getrange substr", StringCommands::getrange);
    commands.add("setrange", StringCommands::setrange);
    commands.add("mget", StringCommands::mget);
    commands.add("mset", StringCommands::mset);
    commands.add("msetnx", StringCommands::msetnx);
    commands.add("msetex", StringCommands::msetex);
    commands.add("delex", StringCommands::delex);
    commands.add("delifeq", StringCommands::delifeq);
    commands.add("digest", StringCommands::digest);
    commands.add("incr", StringCommands::incr);
    commands.add("decr", StringCommands::decr);
    commands.add("incrby", StringCommands::incrby);
    commands.add("decrby", StringCommands::decrby);
    commands.add("incrbyfloat", StringCommands::incrbyfloat);
    commands.add("increx", BoundedIncrement::increx);
    commands.add("lcs", LongestCommonSubsequence::lcs);
    commands.add("setbit", BitCommands::setbit);
    commands.add("getbit", BitCommands::getbit);
    commands.add("bitcount", BitCommands::bitcount);
    commands.add("bitpos", BitCommands::bitpos);
    commands.add("bitop", BitCommands::bitop);
    commands.add("bitfield bitfield_ro", BitField::bitfield);
  }

  private static void addHashes(CommandTableBuilder commands) {
    commands.add("hset hmset", HashCommands::hset);
    commands.add("hsetnx", HashCommands::hsetnx);
    commands.add("hget", HashCommands::hget);
    commands.add("hmget", HashCommands::hmget);
    commands.add("hdel", HashCommands::hdel);
    commands.add("hlen", HashCommands::hlen);
    commands.add("hstrlen", HashCommands::hstrlen);
    commands.add("hexists", HashCommands::hexists);
    commands.add("hgetall", HashCommands::hgetall);
    commands.add("hkeys", HashCommands::hkeys);
    commands.add("hvals", HashCommands::hvals);
    commands.add("hincrby", HashCommands::hincrby);
    commands.add("hincrbyfloat", HashCommands::hincrbyfloat);
    commands.add("hrandfield", HashCommands::hrandfield);
    commands.add("hscan", HashCommands::hscan);
    commands.add("hexpire hpexpire hexpireat hpexpireat", FieldExpiryCommands::expire);
    commands.add("hpersist", FieldExpiryCommands::persist);
    commands.add("httl hpttl hexpiretime hpexpiretime", FieldExpiryCommands::remaining);
    commands.add("hgetdel", FieldExpiryCommands::getdel);
    commands.add("hgetex", FieldExpiryCommands::getex, FieldExpiryCommands::getexAccess);
    commands.add("hsetex", FieldExpiryCommands::setex);
  }

  private static void addLists(CommandTableBuilder commands) {
    commands.add("lpush rpush lpushx rpushx", ListCommands::push);
    commands.add("lpop rpop", ListCommands::pop);
    commands.add("llen", ListCommands::llen);
    commands.add("lindex", ListCommands::lindex);
    commands.add("lset", ListCommands::lset);
    commands.add("lrange", ListCommands::lrange);
    commands.add("ltrim", ListCommands::ltrim);
    commands.add("linsert", ListCommands::linsert);
    commands.add("lrem", ListCommands::lrem);
    commands.add("rpoplpush", ListCommands::rpoplpush);
    commands.add("lmove", ListCommands::lmove);
    commands.add("lpos", ListCommands::lpos);
    commands.add("blpop brpop", BlockingCommands::pop);
    commands.add("blmove", BlockingCommands::blmove);
    commands.add("brpoplpush", BlockingCommands::brpoplpush);
    commands.add("blmpop", BlockingCommands::blmpop);
    commands.add("lmpop", ListCommands::lmpop);
  }

  private static void addSets(CommandTableBuilder commands) {
    commands.add("spop", SetSamples::spop);
    commands.add("srandmember", SetSamples::srandmember);
    commands.add("sscan", SetSamples::sscan);
  }

  private static void addSortedSets(CommandTableBuilder commands) {
    commands.add("zadd", SortedSetCommands::zadd);
    commands.add("zincrby", SortedSetCommands::zincrby);
    commands.add("zrem", SortedSetCommands::zrem);
    commands.add("zremrangebyrank", SortedSetCommands::zremrangebyrank);
    commands.add("zremrangebyscore", SortedSetCommands::zremrangebyscore);
    commands.add("zremrangebylex", SortedSetCommands::zremrangebylex);
    commands.add("zpopmin zpopmax", SortedSetCommands::zpop);
    commands.add("zscore", SortedSetCommands::zscore);
    commands.add("zmscore", SortedSetCommands::zmscore);
    commands.add("zcard", SortedSetCommands::zcard);
    commands.add("zcount", SortedSetCommands::zcount);
    commands.add("zlexcount", SortedSetCommands::zlexcount);
    commands.add("zrank zrevrank", SortedSetCommands::zrank);
    commands.add("zrandmember", SortedSetCommands::zrandmember);
    commands.add("zscan", SortedSetCommands::zscan);
    commands.add("zrange", SortedSetRangeCommands::zrange);
    commands.add("zrevrange", SortedSetRangeCommands::zrevrange);
    commands.add("zrangebyscore", SortedSetRangeCommands::zrangebyscore);
    commands.add("zrevrangebyscore", SortedSetRangeCommands::zrevrangebyscore);
    commands.add("zrangebylex", SortedSetRangeCommands::zrangebylex);
    commands.add("zrevrangebylex", SortedSetRangeCommands::zrevrangebylex);
    commands.add("zrangestore", SortedSetRangeCommands::zrangestore);
    commands.add("zmpop", SortedSetCommands::zmpop);
    commands.add("bzpopmin bzpopmax", BlockingCommands::zpop);
    commands.add("bzmpop", BlockingCommands::bzmpop);
    commands.add("zunion", SortedSetAlgebra::zunion);
    commands.add("zinter", SortedSetAlgebra::zinter);
    commands.add("zdiff", SortedSetAlgebra::zdiff);
    commands.add("zintercard", SortedSetAlgebra::zintercard);
    commands.add("zunionstore", SortedSetAlgebra::zunionstore);
    commands.add("zinterstore", SortedSetAlgebra::zinterstore);
    commands.add("zdiffstore", SortedSetAlgebra::zdiffstore);
  }

  private static void addStreams(CommandTableBuilder commands) {
    commands.add("xadd", withoutChanges(1, StreamCommands::xadd));
    commands.add("xtrim", withoutChanges(1, StreamCommands::xtrim));
    commands.add("xlen", withoutChanges(1, StreamCommands::xlen));
    commands.add("xdel", withoutChanges(1, StreamCommands::xdel));
    commands.add("xdelex", withoutChanges(1, StreamCommands::xdelex));
    commands.add("xackdel", withoutChanges(1, StreamGroupCommands::xackdel));
    commands.add("xnack", StreamGroupCommands::xnack);
    commands.add("xcfgset", withoutChanges(1, StreamCommands::xcfgset));
    commands.add("xidmprecord", withoutChanges(1, StreamCommands::xidmprecord));
    commands.add("xrange xrevrange", withoutChanges(1, StreamCommands::xrange));
    commands.add("xsetid", withoutChanges(1, StreamCommands::xsetid));
    commands.add("xread", StreamReadCommands::read, StreamReadCommands::readAccess);
    commands.add("xreadgroup", StreamReadCommands::read, StreamReadCommands::groupAccess);
    commands.add("xack", StreamGroupCommands::xack);
    commands.add("xpending", StreamGroupCommands::xpending);
    commands.add("xclaim", StreamGroupCommands::xclaim);
    commands.add("xautoclaim", StreamGroupCommands::xautoclaim);
    commands.add("xgroup|create", StreamGroupCommands::create);
    commands.add("xgroup|createconsumer", StreamGroupCommands::createconsumer);
    commands.add("xgroup|delconsumer", StreamGroupCommands::delconsumer);
    commands.add("xgroup|destroy", StreamGroupCommands::destroy);
    commands.add("xgroup|help", StreamGroupCommands::help);
    commands.add("xgroup|setid", StreamGroupCommands::setid);
    commands.add("xinfo|consumers", StreamInfoCommands::consumers);
    commands.add("xinfo|groups", StreamInfoCommands::groups);
    commands.add("xinfo|help", StreamInfoCommands::help);
    commands.add("xinfo|stream", withoutChanges(2, StreamInfoCommands::describeStream));
  }

  /** Refuses the streams of changes. */
  private static RedisCommand.Handler withoutChanges(int key, RedisCommand.Handler handler) {
    return call -> {
      if (ChangesName.isOne(call.arg(key))) throw ChangesName.NOT_APPLICABLE;
      handler.run(call);
    };
  }
}
