package nokv.raftstore.txn.server;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import nokv.api.ColumnFamily;
import nokv.api.CorruptException;
import nokv.api.Timestamp;
import nokv.raftstore.key.RegionOrderedKey;
import nokv.raftstore.proto.RegisterAccess;
import nokv.raftstore.proto.RegisterResult;
import nokv.raftstore.proto.Response;
import nokv.spi.EngineBatch.Entry;
import nokv.spi.Kind;
import nokv.spi.StorageEngine;
import nokv.spi.Version;

/**
 * Evaluates commands on registers. Registers are stored in a column family of their own. Each write uses the previous
 * version plus one, so no timestamps are needed. A value consists of the number and the ids of the last requests that
 * set it, newest first; a repeated request is thus recognized. See {@code docs/reference/formats/lock.md}.
 */
public final class RegisterActions {
  private static final long FIRST_VERSION = 1;
  private static final int MAX_REQUEST_IDS = 8;

  private final MvccRecords records;

  RegisterActions(MvccRecords records) {
    this.records = records;
  }

  static RegionOrderedKey key(RegisterAccess access) {
    return new RegionOrderedKey(ColumnFamily.REGISTER.id(), access.getName().toByteArray());
  }

  /**
   * Reads a register, or sets it under the latch of its {@link #key}. A read takes no latch, because timestamps depend
   * on it while a write waits for the disk. A write takes effect when it is applied, before it is acknowledged.
   */
  WriteResult access(RegisterAccess access) {
    RegionOrderedKey key = key(access);
    Version newest = records.newest(key, Timestamp.MAX);
    long[] known = newest == null ? new long[1] : decode(newest.value());
    var result = RegisterResult.newBuilder().setValue(known[0]);
    List<Entry> writes = List.of();
    if (access.getId() != 0 && Arrays.stream(known).skip(1).anyMatch(id -> id == access.getId())) {
      result.setDone(true);
    } else if (access.getSet() && known[0] == access.getExpected()) {
      var ids = LongStream.concat(LongStream.of(access.getId()), Arrays.stream(known).skip(1)).filter(id -> id != 0)
          .limit(MAX_REQUEST_IDS);
      writes = List.of(entry(key, newest == null
          ? FIRST_VERSION
          : newest.version() + 1, LongStream.concat(LongStream.of(access.getNext()), ids).toArray()));
      result.setDone(true).setValue(access.getNext());
    }
    return new WriteResult(writes, Response.newBuilder().setRegister(result).build());
  }

  /** Returns a register's value in an engine; 0 = it has none. */
  public static long valueIn(StorageEngine engine, String name) {
    Version newest = engine.find(ColumnFamily.REGISTER.id(), name.getBytes(StandardCharsets.UTF_8), Timestamp.MAX);
    return newest == null || newest.kind() != Kind.PUT ? 0 : decode(newest.value())[0];
  }

  /** Returns the entry with a register's initial value, for an engine that has no regions yet. */
  public static Entry initialEntry(String name, long value) {
    return entry(new RegionOrderedKey(ColumnFamily.REGISTER.id(), name.getBytes(StandardCharsets.UTF_8)), FIRST_VERSION,
        value);
  }

  private static Entry entry(RegionOrderedKey key, long version, long... numbers) {
    var value = ByteBuffer.allocate(numbers.length * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    value.asLongBuffer().put(numbers);
    return new Entry(key.family(), key.key(), version, Kind.PUT, 0, 0, value.array());
  }

  private static long[] decode(byte[] value) {
    if (value.length == 0 || value.length % Long.BYTES != 0)
      throw new CorruptException("register value has " + value.length + " bytes, expected a multiple of 8");
    long[] numbers = new long[value.length / Long.BYTES];
    ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).asLongBuffer().get(numbers);
    return numbers;
  }
}
