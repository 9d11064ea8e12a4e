package nokv.redis.bloom;

import java.util.ArrayList;
import nokv.redis.CommandException;
import nokv.redis.DumpInput;
import nokv.redis.DumpOutput;
import nokv.redis.RedisFormat;
import nokv.redis.RedisValue;
import nokv.redis.ValueBuilder;
import nokv.redis.ValueType;

/** Filters in DUMP and RDB files. */
record DumpFormat(String name) implements RedisFormat {
  /** The version of Redis's encoding that is written. */
  static final int VERSION = 4;
  static final ValueType BLOOM = new ValueType("MBbloom--", 1, new DumpFormat("MBbloom--"));
  static final ValueType CUCKOO = new ValueType("MBbloomCF", 1, new DumpFormat("MBbloomCF"));

  @Override
  public int version() {
    return VERSION;
  }

  /** RESTORE can store any header, and an invalid one must not fail the export of all keys. */
  @Override
  public boolean isComplete(byte[] header) {
    try {
      return parse(header).layers() > 0;
    } catch (CommandException _) {
      return false;
    }
  }

  private Filter parse(byte[] header) {
    return name.equals(BLOOM.name()) ? BloomFilter.parse(header) : CuckooFilter.parse(header);
  }

  @Override
  public void dump(RedisValue value, DumpOutput out) {
    parse(value.header()).dump(new Pages(value, out::reserve), out);
  }

  @Override
  public void restore(DumpInput in, int version, ValueBuilder value) {
    var layers = new ArrayList<byte[]>();
    boolean bloom = name.equals(BLOOM.name());
    Filter filter = bloom ? BloomFilter.restore(in, version, layers) : CuckooFilter.restore(in, version, layers);
    Pages.restore(layers, value);
    value.setHeader(filter.header());
  }
}
